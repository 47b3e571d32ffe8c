/* disk_forecast.c - see disk_forecast.h. */
#include "broker/shard/tasks/disk_forecast.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/lookup.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tier/local_retention.h"

#define LOOK_MS 5000
#define LOOK_MS_EACH 3 /* partition, if that is longer: the share of a core stays the same */
#define TROUBLE_MAX 480
#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)

struct rot {
	int32_t n;
	char first[TROUBLE_MAX];
	int64_t n_mended;
};
struct disk_forecast {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	struct call call;
	int at;           /* shard being asked */
	struct pass pass; /* of its partitions */
	int64_t n_seen;   /* of all shards */
	bool is_more, is_stopping;
	struct log_growth dirs[BROKER_DIRS_MAX];
	int64_t bytes[BROKER_DIRS_MAX]; /* of the logs now */
	struct rot rot, told;           /* of this look, and of the last whole one */
};

static void on_timer(void *arg);
static void ask(struct disk_forecast *, int shard);
static void look_work(struct call *);
static void looked(struct call *);
static void conclude(const struct disk_forecast *);
static void look_at(struct partition *, void *disk_forecast);

struct disk_forecast *disk_forecast_new(struct broker *b)
{
	struct disk_forecast *o = mem_alloc(sizeof(*o));

	o->broker = b;
	o->env = b->shards[0]->env;
	timer_init(&o->timer, on_timer, o);
	return o;
}

void disk_forecast_free(struct disk_forecast *o)
{
	mem_free(o);
}

void disk_forecast_start(struct disk_forecast *o)
{
	timer_after_ms(o->env, &o->timer, LOOK_MS);
}

void disk_forecast_stop(struct disk_forecast *o)
{
	o->is_stopping = true;
	timer_clear(o->env, &o->timer);
}

static void on_timer(void *arg)
{
	struct disk_forecast *o = arg;

	if (o->is_more) {
		ask(o, o->at);
		return;
	}
	memset(o->dirs, 0, sizeof(o->dirs));
	memset(o->bytes, 0, sizeof(o->bytes));
	o->rot = (struct rot){ 0 };
	o->n_seen = 0;
	ask(o, 0);
}

static void ask(struct disk_forecast *o, int shard)
{
	o->at = shard;
	o->call = (struct call){ .from = o->broker->shards[0],
				 .to = o->broker->shards[shard],
				 .work = look_work,
				 .done = looked };
	call_send(&o->call);
}

static void look_work(struct call *call)
{
	struct disk_forecast *o = CONTAINER_OF(call, struct disk_forecast, call);

	o->is_more = !call->to->is_stopping && pass_some(&o->pass, call->to, look_at, o);
	if (!o->is_more) {
		o->rot.n_mended += call->to->scrubber.n_mended;
		o->n_seen += call->to->partitions.n;
	}
	call_return(call);
}

static void looked(struct call *call)
{
	struct disk_forecast *o = CONTAINER_OF(call, struct disk_forecast, call);

	if (o->is_stopping)
		return;
	if (o->is_more) {
		timer_after_ms(o->env, &o->timer, 1);
		return;
	}
	if (o->at + 1 < o->broker->n_shards) {
		ask(o, o->at + 1);
		return;
	}
	conclude(o);
	o->told = o->rot;
	timer_after_ms(o->env, &o->timer, i64_max(LOOK_MS, o->n_seen * LOOK_MS_EACH));
}

/* Full is when produces are refused (space.h). */
static void conclude(const struct disk_forecast *o)
{
	int64_t kept_free = atomic_load(&o->broker->free_bytes_min);

	for (int i = 0; i < o->broker->dirs->n; i++) {
		struct dir *d = &o->broker->dirs->v[i];
		int64_t room = i64_max(atomic_load(&d->free_bytes) - kept_free, 0), ms = -1;

		if (atomic_load(&d->total_bytes) > 0)
			ms = log_growth_passes_ms(&o->dirs[i], o->bytes[i] + room);
		atomic_store(&d->full_at_ms, ms < 0 ? 0 : env_wall_ms(o->env) + ms);
	}
}

int32_t disk_forecast_corrupt(const struct disk_forecast *o, char *first, size_t cap,
			      int64_t *n_mended)
{
	/* Damage from before the start counts at once; the first look comes seconds later. */
	snprintf(first, cap, "%s", o->told.n > 0 ? o->told.first : "it has started with them");
	*n_mended = o->told.n_mended;
	return i32_max(o->told.n, atomic_load(&o->broker->n_damaged_at_start));
}

/* ---- one log --------------------------------------------------------------------------------- */

static bool is_in_sync(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	const struct image_partition *ip = t ? image_partition(t, p->number) : NULL;

	return ip && image_ids_has(&ip->isr, p->shard->broker->conf->node_id);
}

