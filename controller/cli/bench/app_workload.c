/* app_workload.c - `weir bench app` in the phases of a run.
 *
 * A backlog is written in the warm-up.  A search repeats warm-up, measurement and drain on the same
 * connections, so each step begins with nothing in flight and nothing unread. */
#include "controller/cli/bench/app_consume.h"
#include "controller/cli/bench/app_produce.h"
#include "controller/cli/bench/bench_report.h"

struct bench_app {
	struct app_producers producers;
	struct app_consumers consumers;
	int64_t progress, progress_us; /* records acknowledged or read, and when that last grew */
	struct bench_result best;      /* after the fastest step that passed */
};

static void watch_progress(struct bench_run *run)
{
	struct bench_app *app = run->app;
	int64_t progress = run->result->delivery.acknowledged + run->result->delivery.consumed;
	int64_t now_us = env_mono_us(run->env);

	if (progress > app->progress && run->phase == BENCH_DRAIN)
		bench_run_extend_drain(run);
	if (progress > app->progress || app->producers.n_buffered == 0)
		app->progress_us = now_us;
	app->progress = progress;
	if (run->phase == BENCH_WARMUP && run->options->backlog_bytes &&
	    now_us - app->progress_us > (run->cli->timeout_ms + run->options->linger_ms) * 1000)
		bench_run_fail(run, CLI_UNREACHABLE,
			       "could not write the backlog: no record was acknowledged within "
			       "--timeout");
}

static int64_t maintain_clients(struct bench_run *run)
{
	int64_t oldest_us;

	watch_progress(run);
	app_producers_retry_failed(&run->app->producers);
	oldest_us = app_clients_maintain(&run->app->producers.clients);
	return i64_max(oldest_us, app_clients_maintain(&run->app->consumers.clients));
}

static void follow_leaders(struct bench_run *run)
{
	app_producers_follow_leaders(&run->app->producers);
	app_consumers_follow_leaders(&run->app->consumers);
	maintain_clients(run);
}

static void start_clients(struct bench_run *run)
{
	run->app = mem_alloc(sizeof(*run->app));
	app_producers_init(&run->app->producers, run);
	app_consumers_init(&run->app->consumers, run);
	follow_leaders(run);
}

static const struct bench_conn *find_unready(const struct bench_run *run, int32_t *broker)
{
	const struct app_link *link = app_clients_find_busy(&run->app->producers.clients);

	if (!link)
		link = app_consumers_find_unready(&run->app->consumers);
	if (!link)
		return NULL;
	*broker = link->broker;
	return &link->conn;
}

static void start_load(struct bench_run *run)
{
	app_producers_start_schedule(&run->app->producers);
	app_clients_maintain(&run->app->consumers.clients);
}

static void end_load(struct bench_run *run)
{
	app_producers_end_schedule(&run->app->producers);
}

static bool is_drained(struct bench_run *run)
{
	return run->app->producers.n_buffered == 0 &&
	       app_consumers_count_lag(&run->app->consumers) <= 0;
}

static bool choose_next_step(struct bench_run *run)
{
	struct bench_options *o = run->options;
	struct bench_result *r = run->result;
	const struct bench_histogram *h = o->subscriptions ? &r->latency : &r->ack_latency;
	struct bench_step step = {
		.rate = (int64_t)o->rate,
		.achieved_rate = (double)r->records * 1e6 / (double)i64_max(1, r->elapsed_us),
		.p50_us = bench_histogram_get_quantile(h, 0.5),
		.p99_us = bench_histogram_get_quantile(h, 0.99),
	};
	int64_t rate;

	if (!o->p99_under_ms || r->end != BENCH_END_DURATION || !bench_delivery_is_ok(&r->delivery))
		return false;
	step.has_passed = h->count > 0 && step.p99_us < o->p99_under_ms * 1000 &&
			  bench_report_is_rate_kept(o, r);
	if (step.has_passed)
		run->app->best = *r;
	bench_report_print_step(run->cli, &step);
	rate = bench_search_add_step(&r->search, step);
	if (rate)
		o->rate = (double)rate;
	return rate > 0;
}

static void count_unfinished(struct bench_run *run)
{
	struct app_producers *p = &run->app->producers;
	struct bench_result *r = run->result;

	app_producers_count_unfinished(p);
	for (int32_t i = 0; i < p->n_queues * run->options->subscriptions; i++)
		bench_delivery_add_unread(&r->delivery, run->app->consumers.expected[i],
					  p->queues[i % p->n_queues].acked_end);
	bench_histogram_add(&r->latency, env_mono_us(run->env) - run->end_us, r->delivery.unread);
}

static void stop_clients(struct bench_run *run)
{
	struct bench_result *r = run->result;

	if (r->end == BENCH_END_ERROR) /* the delivery check must not pass by default */
		count_unfinished(run);
	if (r->search.highest_passed) {
		memcpy(r, &run->app->best, BENCH_MEASUREMENT_BYTES);
		r->has_warmed_up = true;
		run->options->rate = (double)r->search.highest_passed;
	}
	app_producers_fini(&run->app->producers);
	app_consumers_fini(&run->app->consumers);
	mem_free(run->app);
}

const struct bench_workload bench_app_workload = {
	.start = start_clients,
	.find_unready = find_unready,
	.start_load = start_load,
	.maintain = maintain_clients,
	.follow_leaders = follow_leaders,
	.end_load = end_load,
	.is_drained = is_drained,
	.choose_next_step = choose_next_step,
	.count_unfinished = count_unfinished,
	.stop = stop_clients,
};
