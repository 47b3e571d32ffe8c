/* local_log.c - see local_log.h. */
#include "broker/shard/tier/local_log.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/tier_task.h"
#include "common/base/log.h"

/* ---- the start ------------------------------------------------------------------------------- */

static const struct remote_log *get_row(const struct meta_rows *rows, int32_t at)
{
	return at < meta_rows_n(rows) ? meta_rows_at(rows, at) : NULL;
}

static void notify_replica(struct shard *s, const struct remote_log *remote)
{
	struct partition *p = partition_find(s, remote->topic_id, remote->partition);

	if (p && p->state == PARTITION_OPEN)
		PARTITION_NOTIFY(remote_changed, p);
	tier_tasks_note_row(s, remote);
}

void local_logs_note_image(struct shard *s, const struct image *was)
{
	const struct meta_rows *before = was ? was->remote_logs : NULL;
	const struct meta_rows *after = s->image->remote_logs;

	for (int32_t i = 0, k = 0; i < meta_rows_n(before) || k < meta_rows_n(after);) {
		const struct remote_log *old = get_row(before, i), *row = get_row(after, k), *kept;
		int32_t n = meta_rows_count_shared(before, i, after, k);

		if (n > 0) {
			i += n;
			k += n;
			continue;
		}
		kept = old ? remote_log_find(s->image, old->topic_id, old->partition) : NULL;
		if (old && !kept) {
			notify_replica(s, old);
			i++;
		} else if (row) {
			notify_replica(s, row);
			i += kept == row;
			k++;
		}
	}
}

void local_log_follow_start(struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);
	struct discard why = { DISCARD_LEADER_LOG_START, EVIDENCE_LEADER_LOG_START };
	int64_t start = partition_is_leader(p) ? 0 : p->discarding.leader_start;
	enum err e;

	start = i64_min(i64_max(start, remote ? remote->start : 0), p->replica.high_watermark);
	if (p->state != PARTITION_OPEN || p->discarding.is_cutting || start <= plog_start(p->log))
		return;
	if (!list_empty(&p->deletes))
		why = (struct discard){ DISCARD_TRIMMED, EVIDENCE_OPERATOR_ORDER };
	if ((e = discard_log_start(p, start, why)))
		partition_fail(p, e);
}

/* ---- a new leader ---------------------------------------------------------------------------- */

/* Logs with the same epoch at an offset are equal up to it. */
bool local_log_continues_remote(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);
	int32_t own, uploaded;

	if (!remote)
		return true;
	if (plog_end(p->log) < remote->end)
		return false;
	if (remote->n_segments == 0)
		return true;
	uploaded = remote_log_get_segment(remote, remote->n_segments - 1).last_epoch;
	if (plog_start(p->log) >= remote->end) /* epochs never fall, even across a gap */
		return p->epochs.n == 0 || epoch_cache_latest(&p->epochs) >= uploaded;
	own = epoch_cache_at(&p->epochs, remote->end - 1);
	return own == uploaded || own < 0 || uploaded < 0;
}

void local_log_commit_uploaded(struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);

	if (remote)
		partition_learn_committed(p, remote->end);
}

/* After a shortage maintenance.c retries. */
static void end_restart(struct discard_cut *c, enum err e)
{
	struct partition *p = c->change.p;

	if (!e) {
		log_warn("tier",
			 "the new leader's log did not continue the remote log: it restarts at the "
			 "remote log's end",
			 F_Z("partition", p->dir_name), F_I64("log_end", c->old_end),
			 F_I64("remote_end", c->offset));
		p->discarding.is_adoption_due = true;
		p->reconcile.checkpointed_high_watermark = 0;
		checkpoints_hurry(p->shard->broker);
	} else if (e != ERR_CLOSED && (plog_failed(p->log) || !partition_note_full(p, e))) {
		partition_fail(p, e);
	}
	mem_free(c);
}

void local_log_restart(struct partition *p)
{
	struct discard_cut *c = mem_alloc(sizeof(*c));

	*c = (struct discard_cut){ .kind = CUT_WHOLE,
				   .offset = partition_get_remote(p)->end,
				   .why = { DISCARD_BEHIND_REMOTE, EVIDENCE_COMMITTED_COPY },
				   .done = end_restart };
	discard_submit_cut(p, c);
}
