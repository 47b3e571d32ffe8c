/* task_facts.c - describes a remote log and its partition to the planner, without a file call. */
#include "broker/log/loan.h"
#include "broker/log/lookup.h"
#include "broker/log/retention.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/discard_objects.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tier/store_monitor.h"
#include "broker/shard/tier/task_priv.h"
#include "broker/shard/trash/trash_retention.h"

/* Garbage never returns to a log, so a stale image is evidence enough.  But recovered metadata may
 * lack a commit, an undelete or a longer retention: an operator gets the trash's time to see it. */
unsigned task_get_evidence(const struct tier_task *t)
{
	const struct shard *s = t->shard;
	int64_t break_ms = s->tier_tasks->break_ms;

	return break_ms == 0 || env_mono_ms(s->env) - break_ms >= s->dynamic.trash_retention_ms
		       ? EVIDENCE_REMOVAL_RECORD
		       : 0;
}

static struct tier_local_segment get_segment(const void *arg, int32_t place)
{
	const struct partition *p = arg;
	struct plog_segment s = plog_describe_segment(p->log, place, env_wall_ms(p->shard->env));

	return (struct tier_local_segment){ s.base, s.end, s.bytes, s.newest_ms };
}

static int64_t find_isr_start(const struct replica *r)
{
	int64_t start = 0;

	for (int32_t i = 0; i < r->n_peers; i++)
		if ((r->isr >> i & 1) && replica_peers(r)[i].id != r->self)
			start = i64_max(start, replica_peers(r)[i].log_start);
	return i64_min(start, r->high_watermark);
}

static struct tier_local_log describe_log(const struct partition *p, int64_t remote_end)
{
	int64_t stable = partition_last_stable(p);

	return (struct tier_local_log){
		.start = plog_start(p->log),
		.isr_start = find_isr_start(&p->replica),
		.last_stable = stable,
		.high_watermark = p->replica.high_watermark,
		.is_changing = plog_is_lent(p->log) || p->discarding.queued_trim,
		.has_full_object =
			plog_bytes_between(p->log, remote_end, stable) >= TIER_SEGMENT_BYTES,
		.first = plog_count_segments_below(p->log, remote_end),
		.n = plog_segments(p->log),
		.get_segment = get_segment,
		.arg = p,
	};
}

static void describe_partition(const struct tier_task *t, struct tier_facts *f)
{
	const struct partition *p = t->p;
	const struct image_partition *assigned = image_partition(f->topic, p->number);
	const struct former_retention *r = &p->former_retention;

	f->conf = &p->conf;
	f->replication_factor = i32_max(assigned->replicas.n - assigned->adding.n, 1);
	f->local = describe_log(p, f->remote->end);
	if (t->state.is_tail_due || p->conf.remote_copy_lag_ms != 0)
		f->local.lacks_times = plog_is_lent(p->log) || plog_load_times(p->log) != ERR_OK;
	f->retention = f->former_retention = (struct tier_limits){ -1, -1 };
	if (discard_is_allowed(p, DISCARD_RETENTION_TIME)) {
		f->retention.ms = r->current.ms;
		f->former_retention.ms = r->limits.ms;
	}
	if (discard_is_allowed(p, DISCARD_RETENTION_SIZE)) {
		f->retention.bytes = r->current.bytes;
		f->former_retention.bytes = r->limits.bytes;
	}
}

bool task_collect_facts(const struct tier_task *t, struct tier_facts *f)
{
	static const struct remote_log no_row;
	const struct shard *s = t->shard;
	const struct remote_log *remote = remote_log_find(s->image, t->topic_id, t->partition);

	*f = (struct tier_facts){
		.remote = remote ? remote : &no_row,
		.topic = t->p ? image_topic_by_id(s->image, t->topic_id) : NULL,
		.wall_ms = env_wall_ms(s->env),
		.mono_ms = env_mono_ms(s->env),
		.tick_ms = s->tier_tasks->tick_ms,
		.abandoned_ms = s->broker->conf->tier.abandoned_ms,
		.store_id = store_monitor_get_id(s->broker),
		.is_store_failing = s->tier_tasks->is_store_failing,
		.may_delete = discard_allows_objects(s, task_get_evidence(t)),
	};
	f->trash_ms = !t->p && f->remote->trash_ms >= 0 ? f->remote->trash_ms
							: trash_retention_choose(s, f->topic);
	if (!t->p && f->remote->trash_ms < 0)
		f->trash_ms = i64_max(f->trash_ms, f->remote->trash_floor_ms);
	if (!t->p)
		return true;
	if (!f->topic || !partition_is_leader(t->p) || t->p->discarding.is_cutting ||
	    t->p->discarding.is_adoption_due)
		return false;
	describe_partition(t, f);
	return true;
}
