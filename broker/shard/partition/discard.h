/* discard.h - the one gate for removing acknowledged data from this broker.
 *
 * A caller names a reason and the evidence that it has; discard_rule.h decides; the gate logs
 * the removal with its reason and carries it out.  The gate adds the evidence that holds for the
 * whole broker (agreement.h).  `make lint` rejects any other caller of the functions that remove
 * data: tests/lint/discard.txt lists them.  With the verdict DISCARD_TO_TRASH the gate first makes
 * an entry in the trash (trash.h).
 *
 * ERR_DENIED: the evidence is not enough, and nothing was changed. */
#pragma once
#include "broker/core/partition/discard_rule.h"
#include "common/base/base.h"
#include "common/wire/kerr.h"

struct dirs_row;
struct image_topic;
struct partition;
struct shard;

struct discard {
	enum discard_reason reason;
	unsigned evidence; /* of enum discard_evidence */
};

/* Stops serving a replica and removes its directory; waiting requests get the error.  Without
 * evidence the directory is renamed to -stray and kept.  The topic, as it last was, is for the
 * trash; NULL: unknown. */
void discard_replica(struct partition *, const struct image_topic *, struct discard, enum kerr);
/* The same for a directory that was found at the start and never opened. */
void discard_found_replica(struct shard *, struct dirs_row *, struct uuid topic_id,
			   int32_t partition, struct discard);
/* Lets the outdated copies of an open replica (second_copy.h) expire, if it is in sync. */
void discard_second_copies(struct partition *);

/* Truncates a follower's log, so that it ends at or below `offset`. */
must_check enum err discard_log_end(struct partition *, int64_t offset, struct discard);
/* Empties a follower's log, which then starts at `offset`. */
must_check enum err discard_whole_log(struct partition *, int64_t offset, struct discard);
/* A mirror's order: the log ends at or below `offset`, also if that is below its start.  These may
 * be the records' only copies, so it fails when their entry in the trash cannot be made.
 * *was_in_gap: no batch ends at `offset`, and the log now ends one before it, for an empty one. */
must_check enum err discard_ordered_end(struct partition *, int64_t offset, bool *was_in_gap);
/* Raises the log start; discard_old_segments removes the segments below it. */
must_check enum err discard_log_start(struct partition *, int64_t offset, struct discard);
/* Removes the segments below `bound` that retention or the log start has given up. */
must_check enum err discard_old_segments(struct partition *, int64_t bound, int32_t *n_segments);

/* For compaction and for the coordinators, which remove single records themselves: may they do so
 * now?  They ask before each round. */
bool discard_is_allowed(const struct partition *, enum discard_reason);
