/* job_text.h - a long text that a background job writes.  An actor's buffers belong to its thread,
 * so the text has its own pool and must be copied to be sent. */
#pragma once
#include "common/wire/writer.h"

struct job_text {
	struct bufpool *pool; /* NULL: the text is an actor's */
	struct buf *text;     /* NULL: none, or longer than a buffer can be */
};
void job_text_write(struct job_text *, void (*fill)(void *arg, struct writer *), void *arg);
void job_text_fini(struct job_text *); /* any thread; zeroed is fine */
struct buf *job_text_copy(struct bufpool *, const void *at, size_t n);
