/* partition_write.h - appends batches that already have their offsets and leader epochs: on a
 * follower, during a restore, and on a mirror's leader. */
#pragma once
#include "broker/log/log.h"

#define WRITE_GROUP_BATCHES 64
#define WRITE_GROUP_BYTES (1 << 20) /* a leader's group ends when it has so many */

struct partition;

/* One writev into one segment; then the epochs and producers take note.  Gaps stay gaps. */
must_check enum err partition_write_batches(struct partition *, const struct plog_batch *, int n);
/* Leader: the same, and the replica and waiting fetches learn of the new log end. */
must_check enum err partition_write_as_leader(struct partition *, const struct plog_batch *, int n);
