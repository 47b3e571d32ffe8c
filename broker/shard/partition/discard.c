/* discard.c - see discard.h. */
#include "broker/shard/partition/discard.h"

#include "broker/core/partition/divergence.h"
#include "broker/log/holes.h"
#include "broker/log/retention.h"
#include "broker/shard/base/agreement.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition_truncate.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/local_retention.h"
#include "broker/shard/trash/trash.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_put.h"
#include "broker/shard/trash/trash_retention.h"
#include "common/base/log.h"
#include "common/meta/restoring.h"
#include "common/meta/topic_names.h"

/* A follower's clock and log lag a little behind its leader's. */
#define FOLLOWER_SLACK_MS 5000
#define FOLLOWER_SLACK_PERCENT 10
#define ALWAYS_ROUTINE INT64_MAX
#define NEVER_ROUTINE (-1)

struct trim {
	struct log_change change;
	int64_t offset, routine_before_ms;
	struct discard why;
	struct trash_put *trash;
};

static enum discard_verdict decide(const struct partition *p, struct discard d)
{
	return discard_decide(d.reason, d.evidence | agreement_evidence(p));
}

static void log_discard(const struct partition *p, struct discard d, int64_t from, int64_t to)
{
	if (from < to)
		log_info("discard", "records removed", F_Z("partition", p->dir_name),
			 F_Z("reason", discard_reason_text(d.reason)), F_I64("from", from),
			 F_I64("to", to));
}

static void log_replica(struct str name, struct discard d, enum discard_verdict verdict)
{
	if (verdict == DISCARD_REFUSE)
		log_warn("discard", "replica no longer served, its directory is kept",
			 F_STR("partition", name),
			 F_Z("why", discard_missing_text(d.reason, d.evidence)));
	else
		log_info("discard", "replica removed", F_STR("partition", name),
			 F_Z("reason", discard_reason_text(d.reason)));
}

static bool is_in_sync(const struct partition *p)
{
	return (p->replica.isr & replica_mask_of(&p->replica, &p->replica.self, 1)) != 0;
}

/* Following the leader would have moved the records that it lacks to the trash, so a move does too.
 * `in_sync_epoch`: a leader epoch in which the replica was in the ISR, or 0. */
static struct discard classify_move(struct discard d, const struct image_topic *t,
				    int32_t partition, int32_t in_sync_epoch)
{
	if (d.reason == DISCARD_REPLICA_MOVED &&
	    in_sync_epoch < divergence_find_doubtful_epoch(image_partition(t, partition)))
		d.reason = DISCARD_MOVED_UNCOMPARED;
	return d;
}

void discard_replica(struct partition *p, const struct image_topic *t, struct discard d,
		     enum kerr e)
{
	enum discard_verdict verdict;

	d = classify_move(d, t, p->number, is_in_sync(p) ? p->replica.leader_epoch : 0);
	verdict = decide(p, d);
	log_replica(str_of(p->dir_name), d, verdict);
	p->verdict = verdict;
	if (verdict == DISCARD_TO_TRASH && !p->is_dropped)
		p->trash = d.reason == DISCARD_MOVED_UNCOMPARED ? trash_put_draft_moved(p, t)
								: trash_put_draft(p, t);
	partition_drop(p, e);
}

void discard_found_replica(struct shard *s, struct dirs_row *row, const struct image_topic *t,
			   int32_t partition, struct discard d)
{
	enum discard_verdict verdict;

	d = classify_move(d, t, partition, 0);
	verdict = discard_decide(d.reason, d.evidence);
	if (verdict == DISCARD_REFUSE) {
		removal_put_aside(s, row, (struct uuid){ 0 });
		return;
	}
	log_replica(row->name, d, verdict);
	removal_of_found(s, row, t->id, partition,
			 verdict == DISCARD_TO_TRASH ? trash_put_draft_found(s, row, t, partition)
						     : NULL);
}

