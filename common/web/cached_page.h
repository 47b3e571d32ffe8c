/* cached_page.h - a long text that a job writes.  An actor's buffers are for its own thread alone, so the
 * text has a pool to itself, and must be copied to be sent. */
#pragma once
#include "common/wire/writer.h"

struct paper {
	struct bufpool *pool; /* NULL: the text is an actor's */
	struct buf *text;     /* NULL: none, or longer than a buffer can be */
};
void paper_write(struct paper *, void (*fill)(void *arg, struct writer *), void *arg);
void paper_fini(struct paper *); /* any thread; zeroed is fine */
struct buf *paper_copy(struct bufpool *, const void *at, size_t n);
