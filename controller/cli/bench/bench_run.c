/* bench_run.c - the phases of a run, its counters and its metadata connection. */
#include "controller/cli/bench/bench_run.h"

#include "common/wire/kerr.h"
#include "controller/cli/bench/bench_report.h"

#include <stdio.h>
#include <time.h>

#define TICK_MS 100
#define BACKLOG_CHECK_MS 10
#define PROGRESS_TICKS 5
#define DRAIN_MS 10000
#define STALL_US 500000 /* a request this old may be waiting for a leader that was replaced */
#define METADATA_TIMEOUT_US 1000000
#define RESPONSE_MEM_BYTES (256 << 20)
#define FILL_BYTES (48 << 20)
#define BACKLOG_SAMPLES 256 /* per lane; each may stand for many requests */

/* ---- counters -------------------------------------------------------------------------------- */

void bench_run_count_success(struct bench_run *run, int64_t records, int64_t bytes)
{
	struct bench_result *r = run->result;

	r->total_records += records;
	r->total_bytes += bytes;
	if (!r->first_response_us)
		r->first_response_us = env_mono_us(run->env) - run->command_start_us;
	if (!bench_run_is_loading(run))
		return;
	r->requests++;
	r->records += records;
	r->bytes += bytes;
}

void bench_run_count_error(struct bench_run *run, const char *name, int64_t count)
{
	struct bench_result *r = run->result;
	int i = 0;

	r->errors += count;
	while (i < r->n_error_kinds && strcmp(r->error_kinds[i].name, name) != 0)
		i++;
	if (count == 0 || i == BENCH_ERROR_KINDS)
		return;
	r->n_error_kinds = i32_max(r->n_error_kinds, i + 1);
	r->error_kinds[i].name = name;
	r->error_kinds[i].count += count;
}

static int64_t read_cpu_us(void)
{
	struct timespec t;

	ASSERT(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) == 0);
	return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* The second field is the time on a run queue.  0 if the kernel does not keep it. */
static int64_t read_cpu_wait_us(void)
{
	FILE *f = fopen("/proc/self/schedstat", "re");
	char line[128];
	struct str rest = str_of(f ? fgets(line, sizeof(line), f) : NULL), field;
	int64_t ns;

	if (f)
		fclose(f);
	if (!str_cut(&rest, ' ', &field))
		return 0;
	return str_cut(&rest, ' ', &field) && !parse_i64(field, &ns) ? ns / 1000 : 0;
}

static void reset_counters(struct bench_run *run)
{
	struct bench_result *r = run->result;

	r->requests = r->records = r->bytes = r->throttled = 0;
	r->unsent = r->batches = r->fetches = r->consumed = 0;
	if (r->latency.count || r->ack_latency.count) {
		memset(&r->latency, 0, sizeof(r->latency));
		memset(&r->ack_latency, 0, sizeof(r->ack_latency));
	}
	run->start_us = env_mono_us(run->env);
	run->start_cpu_us = read_cpu_us();
	run->start_cpu_wait_us = read_cpu_wait_us();
}

/* Work that is left at the end has waited at least until now.  Leaving it out of the percentiles
 * would hide the longest stalls. */
void bench_run_add_leftover(struct bench_run *run, int64_t due_us, int64_t count)
{
	const struct bench_options *o = run->options;
	int64_t age_us = env_mono_us(run->env) - due_us;

	bench_histogram_add(&run->result->latency, age_us,
			    o->mode == BENCH_APP ? count * o->subscriptions : count);
	if (o->mode == BENCH_LATENCY || o->mode == BENCH_APP)
		bench_histogram_add(&run->result->ack_latency, age_us, count);
}

void bench_run_add_unsent(struct bench_run *run, double due_us, double period_us)
{
	double late_us = (double)run->end_us - due_us;
	int64_t n = period_us > 0 && late_us > 0 ? (int64_t)(late_us / period_us) : 0;
	int64_t step = n / BACKLOG_SAMPLES + 1;

	run->result->unsent += n;
	for (int64_t i = 0; i < n; i += step)
		bench_run_add_leftover(run, (int64_t)(due_us + (double)i * period_us),
				       i64_min(step, n - i));
}

