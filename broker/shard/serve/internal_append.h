/* internal_append.h - appends batches that the broker wrote itself: coordinator records and
 * transaction markers.
 *
 * Apart from the checks of clients' batches (append.h): no validation, no producers, no refusal by
 * a disk that is merely filling up, because such records are few and free more than they take. */
#pragma once
#include "common/base/base.h"

/* It fits a follower's frame; a batch above segment.bytes has a segment of its own. */
#define INTERNAL_BATCH_BYTES_MAX ((size_t)64 << 20)

struct marker;
struct partition;
/* One finished batch (batch_builder_finish); its base offset and leader epoch are written here.
 * *end becomes the offset behind it: committed when the high watermark is there.  Only where we
 * lead.  ERR_NOSPACE, ERR_NOFILES: nothing was written, later it may work.  ERR_LIMIT: above 64
 * MiB, more than a follower takes.  ERR_PENDING: see append_queue.h.  Any other error: the
 * partition is offline. */
must_check enum err partition_append_internal(struct partition *, uint8_t *batch, size_t n,
					 int64_t *end);
/* Appends a transaction marker, and passes it to the coordinator that the partition hosts. */
must_check enum err partition_append_marker(struct partition *, const struct marker *,
					    int64_t producer_id, int16_t producer_epoch);