void discard_second_copies(struct partition *p)
{
	const struct dirs *dirs = p->shard->broker->dirs;
	struct discard d = { DISCARD_SECOND_COPY, is_in_sync(p) ? EVIDENCE_COMMITTED_COPY : 0 };
	struct dirs_row *row, *copy;

	if (!dirs->has_outdated || decide(p, d) != DISCARD_TO_TRASH)
		return;
	row = dirs_found(dirs, str_of(p->dir_name), p->topic_id);
	while (row && uuid_eq(row->topic_id, p->topic_id) && (copy = row->outdated)) {
		struct trash_draft *draft = trash_put_draft_outdated(p, copy->dir);

		if (draft) {
			log_replica(str_of(copy->text), d, DISCARD_TO_TRASH);
			removal_of_outdated(p->shard, copy, draft);
		}
		row->outdated = copy->outdated;
		mem_free(copy);
	}
}

static bool is_served(const struct partition *p)
{
	return p->state == PARTITION_OPEN && !p->is_dropped;
}

/* ---- the start of a log ---------------------------------------------------------------------- */

static Weir__TrashReason get_trash_reason(struct discard d)
{
	if (d.reason == DISCARD_TRIMMED)
		return WEIR__TRASH_REASON__TRASH_TRIMMED;
	if (d.reason == DISCARD_DIVERGED || d.reason == DISCARD_MISSED_TOMBSTONES ||
	    d.reason == DISCARD_MIRROR_ORDER || d.reason == DISCARD_BEHIND_REMOTE ||
	    d.reason == DISCARD_LOST_START || d.reason == DISCARD_OVERCOMPACTED)
		return WEIR__TRASH_REASON__TRASH_TRUNCATED;
	return WEIR__TRASH_REASON__TRASH_LEADER_LOG_START;
}

/* While a remote log is open, the log start stays at or below its end. */
static bool is_needed_for_upload(const struct partition *p, int64_t below)
{
	const struct remote_log *remote = partition_get_remote(p);

	return remote && below > i64_max(remote->end, plog_start(p->log));
}

/* In both tiers, once the partition starts at `offset`. */
static int64_t count_bytes_left(const struct partition *p, int64_t offset)
{
	const struct remote_log *remote = partition_get_remote(p);

	return (remote ? remote->bytes : 0) +
	       plog_bytes_between(p->log, remote ? remote->end : offset, plog_end(p->log));
}

/* The restore of a backup ends with a trim to the saved log start. */
static bool is_being_restored(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	return t && restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG)));
}

/* The records below `offset` need no entry in the trash if all are older than the result.
 *
 * A follower is not told why its leader's log start has moved.  It is routine if a coordinator has
 * rewritten its log, or if this replica's own retention would remove these records, too. */
static int64_t find_routine_time(const struct partition *p, int64_t offset, struct discard d)
{
	const struct retention_limits *limits = &p->former_retention.limits;
	const struct remote_log *remote = partition_get_remote(p);
	int64_t left = count_bytes_left(p, offset), before_ms;

	if (decide(p, d) != DISCARD_TO_TRASH || offset <= plog_start(p->log))
		return ALWAYS_ROUTINE;
	if (get_trash_reason(d) != WEIR__TRASH_REASON__TRASH_TRUNCATED && is_being_restored(p))
		return ALWAYS_ROUTINE;
	if (get_trash_reason(d) != WEIR__TRASH_REASON__TRASH_LEADER_LOG_START)
		return NEVER_ROUTINE;
	if (remote && offset > remote->start) /* they were uploaded */
		return ALWAYS_ROUTINE;
	if (topic_name_internal(p->topic) ||
	    (limits->bytes >= 0 &&
	     (!is_in_sync(p) || left >= limits->bytes / 100 * (100 - FOLLOWER_SLACK_PERCENT))))
		return ALWAYS_ROUTINE;
	if (limits->ms < 0 || !discard_is_allowed(p, DISCARD_RETENTION_TIME))
		return NEVER_ROUTINE;
	before_ms = i64_max(0, env_wall_ms(p->shard->env) - limits->ms +
				       i64_min(FOLLOWER_SLACK_MS, limits->ms));
	return plog_is_older_than(p->log, offset, before_ms) ? ALWAYS_ROUTINE : before_ms;
}

