/* bench_report.c - see bench_report.h. */
#include "controller/cli/bench/bench_report.h"

#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/terminal.h"

#include <unistd.h>

#define BUSY_SHARE 0.9 /* of the time running or waiting for a core: the client is the limit */
#define REACHED_SHARE 0.99
#define IN_FLIGHT_US 50000   /* records that were due this close to the end need no response yet */
#define MEANINGFUL_US 990000 /* --duration 1s is enough */
#define MEANINGFUL_REQUESTS 100

static const char *const mode_names[] = { "produce", "consume", "latency", "app" };
static const struct {
	const char *key, *title;
	double share;
} quantiles[] = { { "p50", "p50", 0.5 },
		  { "p90", "p90", 0.9 },
		  { "p99", "p99", 0.99 },
		  { "p999", "p99.9", 0.999 },
		  { "max", "max", 1 } };

static double per_second(int64_t count, int64_t us)
{
	return (double)count * 1e6 / (double)i64_max(us, 1);
}

static double get_share(const struct bench_result *r, int64_t us)
{
	return (double)us / (double)i64_max(r->elapsed_us, 1);
}

static bool is_client_limited(const struct bench_result *r)
{
	return get_share(r, r->cpu_us + r->cpu_wait_us) >= BUSY_SHARE;
}

static bool is_too_short(const struct bench_result *r)
{
	return r->elapsed_us < MEANINGFUL_US || r->requests < MEANINGFUL_REQUESTS;
}

static double get_ratio(int64_t count, int64_t per)
{
	return (double)count / (double)i64_max(per, 1);
}

bool bench_report_is_rate_kept(const struct bench_options *o, const struct bench_result *r)
{
	double seconds = (double)(r->elapsed_us - o->linger_ms * 1000 - IN_FLIGHT_US) / 1e6;

	return !r->unsent && r->records >= (int64_t)(REACHED_SHARE * o->rate * seconds);
}

const char *bench_report_format_count(struct cli *cli, int64_t n, const char *noun)
{
	return arena_printf(&cli->mem, "%lld %s%s", (long long)n, noun, n == 1 ? "" : "s").at;
}

void bench_report_show_progress(const struct bench_result *r, const char *phase, int64_t elapsed_us)
{
	const struct bench_histogram *h = r->latency.count ? &r->latency : &r->ack_latency;
	const char *plural = r->errors == 1 ? "" : "s";

	if (!isatty(STDERR_FILENO))
		return;
	if (elapsed_us == 0)
		terminal_show_status("%s, %lld error%s", phase, (long long)r->errors, plural);
	else
		terminal_show_status(
			"%s %.0fs: %.0f records/s, %.1f MB/s, p99 %.1f ms, %lld error%s", phase,
			(double)elapsed_us / 1e6, per_second(r->records, elapsed_us),
			per_second(r->bytes, elapsed_us) / 1e6,
			(double)bench_histogram_get_quantile(h, 0.99) / 1e3, (long long)r->errors,
			plural);
}

