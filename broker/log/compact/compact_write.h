/* compact_write.h - the segment that takes the place of others: <base>.log.cleaned and its indexes.
 *
 * Batches that stay as they are lie in the reader's window: neighbours are written as one piece,
 * and compact_write_flush must come before the window moves.  In jobs. */
#pragma once
#include "broker/log/compact/compact_txns.h"
#include "broker/log/segment.h"

#define WRITE_PIECES 32

struct compact_writer {
	struct segment_home home;
	struct segment segment;
	struct segment_writer indexes;
	struct file_iov piece[WRITE_PIECES];
	int n_pieces;
	int64_t at;    /* where the first of them goes */
	uint8_t *made; /* batches that were written anew */
	size_t n_made, cap_made;
	int64_t written_bytes; /* so far, of all segments */
};

void compact_write_init(struct compact_writer *, const struct segment_home *, size_t buffer_bytes);
void compact_write_fini(struct compact_writer *);
must_check enum err compact_write_begin(struct compact_writer *, int64_t base,
					int64_t index_interval_bytes);
/* Takes note of a batch whose bytes follow in pieces (compact_write_piece), or came before. */
void compact_write_note(struct compact_writer *, const struct batch *);
/* As it is, until the next flush. */
must_check enum err compact_write_piece(struct compact_writer *, const void *at, size_t n);
/* As it is in the window. */
must_check enum err compact_write_same(struct compact_writer *, const struct batch *);
must_check enum err compact_write_new(struct compact_writer *, const struct batch *,
				      const uint8_t *header, struct str body);
must_check enum err compact_write_flush(struct compact_writer *);
/* Everything on the device, the names too.  txns->kept becomes the .txnindex; NULL: there is
 * none. */
must_check enum err compact_write_end(struct compact_writer *, struct compact_txns *);
