/* monitor.c - see monitor.h.  The round in progress belongs to the shard that is being asked. */
#include "broker/mirror/monitor.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/mirror/fetch_priv.h"
#include "broker/mirror/manager.h"
#include "common/base/words.h"
#include "common/meta/health/findings.h"

#define INTERVAL_MS 2000
#define WAIT_REPORTED_MS 10000 /* a shorter wait is a change of leader, or the like */
#define LAG_REPORTED_MS 60000
#define ARENA_MAX ((size_t)64 << 20)

struct trouble { /* the first of its kind in a mirror */
	int32_t n;
	const char *partition, *reason;
};
struct round {
	struct mirror_summaries summaries;
	struct trouble stopped[MIRRORS_MAX], waiting[MIRRORS_MAX], blocked[MIRRORS_MAX];
	int64_t active_lag_ms[MIRRORS_MAX]; /* of the partitions that are not paused */
};
struct mirror_monitor {
	struct shard *shard;
	struct timer timer;
	bool is_running, is_stopped; /* running: the timer is set, or a round is in progress */
	struct call call;
	int n_asked;
	struct round round;
	struct arena round_mem, findings_mem;
	struct mirror_summaries last;
};

/* ---- on each shard --------------------------------------------------------------------------- */

static void note_trouble(struct arena *mem, struct trouble *t, struct mirror_partition *mp)
{
	char reason[COPIER_REASON_MAX];

	if (t->n++ > 0)
		return;
	fetch_explain(mp, reason, sizeof(reason));
	t->partition = arena_printf(mem, "%s", mp->partition->dir_name).at;
	t->reason = words_shown(mem, reason);
}

static int64_t add_capped(int64_t sum, int64_t n)
{
	return n > INT64_MAX - sum ? INT64_MAX : sum + i64_max(n, 0);
}

static void add_partition(struct mirror_monitor *m, int32_t i, struct mirror_partition *mp,
			  int64_t now_ms)
{
	struct mirror_summary *s = &m->round.summaries.v[i];
	struct copier_report r = fetch_describe(mp);

	s->n_partitions[r.state]++;
	s->lag_records = add_capped(s->lag_records, r.lag_records);
	s->lag_bytes = add_capped(s->lag_bytes, r.lag_bytes);
	s->lag_ms = i64_max(s->lag_ms, r.lag_ms);
	s->source_age_ms = i64_max(s->source_age_ms, r.source_age_ms >= 0
							     ? r.source_age_ms
							     : now_ms - mp->copier.waits_since_ms);
	if (r.state > MIRROR_PARTITION_WAITING)
		note_trouble(&m->round_mem, &m->round.stopped[i], mp);
	else if (r.state == MIRROR_PARTITION_WAITING && mp->copier.wait != COPIER_WAITS_NOT &&
		 now_ms - mp->copier.waits_since_ms >= WAIT_REPORTED_MS)
		note_trouble(&m->round_mem, &m->round.waiting[i], mp);
	else if (r.state != MIRROR_PARTITION_IDLE)
		m->round.active_lag_ms[i] = i64_max(m->round.active_lag_ms[i], r.lag_ms);
}

/* A replica that cannot carry out a truncation order has no leader, and so no fetcher. */
static void add_blocked_replica(struct mirror_monitor *m, const struct partition *p)
{
	const struct image_topic *topic = image_topic_by_id(p->shard->image, p->topic_id);

	for (int32_t i = 0; topic && topic->mirror && i < m->round.summaries.n; i++) {
		struct trouble *t = &m->round.blocked[i];

		if (!str_eq(topic->mirror->mirror, str_of(m->round.summaries.v[i].name)) ||
		    t->n++ > 0)
			continue;
		t->partition = arena_printf(&m->round_mem, "%s", p->dir_name).at;
		t->reason =
			arena_printf(&m->round_mem,
				     "broker %d cannot move its records to the trash: free disk "
				     "space, or give them up with log.trash.retention.ms=0",
				     p->shard->broker->conf->node_id)
				.at;
	}
}

static void add_shard(struct call *call)
{
	struct mirror_monitor *m = CONTAINER_OF(call, struct mirror_monitor, call);
	struct mirror_summaries *all = &m->round.summaries;
	int64_t now_ms = env_mono_ms(call->to->env);

	LIST_FOR (f, &fetchers_of(call->to)->fetchers, struct fetcher, node)
		for (int32_t i = 0; i < all->n; i++) {
			if (strcmp(all->v[i].name, f->name) != 0)
				continue;
			all->v[i].copied_bytes += f->copied_bytes;
			LIST_FOR (mp, &f->partitions, struct mirror_partition, node)
				if (fetch_needs_source(mp))
					add_partition(m, i, mp, now_ms);
		}
	MAP_FOR (slot, &call->to->partitions) {
		const struct partition *p = slot->value;

		if (copy_state_has_order(p) && p->copy.logged_order == p->mirroring.order_epoch)
			add_blocked_replica(m, p);
	}
	call_return(call);
}

/* ---- on shard 0 ------------------------------------------------------------------------------ */

