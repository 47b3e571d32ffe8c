/* divergence.h - decides which side gives way when a follower has records that its leader lacks.
 *
 * Normally the follower does: nobody acknowledged the records.  But a leader may have come back
 * with an old copy of its disk, or without what a power failure took.  So a follower keeps the
 * records that it knows to be committed, unless the metadata records an accepted loss; and a leader
 * whose log is unverified gives way to a follower that has all of that log and more. */
#pragma once
#include "broker/core/partition/epoch_cache.h"
#include "broker/core/partition/replica.h"
#include "common/meta/image.h"

struct divergence_facts {
	const struct replica *replica;
	const struct epoch_cache *epochs;
	const struct image_partition *metadata;
	/* The high watermark before a kill.  The replica itself starts from a lower one. */
	int64_t checkpointed_high_watermark;
};

/* The epoch of the last leader that may have lacked acknowledged records; 0: there was none.  A log
 * that ends before this epoch may have their only copy. */
int32_t divergence_find_doubtful_epoch(const struct image_partition *);
/* Follower: the offset below which it counts its records as committed. */
int64_t divergence_committed_end(const struct divergence_facts *);
/* Follower: does it have records, and may not have followed a leader since an accepted loss? */
bool divergence_predates_loss(const struct divergence_facts *);
/* Follower: does its log end with records that a cut has given up? */
bool divergence_has_lost_records(const struct divergence_facts *);
/* Elected replica: the high watermark with which it starts to lead. */
int64_t divergence_find_first_high_watermark(const struct divergence_facts *);
/* Follower: its evidence (discard_rule.h) for truncating the log at `offset`. */
unsigned divergence_evidence(const struct divergence_facts *, int64_t offset);
/* Follower that was told to truncate at `offset`: where the logs begin to differ.  That may be
 * earlier, because a leader cannot compare the records below its log start. */
int64_t divergence_find_start(const struct divergence_facts *, int64_t offset,
			      int64_t leader_start);
/* Leader: should it resign in favour of a follower whose log ends like this? */
bool divergence_favours_follower(const struct divergence_facts *, int64_t follower_end,
				 int32_t follower_epoch);
/* Follower that must truncate at `offset`, where an epoch of the leader ends: the epoch to name in
 * one more fetch, so that an unverified leader sees that the follower has all its log; or -1. */
int32_t divergence_epoch_to_offer(const struct divergence_facts *, int64_t offset);
/* Follower: may it hold values whose tombstones the leader has removed?  The last two arguments are
 * the leader's and its own `tombstones_removed_to`. */
bool divergence_missed_tombstones(const struct divergence_facts *, int64_t leaders, int64_t own);
/* The same for a mirror's compacted copy, whose source removes the tombstones. */
bool divergence_missed_source_tombstones(const struct divergence_facts *, int64_t leader_start,
					 int64_t leader_high_watermark);
