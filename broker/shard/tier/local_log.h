/* local_log.h - keeps a replica's log consistent with its remote log.
 *
 * The remote log has only committed records, and no election shortens it.  A leader whose log does
 * not continue it would give their offsets to other records, so it first restarts at its end. */
#pragma once
#include "common/base/base.h"

struct image;
struct partition;
struct shard;

/* Sends `remote_changed` (listener.h) for each replica whose row differs from that in `was`. */
void local_logs_note_image(struct shard *, const struct image *was);
/* Raises the log start to the remote log's, and on a follower towards its leader's. */
void local_log_follow_start(struct partition *);

/* Before a replica becomes the leader.  True also without a remote log. */
bool local_log_continues_remote(const struct partition *);
/* If it does: uploaded records are committed, even if this replica has not heard so. */
void local_log_commit_uploaded(struct partition *);
/* If not: a job moves its records to the trash, and the replica adopts the metadata again. */
void local_log_restart(struct partition *);