static int64_t kept_ms(const struct partition *p)
{
	int64_t ms = local_retention_forecast_limits(p).ms;

	return ms >= 0 ? ms : LOG_GROWTH_EVER;
}

/* Retention takes whole segments: the last one must be full, or old, before it can go. */
static int64_t written_for_ms(const struct partition *p)
{
	int64_t fills_ms = (int64_t)((double)p->conf.segment_bytes * HOUR_MS /
				     (double)i64_max(p->growth.hourly_bytes, 1));
	int64_t ms = kept_ms(p);

	return ms == LOG_GROWTH_EVER ? ms : ms + i64_min(fills_ms, p->conf.segment_ms);
}

/* Compaction begins when so much of a log is dirty. */
static int64_t most_bytes(struct partition *p)
{
	const struct topic_conf *c = &p->conf;
	int64_t limit = local_retention_forecast_limits(p).bytes, clean;

	if (limit >= 0)
		return limit + c->segment_bytes;
	if (!c->is_compacted || p->compacted_to <= plog_start(p->log) ||
	    c->min_cleanable_dirty_ratio >= 1)
		return LOG_GROWTH_EVER;
	clean = plog_bytes_between(p->log, plog_start(p->log), p->compacted_to);
	return c->segment_bytes + (int64_t)((double)clean / (1 - c->min_cleanable_dirty_ratio));
}

/* Of a segment whose age cannot be told now the worst is assumed. */
static int64_t goes_in_ms(struct partition *p, int32_t segment, int64_t ms, int64_t *bytes,
			  int64_t *age_ms)
{
	*age_ms = 0;
	if (plog_segment_age(p->log, segment, env_wall_ms(p->shard->env), bytes, age_ms))
		*age_ms = 0;
	if (plog_segment_is_trimmed(p->log, segment))
		return 0;
	return ms == LOG_GROWTH_EVER ? ms : i64_max(ms - *age_ms, 0);
}

static void look_at(struct partition *p, void *disk_forecast)
{
	struct disk_forecast *o = disk_forecast;
	int64_t now_ms = env_mono_ms(p->shard->env), retention_ms, bytes, age_ms;
	struct log_growth f = { 0 };

	if (p->state != PARTITION_OPEN)
		return;
	if (scrubbing_trouble(p, o->rot.first, o->rot.n == 0 ? sizeof(o->rot.first) : 0))
		o->rot.n++;
	if (is_in_sync(p))
		growth_note(&p->growth, plog_written(p->log), now_ms);
	else
		growth_skip(&p->growth, plog_written(p->log), now_ms);
	o->bytes[p->dir] += plog_bytes(p->log);
	retention_ms = kept_ms(p);
	if (retention_ms == LOG_GROWTH_EVER || plog_load_times(p->log) != ERR_OK)
		log_growth_keep(&f, plog_bytes(p->log), retention_ms);
	else
		for (int32_t i = 0; i < plog_segments(p->log); i++) {
			int64_t ms = goes_in_ms(p, i, retention_ms, &bytes, &age_ms);

			log_growth_keep(&f, bytes, ms);
		}
	log_growth_write(&f, p->growth.hourly_bytes, written_for_ms(p));
	log_growth_cap(&f, i64_max(most_bytes(p), plog_bytes(p->log)));
	log_growth_add(&o->dirs[p->dir], &f);
	p->forecast_growth_bytes =
		i64_max(log_growth_find_peak(&f, HOUR_MS) - plog_bytes(p->log), 0);
}

/* The last segment goes, too, once nothing is written to it any more, or all of it is too old. */
void disk_forecast_of(struct partition *p, int64_t older_than_ms, struct disk_forecast_log *out)
{
	int64_t limit = local_retention_forecast_limits(p).bytes, retention_ms = kept_ms(p);
	int64_t excess = limit >= 0 ? plog_bytes(p->log) - limit : 0;
	int32_t n = plog_segments(p->log);

	*out = (struct disk_forecast_log){ .bytes = plog_bytes(p->log),
					   .hourly_bytes = p->growth.hourly_bytes,
					   .next_ms = -1 };
	for (int32_t i = 0; i < n; i++) {
		int64_t bytes, age_ms, ms = goes_in_ms(p, i, retention_ms, &bytes, &age_ms);

		if (excess >= bytes && i < n - 1)
			ms = 0;
		excess -= bytes;
		out->older_bytes += p->conf.is_deleted && age_ms > older_than_ms ? bytes : 0;
		if (bytes == 0 || (i == n - 1 && p->growth.hourly_bytes > 0 && ms > 0))
			continue;
		if (ms == 0 && !plog_segment_is_trimmed(p->log, i) &&
		    local_retention_waits_for_source(p))
			continue;
		if (ms != LOG_GROWTH_EVER && (out->next_ms < 0 || ms < out->next_ms))
			out->next_ms = ms;
		out->day_bytes += ms < DAY_MS ? bytes : 0;
	}
}