/* In a job, before the records below `offset` go. */
static void trash_log_start(struct trash_put *put, struct plog *log, int64_t offset,
			    int64_t routine_before_ms)
{
	int64_t kept_from;

	if (routine_before_ms == ALWAYS_ROUTINE)
		return;
	if (routine_before_ms == NEVER_ROUTINE ||
	    plog_first_since(log, routine_before_ms, &kept_from) || kept_from < offset)
		trash_put_records(put, log, 0, offset);
}

static enum err raise_start(struct partition *p, int64_t offset, struct discard d)
{
	int64_t start = plog_start(p->log);
	enum err e;

	if (trash_is_urgent(p->shard->broker, p->dir))
		p->shard->next_care_ms = 0; /* the next turn looks at idle partitions, too */
	e = plog_advance_start(p->log, offset);
	log_discard(p, d, start, plog_start(p->log));
	if (!e)
		partition_start_moved(p);
	return e;
}

void discard_note_trim(struct partition *p)
{
	p->discarding.trimmed_ms = i64_max(env_mono_ms(p->shard->env), 1);
}

bool discard_has_trim_in_trash(const struct partition *p)
{
	const struct shard *s = p->shard;
	int64_t keep_ms = trash_retention_choose(s, image_topic_by_id(s->image, p->topic_id));

	return p->discarding.trimmed_ms > 0 &&
	       env_mono_ms(s->env) - p->discarding.trimmed_ms - keep_ms < TRASH_EXTEND_MS(keep_ms);
}

static bool is_trim_wanted(const struct trim *t)
{
	const struct partition *p = t->change.p;

	return is_served(p) && t->offset > plog_start(p->log) &&
	       !is_needed_for_upload(p, t->offset) &&
	       (t->why.reason == DISCARD_LEADER_LOG_START || partition_is_leader(p));
}

static void unqueue_trim(const struct trim *t)
{
	if (t->change.p->discarding.queued_trim == t)
		t->change.p->discarding.queued_trim = NULL;
}

static bool begin_trim(struct log_change *c)
{
	struct trim *t = CONTAINER_OF(c, struct trim, change);

	unqueue_trim(t);
	if (!is_trim_wanted(t))
		return false;
	t->routine_before_ms = find_routine_time(c->p, t->offset, t->why);
	t->trash = trash_put_begin(c->p, get_trash_reason(t->why));
	return true;
}

static enum err run_trim(struct log_change *c, struct plog *log)
{
	struct trim *t = CONTAINER_OF(c, struct trim, change);

	trash_log_start(t->trash, log, t->offset, t->routine_before_ms);
	return ERR_OK;
}

static void end_trim(struct log_change *c, enum err e)
{
	struct trim *t = CONTAINER_OF(c, struct trim, change);

	unqueue_trim(t);
	trash_put_end(t->trash, c->p);
	discard_note_trim(c->p);
	if (!e && is_trim_wanted(t) && (e = raise_start(c->p, t->offset, t->why)))
		partition_fail(c->p, e);
	mem_free(t);
}

/* Only the metadata raises the start of a tiered partition, and the records below it go first.
 * Above it a follower drops what its image shows as uploaded; local_log.h retries the rest. */
static int64_t limit_to_remote(struct partition *p, int64_t offset, struct discard *d)
{
	const struct remote_log *remote = partition_get_remote(p);

	if (!remote) {
		p->discarding.leader_start = 0;
		return offset;
	}
	if (!partition_is_leader(p))
		p->discarding.leader_start = offset;
	if (plog_start(p->log) < remote->start || partition_is_leader(p))
		return i64_min(offset, remote->start);
	*d = (struct discard){ DISCARD_UPLOADED, EVIDENCE_COMMITTED_COPY };
	return i64_min(offset, remote->end);
}

enum err discard_log_start(struct partition *p, int64_t offset, struct discard d)
{
	struct trim *t = p->discarding.queued_trim;

