/* space.h - the reserve of a log directory, log.dir.free.bytes.min, and what may use it.
 *
 * A directory is full (dirs_is_full) from when less than the reserve is free, or a write returns
 * ENOSPC, until twice the reserve is free.  The reserve is for offsets, transaction markers and
 * metadata, on the leader and on its followers:
 *
 *   leader full                           producers are rejected, full followers go on fetching
 *   min.insync.replicas needs a full one  the same (replica_needs_full)
 *   enough other replicas have space      producers go on; the full follower gets no records and
 *                                         leaves the ISR, but still learns the log start
 *   internal topics                       are always replicated
 *
 * A follower says in its Fetch that it is full; the leader decides, and marks the records that the
 * follower shall store in its reserve.
 *
 * Free space is measured every second in a job of shard 0, which also notices a directory that is
 * gone, and by each shard after it has appended a fraction of the reserve. */
#pragma once
#include "broker/shard/base/broker.h"
#include "common/env/env.h"

struct partition;
struct space;
/* `changed` runs on each shard when a directory has become full, or has space again. */
struct space *space_new(struct broker *, void (*changed)(struct shard *));
void space_free(struct space *);
void space_start(struct space *);
void space_stop(struct space *);

void space_note_append(struct partition *, int64_t bytes);
void space_measure(struct shard *, int dir); /* after a large write that was no append */
/* Do so many more bytes leave the reserve alone, as of the last measurement? */
bool space_can_take(const struct broker *, int dir, int64_t bytes);
/* Leader: do full followers get this partition's records, whether or not the ISR needs them? */
bool space_opens_reserve(const struct partition *);
/* Follower: may it store fetched records?  `uses_reserve` is the leader's mark. */
bool space_admits_fetched(const struct partition *, bool uses_reserve);
/* False while the clean-shutdown marker could not be removed: a crash would look like a clean
 * shutdown, and what was appended would not be checked. */
bool space_admits_append(const struct partition *);
