/* tier_survey.c - see tier_survey.h. */
#include "broker/shard/tier/tier_survey.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tasks/pass.h"
#include "common/base/words.h"
#include "common/meta/remote_log.h"
#include "common/meta/topic_names.h"

#define STALE_MS 60000

enum trouble { GAP, COMPACTED, NOT_COMPACTED, NOT_OPEN, STUCK, TROUBLES };
/* So many surveys in a row must find it in the same partition, without an upload between them. */
static const int64_t surveys_needed[TROUBLES] = {
	[GAP] = 1, [COMPACTED] = 1, [NOT_COMPACTED] = 1, [NOT_OPEN] = 4, [STUCK] = 30
};

struct suspect {
	struct uuid topic_id;
	int32_t partition;
	int64_t remote_end, local_start, uploaded_ms;
	int64_t n_surveys; /* 0: there is none */
};
struct survey_result {
	struct tier_totals totals;
	int64_t written[BROKER_DIRS_MAX]; /* by all tiered replicas, since their logs were opened */
	struct suspect suspects[TROUBLES]; /* the one that has had it longest */
};
struct tier_survey {
	struct broker *broker;
	struct env *env;
	struct timer timer;
	struct call call;
	struct pass pass;
	int shard;
	bool has_more, is_stopping;
	int64_t period_ms, finished_ms;
	struct survey_result next, last;
	int64_t bytes_per_second[BROKER_DIRS_MAX]; /* between the last two surveys */
};

static void note_suspect(struct tier_survey *s, enum trouble trouble, const struct partition *p,
			 const struct remote_log *r)
{
	struct suspect now = { p->topic_id,
			       p->number,
			       r ? r->end : 0,
			       p->replica.log_start,
			       r ? r->uploaded_ms : 0,
			       1 };
	struct suspect *worst = &s->next.suspects[trouble];
	const struct suspect *last = &s->last.suspects[trouble];

	if (uuid_eq(last->topic_id, now.topic_id) && last->partition == now.partition &&
	    last->uploaded_ms == now.uploaded_ms)
		now.n_surveys += last->n_surveys;
	if (now.n_surveys > worst->n_surveys ||
	    (now.n_surveys == worst->n_surveys && now.uploaded_ms < worst->uploaded_ms))
		*worst = now;
}

static bool is_upload_due(const struct partition *p, const struct remote_log *r, int64_t bytes)
{
	const struct topic_conf *c = &p->conf;

	return (c->remote_copy_interval_ms >= 0 &&
		env_wall_ms(p->shard->env) - r->uploaded_ms > c->remote_copy_interval_ms) ||
	       ((c->remote_copy_lag_ms == 0 || c->remote_copy_lag_bytes == 0) &&
		bytes > 2 * (int64_t)c->segment_bytes);
}

static void visit_copying(struct tier_survey *s, struct partition *p, const struct remote_log *r)
{
	int64_t from = i64_max(r ? r->end : 0, plog_start(p->log)), to = partition_last_stable(p);
	int64_t bytes = from < to ? plog_bytes_between(p->log, from, to) : 0;

	s->next.totals.pending_bytes += bytes;
	if (p->conf.is_compacted)
		note_suspect(s, COMPACTED, p, r);
	else if (!r)
		note_suspect(s, NOT_OPEN, p, r);
	else if (from < to && is_upload_due(p, r, bytes))
		note_suspect(s, STUCK, p, r);
}

static void visit_partition(struct partition *p, void *arg)
{
	struct tier_survey *s = arg;
	const struct image_topic *t;
	const struct remote_log *r;

	if (p->state == PARTITION_OPEN && p->conf.remote_storage)
		s->next.written[p->dir] += plog_written(p->log);
	if (p->state != PARTITION_OPEN || !partition_is_leader(p))
		return;
	if ((r = remote_log_find(p->shard->image, p->topic_id, p->number))) {
		s->next.totals.segments += r->n_segments;
		s->next.totals.bytes += r->bytes;
		s->next.totals.garbage += r->n_garbage;
	}
	if (p->conf.ignores_compaction)
		note_suspect(s, NOT_COMPACTED, p, r);
	if (partition_count_missing(p) > 0)
		note_suspect(s, GAP, p, r);
	else if (p->conf.remote_storage && !p->conf.remote_copy_disabled &&
		 (t = image_topic_by_id(p->shard->image, p->topic_id)) &&
		 !topic_name_internal(t->name))
		visit_copying(s, p, r && r->is_open ? r : NULL);
}

static void visit_shard(struct call *call)
{
	struct tier_survey *s = CONTAINER_OF(call, struct tier_survey, call);

	s->has_more = !call->to->is_stopping && pass_some(&s->pass, call->to, visit_partition, s);
	call_return(call);
}

static void update_rates(struct tier_survey *s)
{
	int64_t ms = i64_max(env_mono_ms(s->env) - s->finished_ms, 1);

	for (int dir = 0; dir < BROKER_DIRS_MAX; dir++)
		s->bytes_per_second[dir] =
			i64_max(s->next.written[dir] - s->last.written[dir], 0) * 1000 / ms;
}