static void add_unfinished(struct bench_run *run, struct bench_group *g)
{
	for (int32_t i = 0; i < g->n_streams; i++) {
		while (g->streams[i].n_pending > 0) {
			struct bench_request request = bench_stream_pop_request(&g->streams[i]);

			g->role->retry(&request);
		}
	}
	for (int32_t i = 0; i < g->n_lanes; i++) {
		const struct bench_lane *lane = &g->lanes[i];

		for (int32_t k = 0; k < lane->n_retries; k++)
			bench_run_add_leftover(run, lane->retries_us[k], 1);
		bench_run_add_leftover(run, (int64_t)lane->due_us, lane->has_failed);
		run->result->unfinished += lane->n_retries + lane->has_failed;
		bench_run_add_unsent(run, lane->due_us, lane->period_us);
	}
}

/* ---- phases ---------------------------------------------------------------------------------- */

static struct bench_group *get_measured_group(struct bench_run *run)
{
	return run->options->mode == BENCH_CONSUME ? &run->consumers : &run->producers;
}

static void enter_phase(struct bench_run *run, enum bench_phase phase, int64_t ms)
{
	run->phase = phase;
	timer_after_ms(run->env, &run->phase_end, ms);
}

static int64_t count_unconsumed(const struct bench_run *run)
{
	return run->options->mode == BENCH_LATENCY
		       ? i64_max(0, run->acked_batches - run->consumed_batches)
		       : 0;
}

static void count_group_unfinished(struct bench_run *run)
{
	add_unfinished(run, get_measured_group(run));
	run->result->unfinished += count_unconsumed(run);
	bench_histogram_add(&run->result->latency, env_mono_us(run->env) - run->end_us,
			    count_unconsumed(run));
}

void bench_run_extend_drain(struct bench_run *run)
{
	enter_phase(run, BENCH_DRAIN,
		    i64_min(DRAIN_MS, run->cli->timeout_ms) + run->options->linger_ms);
}

static void finish(struct bench_run *run)
{
	if (run->phase == BENCH_DRAIN && run->result->end != BENCH_END_ERROR)
		run->workload->count_unfinished(run);
	run->phase = BENCH_DONE;
	timer_clear(run->env, &run->phase_end);
	bench_report_clear_progress();
	run->env->ops->stop(run->env);
}

void bench_run_end_load(struct bench_run *run, enum bench_end end)
{
	struct bench_result *r = run->result;

	r->end = end;
	if (!bench_run_is_loading(run)) {
		finish(run);
		return;
	}
	run->end_us = env_mono_us(run->env);
	r->elapsed_us = run->end_us - run->start_us;
	r->cpu_us = read_cpu_us() - run->start_cpu_us;
	r->cpu_wait_us = read_cpu_wait_us() - run->start_cpu_wait_us;
	bench_run_extend_drain(run);
	if (run->workload->end_load)
		run->workload->end_load(run);
}

/* Returns false if the run has ended already: only the first error is printed. */
static bool abort_run(struct bench_run *run)
{
	if (run->phase == BENCH_DONE)
		return false;
	bench_run_end_load(run, BENCH_END_ERROR);
	finish(run);
	return true;
}

void bench_run_fail(struct bench_run *run, enum cli_exit code, const char *message)
{
	if (abort_run(run))
		run->exit_code = cli_fail(run->cli, code, "%s", message);
}

void bench_run_fail_partition(struct bench_run *run, int32_t partition, int code,
			      struct str message)
{
	if (abort_run(run))
		run->exit_code =
			cli_fail_code(run->cli, code, message.n ? message : str_of(kerr_text(code)),
				      "%s-%d", run->cluster->topic, partition);
}

void bench_run_handle_error(struct bench_run *run, int32_t partition, int code, struct str message,
			    bool has_succeeded_before)
{
	bool is_unknown = code == KERR_NOT_LEADER_OR_FOLLOWER || code == KERR_UNKNOWN_TOPIC_ID ||
			  code == KERR_UNKNOWN_TOPIC_OR_PARTITION;

	/* A leader may hear of a new topic after the broker that described it. */
	if (!is_unknown || !run->options->owns_topic || has_succeeded_before)
		bench_run_count_error(run, kerr_name(code), 1);
	if (!kerr_retriable(code) && code != KERR_OFFSET_OUT_OF_RANGE)
		bench_run_fail_partition(run, partition, code, message);
	run->wants_metadata = true;
}

