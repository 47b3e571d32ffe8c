/* reconcile.h - carries out what divergence.h decides, and tells the controller.
 *
 *   follower keeps committed records   reports; the controller elects it, or records a conflict if
 *                                      the leader has committed other records at those offsets
 *   leader has an unverified log       resigns and reports; the controller elects the follower */
#pragma once
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"

/* Follower: the reason and evidence for truncating at `offset`. */
struct discard reconcile_truncation(const struct partition *, int64_t offset);
/* Follower, before it truncates at `offset`, where an epoch of the leader ends.  True, once in each
 * leader epoch: it first fetches with reconcile_fetch_epoch, and the leader may resign to it. */
bool reconcile_offer_log(struct partition *, int64_t offset);
void reconcile_end_offer(struct partition *);
int32_t reconcile_fetch_epoch(const struct partition *); /* last_fetched_epoch of its next fetch */
/* Follower: the gate refused that truncation. */
void reconcile_report_refusal(struct partition *, int64_t offset, int64_t leader_start,
			      int64_t leader_high_watermark);
/* Follower: must it fetch its log anew?  The argument is the leader's tombstones_removed_to. */
bool reconcile_missed_tombstones(const struct partition *, int64_t leaders);
bool reconcile_missed_source_tombstones(const struct partition *, int64_t leader_start,
					int64_t leader_high_watermark);
/* The same.  is_ineligible: the leader says so of this replica, whose own metadata may be late. */
bool reconcile_has_uncompared_tail(const struct partition *, int64_t leader_start,
				   bool is_ineligible);
/* Follower: is its log that of a compacted topic from before the last accepted loss?  Compaction
 * may have removed values from it, or from the leader's, in favour of lost records.  Its fetches
 * say so, and the leader either sends it back to the log start or takes them as usual. */
static inline bool reconcile_predates_loss(const struct partition *p)
{
	return p->reconcile.passed_loss_epoch != p->reconcile.loss_epoch;
}
void reconcile_adopt_loss(struct partition *); /* before the replica takes a role */
void reconcile_pass_loss(struct partition *);  /* its log is empty, or the leader accepts it */
/* Leader: is the follower known to be in neither the ISR nor the ELR? */
bool reconcile_is_ineligible(const struct partition *, int32_t follower);
/* Leader, for a follower's fetch.  True: the follower must begin again at the log start. */
bool reconcile_skips_records(const struct partition *, int32_t follower, int64_t follower_end,
			     int32_t follower_epoch);
void reconcile_limit_removed_tombstones(struct partition *); /* before it leads */
/* Before it leads: records that were committed before a kill stay readable, even if too few
 * replicas are in sync to move the high watermark. */
void reconcile_restore_high_watermark(struct partition *);
/* Process end. */
void reconcile_free(struct partition *);
/* Leader, for a follower's fetch that diverges.  True: the follower must not truncate. */
bool reconcile_favour_follower(struct partition *, int32_t follower, int64_t broker_epoch,
			       int64_t follower_end, int32_t follower_epoch);
/* Leader, for a follower whose records end at the local start.  True: only the object store can
 * tell the follower whether these records are the partition's. */
bool reconcile_needs_store(const struct partition *, int32_t follower, int32_t follower_epoch);
bool reconcile_is_in_conflict(const struct partition *); /* until an operator chooses a log */
bool reconcile_is_in_elr(const struct partition *);
