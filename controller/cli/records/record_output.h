/* record_output.h - writes records to stdout, and tracks which of them have reached the reader.
 *
 * A group commits only those.  A record counts when all its bytes are written and, while stdout is
 * a pipe, read from it: bytes that remain in a closed pipe are lost. */
#pragma once
#include "controller/cli/records/byte_buffer.h"

struct record_output_mark;
struct record_output {
	int fd;
	bool is_pipe;
	int error;                 /* errno of the write that failed; later output is dropped */
	struct byte_buffer buffer; /* not written yet; the caller appends to it */
	int64_t written_bytes;
	struct record_output_mark *marks;
	size_t n_marks, marks_cap;
};

void record_output_init(struct record_output *, int fd);
void record_output_fini(struct record_output *);
/* Raises *position to `offset` when everything appended so far has reached the reader. */
void record_output_mark(struct record_output *, int64_t *position, int64_t offset);
bool record_output_is_full(const struct record_output *);
/* Blocks until the buffer is written, the write fails, or a stop signal is overdue. */
void record_output_flush(struct record_output *);
/* As record_output_flush, but does not wait for the reader of a pipe: the rest stays buffered. */
void record_output_offer(struct record_output *);
/* Whether the reader has closed the pipe. */
bool record_output_is_closed(const struct record_output *);
/* Flushes, and waits up to wait_ms for the reader.  True: all marks have been applied. */
bool record_output_drain(struct record_output *, int wait_ms);