void bench_run_interrupt(struct bench_run *run)
{
	if (run->phase == BENCH_DRAIN && run->options->p99_under_ms &&
	    run->result->end == BENCH_END_DURATION) /* between two steps */
		run->result->end = BENCH_END_SIGNAL;
	else if (run->phase != BENCH_DONE)
		bench_run_end_load(run, BENCH_END_SIGNAL);
}

static void start_connecting(struct bench_run *run)
{
	const struct bench_options *o = run->options;
	int32_t n_partitions = run->cluster->n_partitions;

	enter_phase(run, BENCH_CONNECT, run->cli->timeout_ms);
	if (o->mode == BENCH_CONSUME)
		bench_group_start(&run->consumers, run, &bench_consumer, o->connections);
	else
		bench_group_start(&run->producers, run, &bench_producer, o->connections);
	if (o->mode == BENCH_LATENCY) /* each partition is read once */
		bench_group_start(&run->consumers, run, &bench_consumer,
				  i32_min(o->connections, n_partitions));
	run->result->connections = get_measured_group(run)->n_streams;
}

/* The connections of a produce run send at the same moments.  A latency run spreads its batches
 * evenly, so that they do not wait for each other. */
static void start_schedule(struct bench_run *run, struct bench_group *g)
{
	const struct bench_options *o = run->options;
	double period_us = o->rate > 0 && g == &run->producers
				   ? 1e6 * run->pool.n_records * g->n_lanes / o->rate
				   : 0;
	int32_t n_together = o->mode == BENCH_PRODUCE ? g->n_wanted_streams : 1;

	for (int32_t i = 0; i < g->n_lanes; i++) {
		g->lanes[i].period_us = period_us;
		g->lanes[i].due_us =
			(double)run->start_us + period_us * (i - i % n_together) / g->n_lanes;
	}
	bench_group_resume(g);
}

static void start_measuring(struct bench_run *run)
{
	reset_counters(run);
	run->result->has_warmed_up = true;
	enter_phase(run, BENCH_MEASURE, run->options->duration_ms);
}

static void start_group_load(struct bench_run *run)
{
	run->result->total_records = run->result->total_bytes = 0;
	start_schedule(run, &run->consumers);
	start_schedule(run, &run->producers);
}

static void start_load(struct bench_run *run)
{
	run->result->has_started = true;
	run->result->has_warmed_up = false;
	if (run->options->warmup_ms > 0 || run->options->backlog_bytes) {
		reset_counters(run);
		enter_phase(run, BENCH_WARMUP, run->options->warmup_ms);
	} else {
		start_measuring(run);
	}
	run->workload->start_load(run);
}

static void end_warmup(struct bench_run *run)
{
	const struct bench_options *o = run->options;

	if (run->result->total_records * o->record_bytes < o->backlog_bytes) {
		timer_after_ms(run->env, &run->phase_end, BACKLOG_CHECK_MS);
		return;
	}
	start_measuring(run);
	if (o->backlog_bytes) /* the consumers start now */
		run->workload->maintain(run);
}

static bool is_filled(const struct bench_run *run)
{
	return run->acked_batches >= run->fill_batches * run->producers.n_lanes;
}

static const struct bench_conn *find_unready_stream(const struct bench_run *run, int32_t *broker)
{
	const struct bench_stream *s = bench_group_find_unready(&run->producers);

	if (!s)
		s = bench_group_find_unready(&run->consumers);
	if (!s)
		return NULL;
	*broker = s->broker;
	return &s->conn;
}

static bool are_groups_drained(struct bench_run *run)
{
	return count_unconsumed(run) == 0 && bench_group_is_idle(get_measured_group(run));
}