	/* Changes keep their order, so `offset` means the same records when the job runs. */
	ASSERT(!p->discarding.is_cutting);
	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	offset = limit_to_remote(p, offset, &d);
	if (find_routine_time(p, offset, d) == ALWAYS_ROUTINE || trash_put_skip_trim(p))
		return raise_start(p, offset, d);
	if (!t || t->why.reason != d.reason) {
		t = p->discarding.queued_trim = mem_alloc(sizeof(*t));
		t->change = (struct log_change){ .begin = begin_trim,
						 .work = run_trim,
						 .end = end_trim };
		t->why = d;
		log_change_submit(p, &t->change);
	}
	t->offset = i64_max(t->offset, offset);
	return ERR_OK;
}

/* ---- retention ------------------------------------------------------------------------------- */

int32_t discard_plan_expiry(struct discard_expiry *x, struct partition *p)
{
	struct plog_config usual = partition_log_config(p);
	struct retention_limits local = local_retention_get_limits(p);
	int32_t n;

	x->is_tiered = partition_get_remote(p) != NULL;
	x->bound = i64_min(x->bound, local_retention_get_bound(p));
	x->allowed = usual;
	x->allowed.retention_ms = local.ms;
	x->allowed.retention_bytes = local.bytes;
	if (x->is_continued || !discard_is_allowed(p, DISCARD_RETENTION_TIME))
		x->allowed.retention_ms = -1;
	if (x->is_continued || !discard_is_allowed(p, DISCARD_RETENTION_SIZE))
		x->allowed.retention_bytes = -1;
	plog_set_config(p->log, &x->allowed);
	n = plog_estimate_expired(p->log, x->bound, x->now_ms);
	plog_set_config(p->log, &usual);
	return n;
}

/* A mirror's records have the epochs of its source, so it doubts all that was uploaded before this
 * process saw the recovery. */
static void note_recovery_of_copy(struct partition *p)
{
	const struct history_position *recovery = &p->shard->image->history.recovered;
	const struct remote_log *remote = partition_get_remote(p);
	struct discarding *d = &p->discarding;

	if (remote && p->mirroring.was_copy && d->recovery_offset != recovery->offset) {
		d->recovery_offset = recovery->offset;
		d->recovered_remote_end = remote->end;
	}
}

/* Recovered metadata may name objects that were deleted since.  A recovery raises the epochs of the
 * partitions that exist then. */
static bool starts_before_recovery(const struct partition *p)
{
	const struct history_position *recovery = &p->shard->image->history.recovered;

	if (plog_start(p->log) < p->discarding.recovered_remote_end)
		return true;
	return p->epochs.n > 0 && !p->mirroring.is_copy &&
	       p->epochs.v[0].epoch < recovery->highest_epoch &&
	       recovery->highest_epoch <= p->replica.leader_epoch;
}

void discard_begin_expiry(struct discard_expiry *x, struct partition *p)
{
	if (x->is_tiered)
		note_recovery_of_copy(p);
	if (x->is_tiered && !starts_before_recovery(p)) /* the store has these records */
		return;
	x->former = p->former_retention.limits;
	if (x->allowed.retention_ms < 0)
		x->former.ms = -1; /* the clock may be in doubt */
	if (x->allowed.retention_bytes < 0)
		x->former.bytes = -1; /* and so may the settings */
	if (!x->is_continued && (x->former.ms != x->allowed.retention_ms ||
				 x->former.bytes != x->allowed.retention_bytes))
		x->trash = trash_put_begin(p, WEIR__TRASH_REASON__TRASH_RETENTION_SHORTENED);
}

/* The records that the former limits would have kept go to the trash.  The log gets its usual
 * config back at the end of the loan. */
enum err discard_run_expiry(struct discard_expiry *x, struct plog *log, int32_t *n_segments)
{
	int64_t from, to;

	if (x->trash &&
	    !plog_retained_from(log, x->former.ms, x->former.bytes, x->bound, x->now_ms, &from) &&
	    !plog_retained_from(log, x->allowed.retention_ms, x->allowed.retention_bytes, x->bound,
				x->now_ms, &to))
		trash_put_records(x->trash, log, from, to);
	plog_set_config(log, &x->allowed);
	return plog_retain(log, x->bound, x->now_ms, n_segments);
}

