/* divergence.c - see divergence.h. */
#include "broker/core/partition/divergence.h"

#include "broker/core/partition/discard_rule.h"

/* Such a replica has followed the leader since the last unclean election. */
static bool is_eligible(const struct divergence_facts *f)
{
	return image_ids_has(&f->metadata->isr, f->replica->self) ||
	       image_ids_has(&f->metadata->elr, f->replica->self);
}

static bool was_written_before(const struct divergence_facts *f, int64_t offset, int32_t epoch)
{
	return epoch > 0 && epoch_cache_at(f->epochs, offset) < epoch;
}

/* Only the cuts survive the deletion and restore of a topic. */
int32_t divergence_find_doubtful_epoch(const struct image_partition *m)
{
	return i32_max(i32_max(m->loss_epoch, m->unverified_epoch), log_cuts_get_epoch(&m->cuts));
}

/* After an accepted loss the checkpoint may be that of records which were truncated since. */
int64_t divergence_committed_end(const struct divergence_facts *f)
{
	int64_t before = i64_min(f->checkpointed_high_watermark, f->replica->log_end);

	if (f->metadata->loss_epoch > 0 ||
	    !was_written_before(f, before - 1, f->metadata->unverified_epoch))
		return f->replica->high_watermark;
	return i64_max(f->replica->high_watermark, before);
}

/* The checkpoint is outdated if committed records were truncated and replaced just before the kill.
 * Even then it is safe for the only eligible replica: every later leader first copies its log, or
 * is elected with an accepted loss. */
int64_t divergence_find_first_high_watermark(const struct divergence_facts *f)
{
	const struct image_partition *m = f->metadata;
	bool may_be_outdated =
		divergence_find_doubtful_epoch(m) > 0 || m->mirroring.order_epoch > 0;

	if (may_be_outdated && (m->isr.n > 1 || m->elr.n > 0 || m->has_conflict))
		return divergence_committed_end(f);
	return i64_max(f->replica->high_watermark,
		       i64_min(f->checkpointed_high_watermark, f->replica->log_end));
}

/* A high watermark may be stale.  After an unclean election of either kind the records above it may
 * have been acknowledged too, so they do not count as uncommitted, and go to the trash. */
unsigned divergence_evidence(const struct divergence_facts *f, int64_t offset)
{
	const struct image_partition *m = f->metadata;
	int64_t from = i64_max(offset, f->replica->log_start);
	int64_t committed = divergence_committed_end(f);
	/* The metadata has only a mirror's last order, and a replica may have missed several. */
	int32_t given_up_in = i32_max(m->loss_epoch, m->mirroring.order_epoch);

	if (from >= f->replica->log_end)
		return EVIDENCE_UNCOMMITTED;
	if (from >= committed)
		return was_written_before(f, from, i32_max(m->loss_epoch, m->unverified_epoch))
			       ? EVIDENCE_UNCLEAN_ELECTION
			       : EVIDENCE_UNCOMMITTED;
	return was_written_before(f, committed - 1, given_up_in) && !is_eligible(f)
		       ? EVIDENCE_UNCLEAN_ELECTION
		       : 0;
}

static bool is_copied(const struct image_partition *m, int64_t end)
{
	return m->mirroring.is_copy ||
	       (m->mirroring.copied_end > 0 && end <= m->mirroring.copied_end);
}

/* The epochs of copied records are the source's, and cannot be compared with those of cuts. */
static int64_t lower_to_cuts(const struct image_partition *m, int32_t epoch, int64_t end)
{
	return epoch < 0 || is_copied(m, end) ? end : log_cuts_lower(&m->cuts, epoch, end);
}

bool divergence_has_lost_records(const struct divergence_facts *f)
{
	int64_t end = f->replica->log_end;

	return lower_to_cuts(f->metadata, epoch_cache_at(f->epochs, end - 1), end) < end;
}

int64_t divergence_find_start(const struct divergence_facts *f, int64_t offset,
			      int64_t leader_start)
{
	if (offset != leader_start)
		return offset;
	return lower_to_cuts(f->metadata, epoch_cache_at(f->epochs, offset - 1), offset);
}

/* A copied record's epoch is the source's, and does not tell when the record arrived here.  A
 * follower that is ahead is then favoured only right after the unverified election. */
static bool may_have_lost(const struct divergence_facts *f, int32_t follower_epoch)
{
	const struct image_partition *m = f->metadata;

	if (follower_epoch >= m->unverified_epoch)
		return false;
	if (is_copied(m, f->replica->log_end))
		return m->leader_epoch == m->unverified_epoch && m->loss_epoch < m->leader_epoch;
	return follower_epoch >= m->loss_epoch;
}

/* Logs with the same epoch at an offset are equal up to it, so nothing of the leader's is lost.
 * An empty log has no epoch before its end: only the cuts tell whether the leader has written and
 * deleted records in place of the follower's. */
bool divergence_favours_follower(const struct divergence_facts *f, int64_t follower_end,
				 int32_t follower_epoch)
{
	int64_t end = f->replica->log_end;
	struct epoch_entry ours = epoch_cache_end_of(f->epochs, follower_epoch, end);

	if (epoch_cache_at(f->epochs, end - 1) == EPOCH_NONE &&
	    lower_to_cuts(f->metadata, follower_epoch, end) < end)
		return false;
	return may_have_lost(f, follower_epoch) && follower_end > end &&
	       ours.epoch == follower_epoch && ours.start_offset == end;
}

/* A restored leader may not know the epoch of the follower's last records at all. */
int32_t divergence_epoch_to_offer(const struct divergence_facts *f, int64_t offset)
{
	int32_t latest = epoch_cache_latest(f->epochs), shared;

	if (offset <= f->replica->log_start || offset >= f->replica->log_end ||
	    latest >= f->metadata->unverified_epoch)
		return -1;
	shared = epoch_cache_at(f->epochs, offset - 1);
	return shared < latest ? shared : -1;
}

/* A mirror fetches its lost records again. */
bool divergence_predates_loss(const struct divergence_facts *f)
{
	return f->replica->log_start < f->replica->log_end && f->metadata->loss_epoch > 0 &&
	       epoch_cache_latest(f->epochs) < f->metadata->loss_epoch &&
	       !f->metadata->mirroring.is_copy && !is_eligible(f);
}

/* A follower that began with an empty log took the leader's value then, and has missed nothing
 * until that value grows. */
bool divergence_missed_tombstones(const struct divergence_facts *f, int64_t leaders, int64_t own)
{
	const struct replica *r = f->replica;

	return r->log_start < r->log_end && leaders > r->log_end && leaders > own &&
	       !is_eligible(f);
}

/* If none of these records were committed, the leader may have begun with an empty log, and copied
 * the same offsets much later.  Behind the high watermark the replica cannot be joining the ISR. */
bool divergence_missed_source_tombstones(const struct divergence_facts *f, int64_t leader_start,
					 int64_t leader_high_watermark)
{
	const struct replica *r = f->replica;

	return f->metadata->mirroring.is_copy && r->log_start < r->log_end &&
	       i64_max(r->high_watermark, f->checkpointed_high_watermark) <= leader_start &&
	       leader_start < r->log_end && r->log_end < leader_high_watermark && !is_eligible(f);
}