void bench_run_advance(struct bench_run *run)
{
	const struct bench_workload *w = run->workload;
	int32_t broker;

	if (run->phase == BENCH_CONNECT && !w->find_unready(run, &broker)) {
		start_load(run);
	} else if (run->phase == BENCH_DRAIN && w->is_drained(run)) {
		if (w->choose_next_step && w->choose_next_step(run))
			start_load(run);
		else
			finish(run);
	}
}

static void on_phase_end(void *arg)
{
	struct bench_run *run = arg;
	const struct bench_result *r = run->result;
	const struct bench_conn *c;
	int32_t broker;
	char text[512];

	if (run->phase == BENCH_WARMUP) {
		end_warmup(run);
	} else if (run->phase == BENCH_MEASURE) {
		bench_run_end_load(run, BENCH_END_DURATION);
		bench_run_advance(run);
	} else if (run->phase == BENCH_DRAIN) {
		finish(run);
	} else if ((c = run->workload->find_unready(run, &broker))) {
		snprintf(text, sizeof(text),
			 "%s within --timeout (%s): can this machine reach broker %d at %s:%d, and "
			 "is the cluster healthy?",
			 run->phase == BENCH_FILL ? "could not fill the topic"
						  : "not all partition leaders were ready",
			 r->n_error_kinds ? r->error_kinds[0].name : "no response", broker,
			 c->to.host, c->to.port);
		bench_run_fail(run, CLI_UNREACHABLE, text);
	} else { /* between two requests, or just complete */
		timer_after_ms(run->env, &run->phase_end, TICK_MS);
	}
}

/* ---- metadata -------------------------------------------------------------------------------- */

static void request_metadata(struct bench_conn *c)
{
	struct bench_run *run = CONTAINER_OF(c, struct bench_run, metadata);
	struct kafka_call call;

	if (!bench_conn_prepare_send(c))
		return;
	arena_reset(&run->mem);
	call = requests_build_metadata(&run->mem, &run->cluster->topic, 1, false, NULL);
	bench_conn_send(c, API_METADATA, call.in);
}

static void on_metadata_lost(struct bench_conn *c, bool was_ready, const char *refusal)
{
	struct bench_run *run = CONTAINER_OF(c, struct bench_run, metadata);

	(void)was_ready;
	(void)refusal;
	bench_conn_close(c);
	run->wants_metadata |= run->metadata_sent_us != 0;
	run->metadata_sent_us = 0;
}

static void on_metadata(struct bench_conn *c, const struct buf *frame)
{
	struct bench_run *run = CONTAINER_OF(c, struct bench_run, metadata);
	struct metadata_response response;
	int32_t n_changes;

	arena_reset(&run->mem);
	if (!bench_conn_decode(c, API_METADATA, frame, &run->mem, &response)) {
		on_metadata_lost(c, true, NULL);
		return;
	}
	run->metadata_sent_us = 0;
	n_changes = bench_cluster_apply_metadata(run->cluster, &response);
	run->result->leader_changes += n_changes;
	if (n_changes)
		run->workload->follow_leaders(run);
}

/* A broker that is cut off responds with old leaders, so the connection moves on every second. */
static void refresh_metadata(struct bench_run *run)
{
	struct bench_conn *c = &run->metadata;
	int64_t now_us = env_mono_us(run->env);

	if (run->metadata_sent_us && now_us - run->metadata_sent_us > run->metadata_timeout_us) {
		run->metadata_timeout_us += METADATA_TIMEOUT_US / 4; /* the network may be slow */
		on_metadata_lost(c, false, NULL);
	}
	if (!run->wants_metadata || run->metadata_sent_us)
		return;
	run->wants_metadata = false;
	run->metadata_sent_us = now_us;
	if (c->is_ready && now_us - c->setup_began_us < METADATA_TIMEOUT_US) {
		request_metadata(c);
		return;
	}
	bench_conn_close(c);
	bench_conn_open(c,
			routes_get_candidate(cluster_get_routes(run->cli), ++run->metadata_turn));
}

/* ---- the run --------------------------------------------------------------------------------- */