void discard_end_expiry(struct discard_expiry *x, struct partition *p, enum err e)
{
	const struct retention_limits *current = &p->former_retention.current;

	trash_put_end(x->trash, p);
	x->trash = NULL;
	trash_put_update_draft(p);
	/* The leader applies retention.* to a remote log (tier_task.h). */
	if (x->is_tiered && !partition_is_leader(p))
		former_retention_note_run(p, discard_is_allowed(p, DISCARD_RETENTION_TIME));
	else if (!x->is_tiered && !x->is_continued)
		former_retention_note_run(p, !e && x->bound > 0 &&
						     x->allowed.retention_ms == current->ms &&
						     x->allowed.retention_bytes == current->bytes);
}

/* ---- the end of a log, or all of it ---------------------------------------------------------- */

/* Newer metadata may have made this replica the leader, or a member of the ISR. */
static enum err check_cut(struct discard_cut *c)
{
	const struct partition *p = c->change.p;

	if (p->discarding.is_adoption_due || p->shard->is_stopping)
		return ERR_CLOSED;
	if (persist_is_busy(p))
		return ERR_PENDING;
	if (c->prepare)
		c->prepare(c);
	if (c->why.reason == DISCARD_BEHIND_LEADER && is_needed_for_upload(p, c->old_end))
		return ERR_DENIED;
	return decide(p, c->why) == DISCARD_REFUSE ? ERR_DENIED : ERR_OK;
}

/* Records of another history must not pass for those that the leader has trimmed. */
static Weir__TrashReason choose_cut_reason(const struct partition *p, struct discard d)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	struct divergence_facts f = { &p->replica, &p->epochs,
				      t ? image_partition(t, p->number) : NULL, 0 };

	if (d.reason == DISCARD_BEHIND_LEADER && f.metadata && divergence_has_lost_records(&f))
		return WEIR__TRASH_REASON__TRASH_TRUNCATED;
	return get_trash_reason(d);
}

static bool begin_cut(struct log_change *change)
{
	struct discard_cut *c = CONTAINER_OF(change, struct discard_cut, change);
	struct partition *p = change->p;

	c->old_start = plog_start(p->log);
	c->old_end = plog_end(p->log);
	if ((c->refusal = check_cut(c)))
		return false;
	c->routine_before_ms = find_routine_time(p, c->old_end, c->why);
	if (decide(p, c->why) == DISCARD_TO_TRASH)
		c->trash = trash_put_begin(p, choose_cut_reason(p, c->why));
	c->truncation = truncation_begin(p);
	return true;
}

/* Neither a restart nor a follower would come to such an end. */
static bool ends_in_gap(struct plog *log)
{
	int64_t end = plog_end(log);
	struct plog_read last;

	if (!plog_has_holes(log) || plog_start(log) == end ||
	    plog_read(log, end - 1, end, 1, true, &last))
		return false;
	file_put(last.file);
	return last.n == 0;
}

/* The base offset of the first batch that reaches `offset`; `offset` itself if none can be read. */
static int64_t find_next_base(struct plog *log, int64_t offset)
{
	struct plog_read first;

	if (plog_read(log, offset, plog_end(log), 1, true, &first))
		return offset;
	file_put(first.file);
	return first.n > 0 ? first.first_offset : offset;
}

/* A truncation removes whole batches, and a leader's or a source's may have other boundaries. */
static int64_t find_batch_start(struct plog *log, int64_t offset)
{
	return i64_min(offset, find_next_base(log, offset));
}

/* The leader may have records where this log has a gap, as after damage to a base offset.  So a
 * follower that diverges within a gap, or just behind it, fetches again from its start. */
