/* partition_write.h - appends batches that already have their offsets and leader epochs: on a
 * follower, during a restore, and on a mirror's leader.  ERR_PENDING: see append_queue.h. */
#pragma once
#include "broker/log/log.h"

#define WRITE_GROUP_BATCHES 64
#define WRITE_GROUP_BYTES (1 << 20) /* a leader's group ends when it has so many */

struct partition;

/* One writev into one segment; then the epochs and producers take note.  Gaps stay gaps. */
must_check enum err partition_write_batches(struct partition *, const struct plog_batch *, int n);
/* The same for batches that come from no leader: the replica and waiting fetches learn of them. */
must_check enum err partition_write_new(struct partition *, const struct plog_batch *, int n);
/* A batch that a copy makes itself; it gets `offset` and the log's last epoch. */
must_check enum err partition_write_own_batch(struct partition *, uint8_t *at, size_t n,
					      int64_t offset);
/* A log can end only behind a batch: this one is like those that compaction has emptied. */
must_check enum err partition_write_empty_batch(struct partition *, int64_t offset);
void partition_make_empty_batch(uint8_t at[BATCH_HEADER_BYTES]); /* without offset and epoch */
