/* discard.c - see discard.h. */
#include "broker/shard/partition/discard.h"

#include "broker/log/holes.h"
#include "broker/shard/base/agreement.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/trash.h"
#include "broker/shard/trash/trash_put.h"
#include "common/base/log.h"
#include "common/meta/topic_names.h"

/* A follower's clock and log lag a little behind its leader's. */
#define FOLLOWER_SLACK_MS 5000
#define FOLLOWER_SLACK_PERCENT 10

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

void discard_replica(struct partition *p, const struct image_topic *t, struct discard d,
		     enum kerr e)
{
	enum discard_verdict verdict = decide(p, d);

	log_replica(str_of(p->dir_name), d, verdict);
	p->verdict = verdict;
	if (verdict == DISCARD_TO_TRASH && !p->is_dropped)
		p->trash = trash_put_draft(p, t);
	partition_drop(p, e);
}

void discard_found_replica(struct shard *s, struct dirs_row *row, struct uuid topic_id,
			   int32_t partition, struct discard d)
{
	enum discard_verdict verdict = discard_decide(d.reason, d.evidence);

	if (verdict == DISCARD_REFUSE) {
		removal_put_aside(s, row);
		return;
	}
	log_replica(row->name, d, verdict);
	removal_of_found(s, row, topic_id, partition,
			 verdict == DISCARD_TO_TRASH ? trash_put_draft_found(s, row, topic_id)
						     : NULL);
}