static void report_trouble(struct mirror_monitor *m, const char *mirror, const struct trouble *t,
			   const char *verb)
{
	struct broker *b = m->shard->broker;
	char others[64] = "";

	if (t->n > 1)
		(void)snprintf(others, sizeof(others), ", like %d more on broker %d", t->n - 1,
			       b->conf->node_id);
	if (t->n > 0)
		findings_add(&m->findings_mem, b->mirror_findings, CHECK_MIRRORS, GRADE_WARNING,
			     "mirror %s: %s %s%s: %s", mirror, t->partition, verb, others,
			     t->reason);
}

static int64_t count_manager_problems(struct mirror_monitor *m, const char *mirror)
{
	const Weir__MirrorRecord *record = mirror_find(m->shard->image, str_of(mirror));
	struct weir_mirror_status_response status;
	int64_t n = 0;

	schema_init(&weir_mirror_status_response_schema, &status);
	mirror_managers_describe(m->shard, str_of(mirror), &m->round_mem, &status);
	for (int32_t i = 0; record && status.n_managed > 0 && i < status.managed->n_notes; i++)
		n += mirror_note_is_problem(record, status.managed->notes[i].kind);
	return n;
}

/* Only warnings: a mirror's trouble is no reason to hold up a rolling restart. */
static void report_round(struct mirror_monitor *m)
{
	struct broker *b = m->shard->broker;
	struct round *r = &m->round;

	arena_reset(&m->findings_mem);
	b->mirror_findings = findings_new(&m->findings_mem);
	for (int32_t i = 0; i < r->summaries.n; i++) {
		struct mirror_summary *s = &r->summaries.v[i];

		report_trouble(m, s->name, &r->stopped[i], "has stopped");
		report_trouble(m, s->name, &r->waiting[i], "is waiting");
		report_trouble(m, s->name, &r->blocked[i], "has a replica out of service");
		if (r->active_lag_ms[i] >= LAG_REPORTED_MS)
			findings_add(&m->findings_mem, b->mirror_findings, CHECK_MIRRORS,
				     GRADE_WARNING,
				     "mirror %s: broker %d is %" PRId64 " records (about %" PRId64
				     " bytes) and %" PRId64 " seconds behind the source",
				     s->name, b->conf->node_id, s->lag_records, s->lag_bytes,
				     r->active_lag_ms[i] / 1000);
		s->n_problems = count_manager_problems(m, s->name) + r->blocked[i].n;
	}
	mirror_managers_add_findings(m->shard, &m->findings_mem, b->mirror_findings, CHECK_MIRRORS);
	findings_add(&m->findings_mem, b->mirror_findings, CHECK_MIRRORS, GRADE_OK,
		     "no partition has stopped or lags by a minute");
	m->last = r->summaries;
}

static void ask_next_shard(struct call *call)
{
	struct mirror_monitor *m = CONTAINER_OF(call, struct mirror_monitor, call);
	struct shard *s = m->shard;

	if (m->is_stopped)
		return;
	if (m->n_asked == s->broker->n_shards) {
		report_round(m);
		timer_after_ms(s->env, &m->timer, INTERVAL_MS);
		return;
	}
	*call = (struct call){ .from = s,
			       .to = s->broker->shards[m->n_asked++],
			       .work = add_shard,
			       .done = ask_next_shard };
	call_send(call);
}

static void begin_round(void *arg)
{
	struct mirror_monitor *m = arg;
	const struct image *im = m->shard->image;
	struct mirror_summaries *all = &m->round.summaries;

	m->round = (struct round){ 0 };
	arena_reset(&m->round_mem);
	all->n = i32_min(meta_rows_n(im->mirrors), MIRRORS_MAX);
	for (int32_t i = 0; i < all->n; i++)
		(void)snprintf(all->v[i].name, sizeof(all->v[i].name), "%s",
			       mirror_at(im, i)->name);
	m->n_asked = 0;
	m->is_running = all->n > 0;
	if (m->is_running)
		ask_next_shard(&m->call);
	else
		m->shard->broker->mirror_findings = NULL;
}

void mirror_monitor_adopt_image(struct shard *s)
{
	struct mirror_monitor *m = s->broker->mirror_monitor;

	if (meta_rows_n(s->image->mirrors) == 0 || (m && m->is_running))
		return;
	if (!m) {
		m = s->broker->mirror_monitor = mem_alloc(sizeof(*m));
		m->shard = s;
		timer_init(&m->timer, begin_round, m);
		arena_init(&m->round_mem, ARENA_MAX);
		arena_init(&m->findings_mem, ARENA_MAX);
	}
	m->is_running = true;
	timer_after_ms(s->env, &m->timer, 0);
}

const struct mirror_summaries *mirror_monitor_get(const struct shard *s)
{
	return s->broker->mirror_findings ? &s->broker->mirror_monitor->last : NULL;
}

void mirror_monitor_stop(struct shard *s)
{
	struct mirror_monitor *m = s->broker->mirror_monitor;

	if (!m)
		return;
	m->is_stopped = true;
	timer_clear(s->env, &m->timer);
}

void mirror_monitor_free(struct shard *s)
{
	struct mirror_monitor *m = s->broker->mirror_monitor;

	if (!m)
		return;
	arena_fini(&m->round_mem);
	arena_fini(&m->findings_mem);
	mem_free(m);
	s->broker->mirror_monitor = NULL;
	s->broker->mirror_findings = NULL;
}