static void on_visited(struct call *call)
{
	struct tier_survey *s = CONTAINER_OF(call, struct tier_survey, call);
	bool is_finished = !s->has_more && ++s->shard == s->broker->n_shards;

	if (is_finished) {
		update_rates(s);
		s->last = s->next;
		s->next = (struct survey_result){ 0 };
		s->shard = 0;
		s->finished_ms = env_mono_ms(s->env);
	}
	if (!s->is_stopping)
		timer_after_ms(s->env, &s->timer, is_finished ? s->period_ms : 1);
}

static void on_timer(void *arg)
{
	struct tier_survey *s = arg;

	s->call = (struct call){ .from = s->broker->shards[0],
				 .to = s->broker->shards[s->shard],
				 .work = visit_shard,
				 .done = on_visited };
	call_send(&s->call);
}

struct tier_survey *tier_survey_start(struct broker *b, int64_t period_ms)
{
	struct tier_survey *s = mem_alloc(sizeof(*s));

	s->broker = b;
	s->env = b->shards[0]->env;
	s->period_ms = period_ms;
	s->finished_ms = env_mono_ms(s->env); /* it leads nothing yet */
	timer_init(&s->timer, on_timer, s);
	timer_after_ms(s->env, &s->timer, period_ms);
	return s;
}

void tier_survey_stop(struct tier_survey *s)
{
	s->is_stopping = true;
	timer_clear(s->env, &s->timer);
}

struct tier_totals tier_survey_get_totals(const struct tier_survey *s)
{
	return s->last.totals;
}

int64_t tier_survey_get_write_rate(const struct tier_survey *s, int dir)
{
	return s->bytes_per_second[dir];
}

static const char *explain_not_open(const struct broker *b, struct arena *mem)
{
	const struct image *im = b->shards[0]->image;

	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!im->brokers[i]->has_store)
			return arena_printf(mem,
					    "broker %d has no object store: upgrade, configure or "
					    "unregister it",
					    im->brokers[i]->id)
				.at;
	return store_monitor_get_id(b)
		       ? "every controller must run a release with tiered storage, and be connected"
		       : "its leader cannot use the object store";
}

static struct str describe_trouble(const struct tier_survey *s, enum trouble trouble,
				   const char *disks, struct arena *mem)
{
	const struct suspect *p = &s->last.suspects[trouble];

	if (trouble == GAP)
		return arena_printf(
			mem,
			"lacks offsets %lld to %lld between the tiers, so readers and "
			"uploads wait: move the leader to a replica that has them; if "
			"none does, save what the store has with `weir tier restore TOPIC "
			"--unowned --as NAME`, "
			"then `weir topics trim` below %lld, or resume a copy's mirror",
			(long long)p->remote_end, (long long)p->local_start - 1,
			(long long)p->local_start);
	if (trouble == COMPACTED)
		return STR("is not being tiered, because it is compacted: set "
			   "cleanup.policy=delete, or switch remote.storage.enable off");
	if (trouble == NOT_COMPACTED)
		return STR("is tiered, so it ignores the compaction in its cleanup.policy, and "
			   "without `delete` no record expires: set cleanup.policy=delete on the "
			   "topic (on a mirror's copy: after the switch)");
	if (trouble == NOT_OPEN)
		return arena_printf(mem, "is not being tiered: %s%s",
				    explain_not_open(s->broker, mem), disks);
	return arena_printf(
		mem, "has waited for an upload for %s: %s%s",
		words_of_duration(mem, p->n_surveys * s->period_ms),
		remote_logs_count_segments(s->broker->shards[0]->image) >= REMOTE_SEGMENTS_MAX
			? "the cluster has its maximum of remote segments, so shorten a retention"
			: "check the broker's log and its limit on uploads",
		disks);
}

void tier_survey_report(const struct tier_survey *s, const char *disks, struct arena *mem,
			Weir__NodeFindings *all)
{
	int32_t self = s->broker->conf->node_id;

	if (env_mono_ms(s->env) - s->finished_ms > STALE_MS)
		findings_add(mem, all, CHECK_TIER, GRADE_UNKNOWN,
			     "broker %d has not checked its tiered partitions for a minute", self);
	if (s->last.suspects[GAP].n_surveys > 0)
		findings_add(mem, all, CHECK_REMOTE_READS, GRADE_WARNING,
			     "broker %d cannot serve offsets that are missing between the tiers",
			     self);
	for (enum trouble trouble = 0; trouble < TROUBLES; trouble++) {
		const struct image *im = s->broker->shards[0]->image;
		const struct suspect *p = &s->last.suspects[trouble];
		const struct image_topic *t;

		if (im && p->n_surveys >= surveys_needed[trouble] &&
		    (t = image_topic_by_id(im, p->topic_id)))
			findings_add(mem, all, CHECK_TIER,
				     trouble == GAP ? GRADE_CRITICAL : GRADE_WARNING,
				     "broker %d: %s-%d %s", self, t->name.at, p->partition,
				     describe_trouble(s, trouble, disks, mem).at);
	}
}