static bool is_in_sync(const struct partition *p)
{
	return (p->replica.isr & replica_mask_of(&p->replica, &p->replica.self, 1)) != 0;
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

/* A follower is not told why its leader's log start has moved.  It is routine if a coordinator has
 * rewritten its log, or if this replica's own retention would remove these records, too. */
static bool is_routine_on_follower(struct partition *p, int64_t offset)
{
	const struct retention_limits *limits = &p->former_retention.limits;
	int64_t left = plog_bytes_between(p->log, offset, plog_end(p->log)), kept_from;

	if (topic_name_internal(p->topic))
		return true;
	former_retention_persist(p);
	if (limits->bytes >= 0 &&
	    (!is_in_sync(p) || left >= limits->bytes / 100 * (100 - FOLLOWER_SLACK_PERCENT)))
		return true;
	return limits->ms >= 0 && discard_is_allowed(p, DISCARD_RETENTION_TIME) &&
	       !plog_first_since(p->log,
				 i64_max(0, env_wall_ms(p->shard->env) - limits->ms +
						    i64_min(FOLLOWER_SLACK_MS, limits->ms)),
				 &kept_from) &&
	       kept_from >= i64_min(offset, plog_end(p->log));
}

/* Before the records below `offset` go. */
static void trash_log_start(struct partition *p, int64_t offset, struct discard d)
{
	if (decide(p, d) != DISCARD_TO_TRASH ||
	    i64_min(offset, plog_end(p->log)) <= plog_start(p->log))
		return;
	if (d.reason == DISCARD_TRIMMED)
		trash_put_records(p, WEIR__TRASH_REASON__TRASH_TRIMMED, 0, offset);
	else if (d.reason == DISCARD_DIVERGED || d.reason == DISCARD_MISSED_TOMBSTONES)
		trash_put_records(p, WEIR__TRASH_REASON__TRASH_TRUNCATED, 0, offset);
	else if (!is_routine_on_follower(p, offset))
		trash_put_records(p, WEIR__TRASH_REASON__TRASH_LEADER_LOG_START, 0, offset);
}

/* Before retention runs with these limits: what the former ones would have kept. */
static void trash_shortened(struct partition *p, const struct plog_config *now, int64_t bound,
			    int64_t now_ms)
{
	const struct retention_limits *former = &p->former_retention.limits;
	int64_t former_ms, from, to;

	former_retention_persist(p);
	former_ms = now->retention_ms < 0 ? -1 : former->ms; /* the clock may be in doubt */
	if ((former_ms != now->retention_ms || former->bytes != now->retention_bytes) &&
	    !plog_retained_from(p->log, former_ms, former->bytes, bound, now_ms, &from) &&
	    !plog_retained_from(p->log, now->retention_ms, now->retention_bytes, bound, now_ms,
				&to))
		trash_put_records(p, WEIR__TRASH_REASON__TRASH_RETENTION_SHORTENED, from, to);
}

enum err discard_log_end(struct partition *p, int64_t offset, struct discard d)
{
	int64_t end = plog_end(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	if (decide(p, d) == DISCARD_TO_TRASH)
		trash_put_records(p, WEIR__TRASH_REASON__TRASH_TRUNCATED, offset, end);
	e = partition_truncate(p, offset);
	log_discard(p, d, plog_end(p->log), end);
	return e;
}

enum err discard_whole_log(struct partition *p, int64_t offset, struct discard d)
{
	int64_t start = plog_start(p->log), end = plog_end(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	trash_log_start(p, end, d);
	if (!(e = partition_restart(p, offset)))
		log_discard(p, d, start, end);
	return e;
}

/* Neither a restart nor a follower would come to such an end. */
static bool ends_in_gap(struct partition *p)
{
	int64_t end = plog_end(p->log);
	struct plog_read last;

	if (!plog_has_holes(p->log) || plog_start(p->log) == end ||
	    plog_read(p->log, end - 1, end, 1, true, &last))
		return false;
	file_put(last.file);
	return last.n == 0;
}

enum err discard_ordered_end(struct partition *p, int64_t offset, bool *was_in_gap)
{
	struct discard d = { DISCARD_MIRROR_ORDER, EVIDENCE_OPERATOR_ORDER };
	int64_t start = plog_start(p->log), end = plog_end(p->log);
	enum err e;

	*was_in_gap = false;
	if (offset >= end)
		return ERR_OK;
	if (decide(p, d) != DISCARD_TO_TRASH || offset < 0)
		return ERR_DENIED;
	if ((e = trash_try_records(p, WEIR__TRASH_REASON__TRASH_TRUNCATED, offset, end)))
		return e;
	e = offset <= start ? partition_restart(p, offset) : partition_truncate(p, offset);
	log_discard(p, d, i64_max(start, plog_end(p->log)), end);
	*was_in_gap = !e && plog_end(p->log) == offset && ends_in_gap(p);
	return *was_in_gap ? partition_truncate(p, offset - 1) : e;
}

enum err discard_log_start(struct partition *p, int64_t offset, struct discard d)
{
	int64_t start = plog_start(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	trash_log_start(p, offset, d);
	if (trash_is_urgent(p->shard->broker, p->dir))
		p->shard->next_care_ms = 0; /* the next turn looks at idle partitions, too */
	e = plog_advance_start(p->log, offset);
	log_discard(p, d, start, plog_start(p->log));
	if (!e)
		partition_start_moved(p);
	return e;
}

enum err discard_old_segments(struct partition *p, int64_t bound, int32_t *n_segments)
{
	struct plog_config usual = partition_log_config(p), allowed = usual;
	int64_t now_ms = env_wall_ms(p->shard->env);
	enum err e;

	if (!discard_is_allowed(p, DISCARD_RETENTION_TIME))
		allowed.retention_ms = -1;
	if (!discard_is_allowed(p, DISCARD_RETENTION_SIZE))
		allowed.retention_bytes = -1;
	trash_shortened(p, &allowed, bound, now_ms);
	plog_set_config(p->log, &allowed);
	e = plog_retain(p->log, bound, now_ms, n_segments);
	plog_set_config(p->log, &usual);
	former_retention_note_run(p, !e && bound > 0 &&
					     allowed.retention_ms == usual.retention_ms &&
					     allowed.retention_bytes == usual.retention_bytes);
	return e;
}

bool discard_is_allowed(const struct partition *p, enum discard_reason reason)
{
	return decide(p, (struct discard){ reason, 0 }) != DISCARD_REFUSE;
}
