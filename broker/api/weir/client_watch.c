/* client_watch.c - see client_watch.h.
 *
 *   start_check -> each coordinator of transactions -> check_groups (lag.h) -> finish_check */
#include "broker/api/weir/client_watch.h"

#include "broker/api/group/group_request.h"
#include "broker/api/weir/lag.h"
#include "broker/client/client.h"
#include "broker/coord/group/lag.h"
#include "broker/coord/txn/txns.h"
#include "broker/shard/base/client_report.h"
#include "broker/shard/base/ctl.h"
#include "kafka/weir_control.h"

#define INTERVAL_MS 5000
#define INTERVAL_MIN_MS 500
#define INTERVAL_MAX_MS 60000
#define IDLE_FACTOR 10 /* the pause is at least so many times as long as the check took */
#define REPORT_BYTES_MAX ((size_t)1 << 20)

struct client_watch {
	struct shard *shard;
	struct client_report report;
	struct arena mem; /* of the report */
	struct timer timer;
	struct txn_survey txns; /* of the check in progress */
	int64_t started_ms;
	bool is_stopped;
};

static void schedule_check(struct client_watch *w, int64_t took_ms)
{
	int64_t half_stuck_ms = w->shard->broker->conf->group_stuck_ms / 2;
	int64_t ms = i64_max(i64_min(INTERVAL_MS, half_stuck_ms), INTERVAL_MIN_MS);

	timer_after_ms(w->shard->env, &w->timer,
		       i64_min(i64_max(ms, IDLE_FACTOR * took_ms), INTERVAL_MAX_MS));
}

static void finish_check(struct req *q)
{
	const struct weir_control_response *out = q->out;
	struct client_watch *w = q->in;
	const Weir__Response *m;

	if (w->is_stopped)
		return;
	m = ctl_unpack(&weir__response__descriptor, &q->arena, (const uint8_t *)out->payload.at,
		       out->payload.n);
	for (size_t i = 0; m && i < m->group_lags->n_groups; i++)
		findings_check_group(&q->arena, w->txns.findings, m->group_lags->groups[i]);
	arena_reset(&w->mem);
	w->report.findings = findings_new(&w->mem);
	findings_merge(&w->mem, w->report.findings, w->txns.findings);
	atomic_store(&w->report.open_txns, w->txns.n_open);
	atomic_store(&w->report.oldest_txn_ms, w->txns.oldest_ms);
	schedule_check(w, env_mono_ms(w->shard->env) - w->started_ms);
}

static void check_groups(struct group_request *g)
{
	Weir__DescribeLag *troubled = ARENA_NEW(g->q, Weir__DescribeLag, 1);

	weir__describe_lag__init(troubled);
	troubled->has_only_troubled = troubled->only_troubled = true;
	if (lag_describe(g->q, troubled) == API_DONE)
		req_done(g->q);
}

static void prepare_txn_survey(struct group_request *g)
{
	g->ask.work = coord_survey_txns;
	g->partition = g->i;
	if (g->q->shard->clients->is_stopping)
		g->n = g->i + 1;
}

/* Another broker coordinates that partition, and reports it. */
static void ignore_refusal(struct group_request *g, enum kerr e)
{
	(void)g;
	(void)e;
}

static void start_check(void *arg)
{
	struct client_watch *w = arg;
	const struct image *im = w->shard->image;
	const struct image_topic *txns = im ? image_topic_named(im, TXN_TOPIC) : NULL;
	struct group_request *g;
	struct req *q;

	if (!txns && !(im && image_topic_named(im, COORD_TOPIC))) {
		w->report.findings = NULL;
		schedule_check(w, 0);
		return;
	}
	q = req_own(w->shard, finish_check);
	q->in = w;
	q->out = ARENA_NEW(q, struct weir_control_response, 1);
	w->started_ms = env_mono_ms(w->shard->env);
	w->txns = (struct txn_survey){ .findings = findings_new(&q->arena) };
	g = group_request_new(q, txns ? txns->n_partitions : 0, prepare_txn_survey, ignore_refusal);
	g->home = TXN_TOPIC;
	g->ask.out = &w->txns;
	g->then = check_groups;
	(void)group_request_send(g, NULL);
}

struct client_watch *client_watch_start(struct broker *b)
{
	struct client_watch *w = mem_alloc(sizeof(*w));

	w->shard = b->shards[0];
	arena_init(&w->mem, REPORT_BYTES_MAX);
	timer_init(&w->timer, start_check, w);
	b->client_report = &w->report;
	schedule_check(w, 0);
	return w;
}

void client_watch_stop(struct client_watch *w)
{
	if (!w)
		return;
	w->is_stopped = true;
	timer_clear(w->shard->env, &w->timer);
}

void client_watch_free(struct client_watch *w)
{
	if (!w)
		return;
	arena_fini(&w->mem);
	mem_free(w);
}