static int64_t find_gap_start(struct plog *log, int64_t offset)
{
	int64_t low = plog_start(log), high = offset;

	if (!plog_has_holes(log) || offset <= low || find_next_base(log, offset - 1) < offset)
		return offset;
	while (low < high) {
		int64_t middle = low + (high - low) / 2;

		if (find_next_base(log, middle) >= offset)
			high = middle;
		else
			low = middle + 1;
	}
	return high;
}

static enum err cut_as_ordered(struct discard_cut *c, struct plog *log)
{
	enum err e;

	if (c->offset >= c->old_end)
		return ERR_OK;
	if (!c->trash || c->offset < 0)
		return ERR_DENIED;
	if ((e = trash_try_records(c->trash, log, find_batch_start(log, c->offset), c->old_end)))
		return e;
	if (c->offset <= c->old_start)
		return partition_restart(c->truncation, log, c->offset);
	e = partition_truncate(c->truncation, log, c->offset);
	if (e || plog_end(log) != c->offset || !ends_in_gap(log))
		return e;
	e = partition_truncate(c->truncation, log, c->offset - 1);
	return e ? e : truncation_append(c->truncation, log, &c->batch);
}

/* The trash shares the files of trimmed records, so a cut below the log start must not shorten
 * them. */
static enum err cut_end(struct discard_cut *c, struct plog *log)
{
	int64_t from = c->trash ? find_batch_start(log, c->offset) : c->offset;

	if (c->trash)
		trash_put_records(c->trash, log, from, c->old_end);
	if (c->trash && from < c->old_start)
		return partition_restart(c->truncation, log, from);
	return partition_truncate(c->truncation, log, find_gap_start(log, c->offset));
}

enum err discard_run_cut(struct discard_cut *c, struct plog *log)
{
	enum err e;

	if (c->kind == CUT_ORDERED)
		return cut_as_ordered(c, log);
	if (c->kind == CUT_END)
		return cut_end(c, log);
	trash_log_start(c->trash, log, c->old_end, c->routine_before_ms);
	e = partition_restart(c->truncation, log, c->offset);
	return e || !c->batch.at ? e : truncation_append(c->truncation, log, &c->batch);
}

static enum err run_cut(struct log_change *change, struct plog *log)
{
	struct discard_cut *c = CONTAINER_OF(change, struct discard_cut, change);

	return c->work ? c->work(c, log) : discard_run_cut(c, log);
}

static enum err apply_cut(struct discard_cut *c, enum err e)
{
	struct partition *p = c->change.p;

	p->discarding.leader_start = 0;
	trash_put_end(c->trash, p);
	truncation_end(c->truncation, p);
	trash_put_update_draft(p);
	if (c->kind != CUT_WHOLE)
		log_discard(p, c->why, i64_max(c->old_start, plog_end(p->log)), c->old_end);
	else if (!e && !c->batch.at)
		log_discard(p, c->why, c->old_start, c->old_end);
	else if (!e && is_served(p))
		e = raise_start(p, c->old_start, c->why);
	return e;
}

static void end_cut(struct log_change *change, enum err e)
{
	struct discard_cut *c = CONTAINER_OF(change, struct discard_cut, change);

	e = c->truncation ? apply_cut(c, e) : c->refusal;
	change->p->discarding.is_cutting = false;
	c->done(c, is_served(change->p) ? e : ERR_CLOSED);
}

void discard_submit_cut(struct partition *p, struct discard_cut *c)
{
	ASSERT(!p->discarding.is_cutting);
	p->discarding.is_cutting = true;
	c->refusal = ERR_CLOSED;
	c->change = (struct log_change){ .begin = begin_cut, .work = run_cut, .end = end_cut };
	log_change_submit(p, &c->change);
}

bool discard_is_allowed(const struct partition *p, enum discard_reason reason)
{
	return decide(p, (struct discard){ reason, 0 }) != DISCARD_REFUSE;
}

bool discard_allows_compaction(const struct partition *p, bool is_requested)
{
	struct discard d = { DISCARD_COMPACTED, is_requested ? EVIDENCE_AGREED_CONFIG : 0 };

	return !partition_get_remote(p) && decide(p, d) != DISCARD_REFUSE;
}
