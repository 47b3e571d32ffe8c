/* marker.h - the control batch that ends a transaction, and what is told of one that was aborted.
 *
 *   key    i16 version, i16 type: 0 abort, 1 commit; others are no markers
 *   value  i16 version, i32 coordinator epoch
 *
 * Pure.  Source: KIP-98. */
#pragma once
#include "common/wire/batch.h"

#define MARKER_BYTES_MAX 96 /* of the whole batch */
enum { MARKER_ABORT, MARKER_COMMIT }; /* type */

struct marker {
	bool is_commit;
	int32_t coordinator_epoch;
};
/* Of a whole control batch.  False: it is no marker, or a damaged one. */
bool marker_read(const struct batch *, struct marker *);
/* The finished batch's size. */
size_t marker_write(uint8_t out[MARKER_BYTES_MAX], const struct marker *, int64_t producer_id,
		    int16_t producer_epoch, int64_t now_ms);

/* As Fetch and .txnindex files tell it.  From last_stable on nothing was decided when the marker
 * was written. */
struct aborted_txn {
	int64_t producer_id, first_offset, last_offset, last_stable;
};
/* Of rows that ascend by their markers: the first with its marker at `offset` or later; n: none. */
int32_t aborted_txn_from(const struct aborted_txn *, int32_t n, int64_t offset);