static void show_progress(struct bench_run *run)
{
	static const char *const names[] = { "filling the topic", "connecting", "warming up",
					     "measuring", "waiting for responses" };
	int64_t elapsed_us = bench_run_is_loading(run) ? env_mono_us(run->env) - run->start_us : 0;

	bench_report_show_progress(run->result, names[run->phase], elapsed_us);
}

static void on_tick(void *arg)
{
	struct bench_run *run = arg;
	int64_t oldest_us;

	if (run->phase == BENCH_DONE)
		return;
	oldest_us = run->workload->maintain(run);
	if (run->phase == BENCH_DONE)
		return;
	run->wants_metadata |= oldest_us > STALL_US;
	refresh_metadata(run);
	if (++run->n_ticks % PROGRESS_TICKS == 0)
		show_progress(run);
	if (run->phase == BENCH_FILL && is_filled(run)) { /* here no stream is in use */
		bench_group_stop(&run->producers);
		start_connecting(run);
	}
	timer_after_ms(run->env, &run->tick, TICK_MS);
	bench_run_advance(run);
}

static void start_filling(struct bench_run *run)
{
	const struct bench_options *o = run->options;
	int64_t bytes = o->max_bytes ? i64_min(o->max_bytes, FILL_BYTES) : FILL_BYTES;
	int32_t n_partitions = run->cluster->n_partitions;

	run->fill_batches = i64_max(1, bytes / n_partitions / run->pool.batch_bytes);
	enter_phase(run, BENCH_FILL, run->cli->timeout_ms);
	bench_group_start(&run->producers, run, &bench_producer,
			  i32_min(o->connections, n_partitions));
}

static void start_groups(struct bench_run *run)
{
	const struct bench_options *o = run->options;
	bool reads = o->mode == BENCH_CONSUME;

	bench_pool_init(&run->pool, run->env->bufs, &run->env->prng, o->record_bytes,
			reads ? i32_min(o->batch_bytes, BENCH_BATCH_BYTES) : o->batch_bytes);
	run->result->batch_records = run->pool.n_records;
	if (reads && o->owns_topic)
		start_filling(run);
	else
		start_connecting(run);
}

static int64_t check_group_timeouts(struct bench_run *run)
{
	int64_t oldest_us = bench_group_check_timeouts(&run->producers);

	return i64_max(oldest_us, bench_group_check_timeouts(&run->consumers));
}

static void follow_group_leaders(struct bench_run *run)
{
	bench_group_follow_leaders(&run->producers);
	bench_group_follow_leaders(&run->consumers);
}

static void stop_groups(struct bench_run *run)
{
	bench_group_stop(&run->producers);
	bench_group_stop(&run->consumers);
	bench_pool_fini(&run->pool);
}

static const struct bench_workload group_workload = {
	.start = start_groups,
	.find_unready = find_unready_stream,
	.start_load = start_group_load,
	.maintain = check_group_timeouts,
	.follow_leaders = follow_group_leaders,
	.is_drained = are_groups_drained,
	.count_unfinished = count_group_unfinished,
	.stop = stop_groups,
};

void bench_run_start(struct bench_run *run)
{
	static const struct bench_conn_events events = { request_metadata, on_metadata,
							 on_metadata_lost, NULL };

	run->metadata = (struct bench_conn){ run->cli, run->env, .on = &events };
	run->metadata_timeout_us = METADATA_TIMEOUT_US;
	arena_init(&run->mem, RESPONSE_MEM_BYTES);
	bench_stamp_reader_init(&run->stamps, prng_u64(&run->env->prng));
	timer_init(&run->phase_end, on_phase_end, run);
	timer_init(&run->tick, on_tick, run);
	timer_after_ms(run->env, &run->tick, TICK_MS);
	enter_phase(run, BENCH_CONNECT, run->cli->timeout_ms);
	run->workload = run->options->mode == BENCH_APP ? &bench_app_workload : &group_workload;
	run->workload->start(run);
}

void bench_run_fini(struct bench_run *run)
{
	timer_clear(run->env, &run->tick);
	bench_conn_close(&run->metadata);
	run->workload->stop(run);
	bench_stamp_reader_fini(&run->stamps);
	arena_fini(&run->mem);
}
