/* compact_read.h - one closed segment after the other, batch by batch, through one window.
 *
 *   while (compact_read_next(&r, &batch) == READ_BATCH) ...
 *   READ_MORE: nobody may look at earlier batches any more; compact_read_fill, then go on
 *
 * Whole batches, checked to the last bit.  In jobs. */
#pragma once
#include "broker/log/segment.h"

enum compact_read {
	READ_BATCH,
	READ_MORE, /* the window has no other whole batch */
	READ_END,
	READ_BAD, /* no batch at r->at, or a damaged one */
};
struct compact_reader {
	struct file *file; /* NULL: no segment is open */
	int64_t base, bytes; /* of the segment */
	int64_t at;          /* where the next batch begins */
	int64_t next_offset; /* least base offset that may come */
	uint8_t *window;
	size_t cap, n;     /* n bytes of the file from window_at on */
	int64_t window_at;
	int64_t read_bytes; /* so far, of all segments */
	bool is_checked;    /* this one was read to its end before: no checksums */
};

void compact_read_init(struct compact_reader *, size_t window_bytes);
void compact_read_fini(struct compact_reader *);
must_check enum err compact_read_open(struct compact_reader *, const struct segment_home *,
				      int64_t base, int64_t bytes);
void compact_read_close(struct compact_reader *);
enum compact_read compact_read_next(struct compact_reader *, struct batch *);
must_check enum err compact_read_fill(struct compact_reader *);