void bench_report_clear_progress(void)
{
	if (isatty(STDERR_FILENO))
		terminal_clear_status();
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void put_optional(struct json *j, const char *key, bool is_known, double value)
{
	if (is_known)
		json_f64(j, key, value);
	else
		json_str(j, key, (struct str){ 0 });
}

static void put_latency(struct json *j, const char *key, const struct bench_histogram *h)
{
	if (h->count == 0) {
		put_optional(j, key, false, 0);
		return;
	}
	json_object(j, key);
	for (size_t i = 0; i < ARRAY_LEN(quantiles); i++)
		json_i64(j, quantiles[i].key, bench_histogram_get_quantile(h, quantiles[i].share));
	json_close(j);
}

static void put_delivery(struct json *j, const struct bench_options *o,
			 const struct bench_delivery *d)
{
	json_object(j, "delivery");
	if (o->subscriptions)
		json_bool(j, "ok", bench_delivery_is_ok(d));
	else
		put_optional(j, "ok", false, 0);
	json_i64(j, "acknowledged", d->acknowledged);
	json_i64(j, "consumed", d->consumed);
	json_i64(j, "missing", d->missing);
	json_i64(j, "duplicated", d->duplicated);
	json_i64(j, "unread", d->unread);
	json_close(j);
}

/* Less than --backlog if the run was interrupted. */
static int64_t get_backlog_bytes(const struct bench_options *o, const struct bench_result *r)
{
	return i64_min(o->backlog_bytes, r->total_records * o->record_bytes);
}

static void put_backlog(struct json *j, const struct bench_options *o, const struct bench_result *r)
{
	if (!o->backlog_bytes) {
		put_optional(j, "backlog", false, 0);
		return;
	}
	json_object(j, "backlog");
	json_i64(j, "bytes", get_backlog_bytes(o, r));
	json_bool(j, "drained", r->drain_us > 0);
	put_optional(j, "drain_seconds", r->drain_us > 0, (double)r->drain_us / 1e6);
	put_optional(j, "drain_bytes_per_s", r->drain_us > 0,
		     per_second(r->drain_bytes, r->drain_us));
	json_close(j);
}

static void put_search(struct json *j, const struct bench_options *o, const struct bench_search *s)
{
	if (!o->p99_under_ms) {
		put_optional(j, "search", false, 0);
		return;
	}
	json_object(j, "search");
	json_i64(j, "p99_under_us", o->p99_under_ms * 1000);
	put_optional(j, "records_per_s", s->highest_passed > 0, (double)s->highest_passed);
	json_bool(j, "complete", s->is_complete);
	json_array(j, "steps");
	for (const struct bench_step *step = s->steps; step < s->steps + s->n_steps; step++) {
		json_object(j, NULL);
		json_i64(j, "target_records_per_s", step->rate);
		json_f64(j, "records_per_s", step->achieved_rate);
		json_i64(j, "p50_us", step->p50_us);
		json_i64(j, "p99_us", step->p99_us);
		json_bool(j, "passed", step->has_passed);
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void put_app(struct json *j, const struct bench_options *o, const struct bench_result *r)
{
	json_i64(j, "producers", o->producers);
	json_i64(j, "consumers", o->consumers);
	json_i64(j, "subscriptions", o->subscriptions);
	json_i64(j, "linger_ms", o->linger_ms);
	json_str(j, "compression", str_of(codec_name((int)o->codec)));
	json_bool(j, "rate_kept", bench_report_is_rate_kept(o, r));
	json_i64(j, "batches", r->batches);
	json_f64(j, "records_per_batch", get_ratio(r->records, r->batches));
	json_f64(j, "records_per_request", get_ratio(r->records, r->requests));
	json_i64(j, "fetches", r->fetches);
	json_f64(j, "consumed_records_per_s", per_second(r->consumed, r->elapsed_us));
	put_delivery(j, o, &r->delivery);
	put_backlog(j, o, r);
	put_search(j, o, &r->search);
}

static void print_json(const struct bench_cluster *c, const struct bench_options *o,
		       const struct bench_result *r)
{
	static const char *const ends[] = { "duration", "signal", "max-bytes", "error" };
	bool reads = o->mode == BENCH_CONSUME;
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", str_of(o->mode == BENCH_APP ? "AppBenchmark" : "Benchmark"));
	json_i64(&j, "version", 1);
	json_str(&j, "mode", str_of(mode_names[o->mode]));
	json_str(&j, "topic", str_of(c->topic));
	json_i64(&j, "partitions", c->n_partitions);
	json_i64(&j, "replication_factor", c->replication_factor);
	json_i64(&j, "connections", r->connections);
	json_i64(&j, "in_flight", reads ? 1 : o->in_flight);
	put_optional(&j, "acks", !reads, o->acks);
	put_optional(&j, "record_bytes", !reads || o->owns_topic, o->record_bytes);
	json_i64(&j, "batch_bytes", o->batch_bytes);
	put_optional(&j, "target_records_per_s", o->rate > 0, o->rate);
	json_str(&j, "ended_by", str_of(ends[r->end]));
	json_bool(&j, "warmed_up", r->has_warmed_up);
	json_bool(&j, "too_short", is_too_short(r));
	json_f64(&j, "seconds", (double)r->elapsed_us / 1e6);
	json_i64(&j, "requests", r->requests);
	json_i64(&j, "records", r->records);
	json_i64(&j, "bytes", r->bytes);
	json_f64(&j, "records_per_s", per_second(r->records, r->elapsed_us));
	json_f64(&j, "bytes_per_s", per_second(r->bytes, r->elapsed_us));
	json_str(&j, "latency_from", o->rate > 0 ? STR("schedule") : STR("send"));
	put_latency(&j, "latency_us", &r->latency);
	put_latency(&j, "ack_latency_us", &r->ack_latency);
	json_i64(&j, "unsent", r->unsent);
	json_i64(&j, "unfinished", r->unfinished);
	json_i64(&j, "throttled", r->throttled);
	json_i64(&j, "errors", r->errors);
	json_object(&j, "errors_by_name");
	for (int i = 0; i < r->n_error_kinds; i++)
		json_i64(&j, r->error_kinds[i].name, r->error_kinds[i].count);
	json_close(&j);
	json_i64(&j, "leader_changes", r->leader_changes);
	json_i64(&j, "total_records", r->total_records);
	json_i64(&j, "total_bytes", r->total_bytes);
	json_i64(&j, "first_response_us", r->first_response_us);
	json_f64(&j, "client_cpu_s", (double)r->cpu_us / 1e6);
	json_f64(&j, "client_cpu_share", get_share(r, r->cpu_us));
	json_f64(&j, "client_cpu_wait_share", get_share(r, r->cpu_wait_us));
	json_bool(&j, "client_limited", is_client_limited(r));
	if (o->mode == BENCH_APP)
		put_app(&j, o, r);
	json_close(&j);
	json_end(&j);
}

/* ---- for people ------------------------------------------------------------------------------ */

static void print_latency(const char *title, const struct bench_histogram *h)
{
	if (h->count == 0)
		return;
	printf("%-13s", title);
	for (size_t i = 0; i < ARRAY_LEN(quantiles); i++)
		printf("%s%s %.2f ms", i ? ", " : "", quantiles[i].title,
		       (double)bench_histogram_get_quantile(h, quantiles[i].share) / 1e3);
	putchar('\n');
}

void bench_report_print_step(struct cli *cli, const struct bench_step *step)
{
	if (!out_is_for_people(cli))
		return;
	bench_report_clear_progress();
	printf("%-13s%lld records/s %s: achieved %.0f, p50 %.2f ms, p99 %.2f ms\n", "Step",
	       (long long)step->rate, step->has_passed ? "passed" : "failed", step->achieved_rate,
	       (double)step->p50_us / 1e3, (double)step->p99_us / 1e3);
	fflush(stdout);
}

static void print_app_load(struct cli *cli, const struct bench_options *o)
{
	printf(": values of %d B, linger %lld ms, compression %s, acks=%s\n", o->record_bytes,
	       (long long)o->linger_ms, codec_name((int)o->codec), o->acks < 0 ? "all" : "1");
	printf("%-13s%s", "Clients",
	       bench_report_format_count(cli, o->producers,
					 o->acks < 0 ? "idempotent producer" : "producer"));
	if (o->subscriptions)
		printf(", %s of %s",
		       bench_report_format_count(cli, o->subscriptions, "subscription"),
		       bench_report_format_count(cli, o->consumers, "consumer"));
	putchar('\n');
}

static void print_app_result(struct cli *cli, const struct bench_options *o,
			     const struct bench_result *r)
{
	const struct bench_delivery *d = &r->delivery;

	printf("%-13s%.1f records per batch, %.1f per request\n", "Batching",
	       get_ratio(r->records, r->batches), get_ratio(r->records, r->requests));
	printf("%-13s%s acknowledged", "Delivery",
	       bench_report_format_count(cli, d->acknowledged, "record"));
	if (!bench_delivery_is_ok(d))
		printf("; FAILED: %lld missing, %lld duplicated, %lld unread\n",
		       (long long)d->missing, (long long)d->duplicated, (long long)d->unread);
	else
		puts(o->subscriptions ? " and read once by each subscription"
				      : "; not checked without consumers");
	if (r->drain_us)
		printf("%-13s%s: the consumers caught up in %.2f s, at %.1f MB/s\n", "Backlog",
		       text_of_bytes(cli, o->backlog_bytes), (double)r->drain_us / 1e6,
		       per_second(r->drain_bytes, r->drain_us) / 1e6);
	else if (o->backlog_bytes)
		printf("%-13s%s: the consumers had not caught up when the load ended\n", "Backlog",
		       text_of_bytes(cli, get_backlog_bytes(o, r)));
	if (r->search.highest_passed)
		printf("%-13s%s%lld records/s with p99 under %lld ms\n", "Highest rate",
		       r->search.is_complete ? "" : "at least ",
		       (long long)r->search.highest_passed, (long long)o->p99_under_ms);
}

static void print_load(const struct bench_cluster *c, const struct bench_options *o,
		       const struct bench_result *r)
{
	printf("%-13s%s: partitions %d, replication factor %d\n", "Topic",
	       text_of_user(c->cli, c->topic), c->n_partitions, c->replication_factor);
	if (o->rate > 0)
		printf("%-13s%s at %.0f records/s", "Load", mode_names[o->mode], o->rate);
	else
		printf("%-13s%s flat out", "Load", mode_names[o->mode]);
	if (o->mode == BENCH_APP) {
		print_app_load(c->cli, o);
		return;
	}
	printf(": connections %d, ", r->connections);
	if (o->mode == BENCH_CONSUME)
		printf("fetches of up to %d B\n", o->batch_bytes);
	else
		printf("in flight %d each, batches of %d x %d B, acks=%s\n", o->in_flight,
		       r->batch_records, o->record_bytes,
		       o->acks < 0 ? "all"
		       : o->acks   ? "1"
				   : "0");
}

static void print_notes(const struct bench_cluster *c, const struct bench_options *o,
			const struct bench_result *r)
{
	if (o->mode == BENCH_APP)
		puts("\nLatency counts from the time at which a record was due, linger included.");
	else
		puts(o->rate > 0 ? "\nLatency counts from the time at which a request was due, so "
				   "stalls "
				   "count in full."
				 : "\nFlat out, latency counts from the send: it mostly shows the "
				   "queue of "
				   "requests in\n"
				   "flight, and a stall delays only those. Use --rate for the "
				   "latency at a "
				   "given load.");
	if (o->acks == 0)
		puts("With acks=0 a batch counts as written when it is sent; it may still be "
		     "lost.");
	if (r->end == BENCH_END_MAX_BYTES)
		printf("The run ended early, after writing %s; --max-bytes raises this limit.\n",
		       text_of_bytes(c->cli, r->total_bytes));
	if (r->end == BENCH_END_SIGNAL)
		puts("The run was interrupted.");
	if (is_too_short(r))
		printf("The percentiles mean little: a run needs a second and %d responses.\n",
		       MEANINGFUL_REQUESTS);
	if (!r->has_warmed_up)
		puts("These figures are from the warm-up.");
	if (o->mode == BENCH_APP && !bench_report_is_rate_kept(o, r))
		printf("The rate was not kept: %.0f of %.0f records/s, with %s never sent.\n",
		       per_second(r->records, r->elapsed_us), o->rate,
		       bench_report_format_count(c->cli, r->unsent, "record"));
	if (o->mode != BENCH_APP &&
	    (double)r->requests < REACHED_SHARE * (double)(r->requests + r->unsent))
		printf("The rate was not reached: %lld requests were due and never sent. They "
		       "count\n"
		       "with the time that they had waited at the end.\n",
		       (long long)r->unsent);
	if (r->throttled)
		printf("A quota throttled %s.\n",
		       bench_report_format_count(c->cli, r->throttled, "response"));
	if (is_client_limited(r) && !is_too_short(r))
		puts("The client was the limit: it was hardly ever idle, so the cluster may be "
		     "faster.\n"
		     "Run it on a machine with a free core, or run several at once.");
}

void bench_report_print(const struct bench_cluster *c, const struct bench_options *o,
			const struct bench_result *r)
{
	if (!out_is_for_people(c->cli)) {
		print_json(c, o, r);
		return;
	}
	print_load(c, o, r);
	printf("%-13s", "Throughput");
	if (r->records == 0 && r->errors > 0)
		printf("unknown: no request succeeded");
	else if (is_too_short(r))
		printf("unknown: the run was too short");
	else
		printf("%.0f records/s, %.1f MB/s", per_second(r->records, r->elapsed_us),
		       per_second(r->bytes, r->elapsed_us) / 1e6);
	printf(" (%s in %.2f s)\n", bench_report_format_count(c->cli, r->records, "record"),
	       (double)r->elapsed_us / 1e6);
	print_latency(o->mode == BENCH_LATENCY || o->mode == BENCH_APP ? "End to end" : "Latency",
		      &r->latency);
	print_latency("Acknowledged", &r->ack_latency);
	if (o->mode == BENCH_APP)
		print_app_result(c->cli, o, r);
	printf("%-13s%lld", "Errors", (long long)r->errors);
	for (int i = 0; i < r->n_error_kinds; i++)
		printf("%s%s %lld", i ? ", " : ": ", r->error_kinds[i].name,
		       (long long)r->error_kinds[i].count);
	if (r->leader_changes)
		printf("; leader changes: %lld", (long long)r->leader_changes);
	printf("\n%-13s%.0f%% of one core; it waited for a core %.0f%% of the time\n", "Client CPU",
	       100 * get_share(r, r->cpu_us), 100 * get_share(r, r->cpu_wait_us));
	print_notes(c, o, r);
}
