/* cmd_bench.c - weir bench produce, consume, latency and app. */
#include "controller/cli/commands.h"

#include "common/net/loop.h"
#include "controller/cli/base/config_units.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/bench/bench_report.h"
#include "controller/cli/bench/bench_run.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/connection_pool.h"

#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define SIZE_MAX_BYTES (64 << 20) /* of a record, a batch or a fetch */
#define FETCH_BYTES (1 << 20)
#define LINGER_S 0.005 /* the Java producer's default */
#define LATENCY_RATE 1000
#define LATENCY_COPIES_BYTES_MAX (INT64_C(1) << 30)
#define APP_RATE 10000
#define APP_CLIENTS 4
#define APP_PAIRS_MAX 4000000 /* of a producer and a partition, in all subscriptions */
#define BACKLOG_BYTES_MAX INT64_C(1000000000000000)
#define RUN_MS_MAX (INT64_C(7) * 86400000)
#define TOPIC_NAME_MAX 249
#define FREE_SPACE_PARTS 4 /* a run may fill one of them */
#define MAX_BYTES_UNKNOWN_DISKS INT64_C(2000000000)

/* ---- flags ----------------------------------------------------------------------------------- */

/* These leave *out as it is if the flag is absent.  False: an error was printed. */
static bool read_number(struct cli *cli, const char *name, int32_t min, int32_t max, int32_t *out)
{
	const char *text = cli_flag(cli, name);

	if (!text || (!parse_i32(str_of(text), out) && *out >= min && *out <= max))
		return true;
	cli_fail(cli, CLI_USAGE, "--%s %s: expected a whole number from %d to %d", name, text, min,
		 max);
	return false;
}

static bool read_count(struct cli *cli, const char *name, int32_t max, int32_t *out)
{
	return read_number(cli, name, 1, max, out);
}

static bool parse_size(const char *text, int64_t *out)
{
	return !parse_i64(str_of(text), out) || config_unit_parse(CONFIG_SIZE, text, out);
}

static bool read_size(struct cli *cli, const char *name, int32_t min, int32_t *out)
{
	const char *text = cli_flag(cli, name);
	int64_t bytes = *out;

	if (text && (!parse_size(text, &bytes) || bytes < min || bytes > SIZE_MAX_BYTES)) {
		cli_fail(cli, CLI_USAGE, "--%s %s: expected a size from %d to 64MiB, such as 16KiB",
			 name, text, min);
		return false;
	}
	*out = (int32_t)bytes;
	return true;
}

static bool read_time(struct cli *cli, const char *name, int64_t min_ms, int64_t *ms)
{
	if (!cli_age(cli, name, *ms, ms))
		return false;
	if (*ms >= min_ms && *ms <= RUN_MS_MAX)
		return true;
	cli_fail(cli, CLI_USAGE, "--%s %s: expected a time from %lldms to 7d", name,
		 cli_flag(cli, name), (long long)min_ms);
	return false;
}

/* Kafka's users would mean milliseconds by a bare number, which other flags read as seconds. */
static bool read_short_time(struct cli *cli, const char *name, int64_t min_ms, int64_t *ms)
{
	const char *text = cli_flag(cli, name);
	double n;

	if (!text)
		return true;
	if (parse_f64(str_of(text), &n) || n <= 0)
		return read_time(cli, name, min_ms, ms);
	cli_fail(cli, CLI_USAGE, "--%s %s: add a unit, such as ms", name, text);
	return false;
}

static bool read_rate(struct cli *cli, struct bench_options *o)
{
	const char *text = cli_flag(cli, "rate");
	bool knows_size = o->mode != BENCH_CONSUME || o->owns_topic || cli_flag(cli, "record-size");
	int64_t n;

	if (!text)
		return true;
	if (strcmp(text, "max") == 0 && o->mode != BENCH_APP) {
		o->rate = 0;
		return true;
	}
	if (!parse_i64(str_of(text), &n))
		o->rate = (double)n;
	else
		o->rate = knows_size && strpbrk(text, "Bb") && cli_rate(text, &n)
				  ? (double)n / o->record_bytes
				  : 0;
	if (o->rate > 0 && o->rate <= BENCH_RATE_MAX)
		return true;
	cli_fail(cli, CLI_USAGE,
		 "--rate %s: expected records per second such as 10000, %sor bytes such as "
		 "50MB/s%s",
		 text, o->mode == BENCH_APP ? "" : "max, ",
		 knows_size ? "" : " with --record-size");
	return false;
}

static bool read_acks(struct cli *cli, bool allows_none, int16_t *acks)
{
	const char *text = cli_flag(cli, "acks");

	if (!text || str_same(str_of(text), STR("all")) || strcmp(text, "-1") == 0)
		return true;
	*acks = strcmp(text, "1") == 0;
	if (*acks || (allows_none && strcmp(text, "0") == 0))
		return true;
	cli_fail(cli, CLI_USAGE, "--acks %s: expected %s", text,
		 allows_none ? "all, 1 or 0" : "all or 1");
	return false;
}

static bool read_codec(struct cli *cli, enum codec *out)
{
	const char *text = cli_flag(cli, "compression");

	if (!text)
		return true;
	for (int codec = 0; codec < CODECS; codec++) {
		*out = (enum codec)codec;
		if (strcmp(text, codec_name(codec)) == 0)
			return true;
	}
	cli_fail(cli, CLI_USAGE, "--compression %s: expected none, gzip, snappy, lz4 or zstd",
		 text);
	return false;
}

/* Checks what may depend on the cluster: once before the topic is created, and once after. */
static int check_app_limits(struct cli *cli, const struct bench_options *o, int32_t n_partitions)
{
	if ((int64_t)o->producers * n_partitions * i32_max(1, o->subscriptions) > APP_PAIRS_MAX)
		return cli_fail(
			cli, CLI_USAGE,
			"--producers times --partitions times --subscriptions may be at most %d",
			APP_PAIRS_MAX);
	if (o->max_bytes && o->backlog_bytes >= o->max_bytes)
		return cli_fail(cli, CLI_USAGE,
				"--backlog %s: the run may write only %s; raise --max-bytes",
				cli_flag(cli, "backlog"), text_of_bytes(cli, o->max_bytes));
	return CLI_OK;
}

static int read_app_options(struct cli *cli, struct bench_options *o)
{
	const char *backlog = cli_flag(cli, "backlog");

	o->producers = o->consumers = APP_CLIENTS;
	o->subscriptions = 1;
	o->linger_ms = 1;
	if (o->rate <= 0)
		o->rate = APP_RATE;
	if (!o->batch_bytes)
		o->batch_bytes = BENCH_BATCH_BYTES;
	if (o->owns_topic && !o->partitions)
		o->partitions = BENCH_APP_PARTITIONS;
	if (!read_count(cli, "producers", 10000, &o->producers) ||
	    !read_count(cli, "consumers", 1000, &o->consumers) ||
	    !read_number(cli, "subscriptions", 0, 100, &o->subscriptions) ||
	    !read_short_time(cli, "linger", 0, &o->linger_ms) || !read_codec(cli, &o->codec) ||
	    !read_short_time(cli, "p99-under", 1, &o->p99_under_ms))
		return CLI_USAGE;
	if (backlog && (!parse_size(backlog, &o->backlog_bytes) || o->backlog_bytes < 1 ||
			o->backlog_bytes > BACKLOG_BYTES_MAX))
		return cli_fail(cli, CLI_USAGE, "--backlog %s: expected a size such as 1GB",
				backlog);
	if (backlog && (o->p99_under_ms || !o->subscriptions))
		return cli_fail(cli, CLI_USAGE, "--backlog cannot be combined with %s",
				o->p99_under_ms ? "--p99-under" : "--subscriptions 0");
	if (o->p99_under_ms) /* the search uses whole rates */
		o->rate = (double)i64_max(1, (int64_t)o->rate);
	return check_app_limits(cli, o, o->partitions);
}

static int read_options(struct cli *cli, struct bench_options *o)
{
	const char *max_bytes = cli_flag(cli, "max-bytes");
	bool is_app = o->mode == BENCH_APP;
	int32_t record_min = o->mode == BENCH_LATENCY || is_app ? BENCH_STAMP_BYTES : 1;

	if (!read_count(cli, "connections", 10000, &o->connections) ||
	    !read_count(cli, "in-flight", is_app ? BENCH_APP_IN_FLIGHT_MAX : 4096, &o->in_flight) ||
	    !read_count(cli, "partitions", 100000, &o->partitions) ||
	    !read_count(cli, "replication-factor", INT16_MAX, &o->replication_factor) ||
	    !read_size(cli, "record-size", record_min, &o->record_bytes) ||
	    !read_size(cli, o->mode == BENCH_CONSUME ? "fetch-size" : "batch-size", 1,
		       &o->batch_bytes) ||
	    !read_time(cli, "duration", 1, &o->duration_ms) ||
	    !read_time(cli, "warmup", 0, &o->warmup_ms) || !read_rate(cli, o) ||
	    !read_acks(cli, !is_app, &o->acks))
		return CLI_USAGE;
	if (max_bytes && (!parse_size(max_bytes, &o->max_bytes) || o->max_bytes < 1))
		return cli_fail(cli, CLI_USAGE, "--max-bytes %s: expected a size such as 20GB",
				max_bytes);
	if (!o->owns_topic && o->replication_factor)
		return cli_fail(cli, CLI_USAGE,
				"--replication-factor is for a temporary topic: name no topic");
	if (!o->owns_topic && (!*cli->args[0] || strlen(cli->args[0]) > TOPIC_NAME_MAX))
		return cli_fail(cli, CLI_USAGE, "a topic name has 1 to %d characters",
				TOPIC_NAME_MAX);
	if (cli->format == FORMAT_CSV || cli->format == FORMAT_NAME)
		return cli_fail(cli, CLI_USAGE,
				"weir bench prints a summary, or JSON with -o json");
	if (o->mode == BENCH_LATENCY &&
	    (int64_t)i32_max(o->batch_bytes, o->record_bytes) * o->in_flight * o->connections >
		    LATENCY_COPIES_BYTES_MAX)
		return cli_fail(cli, CLI_USAGE,
				"the batches in flight would need more than 1GiB of memory: lower "
				"--batch-size, --record-size, --in-flight or --connections");
	return is_app ? read_app_options(cli, o) : CLI_OK;
}

/* At a low rate, full batches would be rare bursts. */
static int32_t choose_batch_bytes(const struct bench_options *o, int32_t n_partitions)
{
	int32_t full = o->mode == BENCH_CONSUME ? FETCH_BYTES : BENCH_BATCH_BYTES;
	double lingered =
		o->rate * LINGER_S * o->record_bytes / i32_max(o->connections, n_partitions);

	if (o->rate <= 0 || lingered >= full)
		return full;
	return i32_max((int32_t)lingered, o->record_bytes);
}

/* ---- the run --------------------------------------------------------------------------------- */

/* Brokers apply retention only every few minutes, which is too late for a run at full speed.  All
 * replicas may share one disk, as they do in a local cluster. */
static int64_t choose_max_bytes(struct bench_cluster *c)
{
	int64_t free_bytes = bench_cluster_measure_free_bytes(c);

	if (free_bytes < 0)
		return MAX_BYTES_UNKNOWN_DISKS;
	return i64_max(1, free_bytes / FREE_SPACE_PARTS / c->replication_factor);
}

static int create_topic(struct bench_cluster *c, struct bench_options *o, struct env *env)
{
	int code;

	c->topic = arena_printf(&c->cli->mem, "weir-bench-%012llx",
				(unsigned long long)(prng_u64(&env->prng) >> 16))
			   .at;
	if ((code = bench_cluster_create_topic(c, o)) || (code = bench_cluster_load_topic(c, o)))
		return code;
	if (out_is_for_people(c->cli))
		fprintf(stderr, "created the topic %s, which is deleted at the end\n", c->topic);
	if (!o->max_bytes)
		o->max_bytes = choose_max_bytes(c);
	return CLI_OK;
}

static int open_named_topic(struct bench_cluster *c, const struct bench_options *o)
{
	int code;

	c->topic = c->cli->args[0];
	if ((code = bench_cluster_load_topic(c, o)) || o->mode == BENCH_CONSUME)
		return code;
	return confirm(c->cli, "write random records to topic", c->topic, NULL);
}

static int prepare_app(struct bench_cluster *c, struct bench_options *o)
{
	int code = check_app_limits(c->cli, o, c->n_partitions);

	o->consumers = i32_min(o->consumers, c->n_partitions);
	return code || o->acks > 0 ? code : bench_cluster_init_producers(c, o->producers);
}

static int report_result(const struct bench_run *run)
{
	const struct bench_result *r = run->result;
	bool is_app = run->options->mode == BENCH_APP;

	if (r->has_started && (r->total_bytes || !run->exit_code))
		bench_report_print(run->cluster, run->options, r);
	fflush(stdout);
	if (run->exit_code)
		return run->exit_code;
	if (!r->has_started)
		return cli_fail(run->cli, CLI_FAILED, "interrupted before the load began");
	if (!bench_delivery_is_ok(&r->delivery))
		return cli_fail(run->cli, CLI_FAILED,
				"not every acknowledged record was read once: %lld missing, "
				"%lld duplicated, %lld unread",
				(long long)r->delivery.missing, (long long)r->delivery.duplicated,
				(long long)r->delivery.unread);
	if (r->unfinished)
		return cli_fail(run->cli, CLI_FAILED,
				"%s had not succeeded when the run ended; the latencies "
				"are lower bounds",
				bench_report_format_count(run->cli, r->unfinished,
							  is_app ? "record" : "request"));
	if (run->options->p99_under_ms && !r->search.highest_passed)
		return cli_fail(run->cli, CLI_FAILED, "the search %s a rate with p99 under %lld ms",
				r->search.is_complete ? "did not find" : "ended before it found",
				(long long)run->options->p99_under_ms);
	if ((is_app ? r->ack_latency.count : r->latency.count) == 0)
		return cli_fail(run->cli, CLI_FAILED, "nothing was measured: %s",
				run->options->mode == BENCH_CONSUME && !r->total_bytes
					? "the topic returned no records"
					: "raise --duration or --rate");
	return CLI_OK;
}

static void on_signal(void *run, int signo)
{
	(void)signo;
	bench_run_interrupt(run);
}

static void forward_hangup(int signo)
{
	(void)signo;
	kill(getpid(), SIGTERM);
}

/* The loop holds back SIGINT and SIGTERM for as long as it exists, so it encloses the life of the
 * temporary topic. */
static int run_benchmark(struct bench_run *run, struct bench_options *o)
{
	struct loops_options loop = {
		.n_actors = 1, .n_io_threads = 1, .on_signal = on_signal, .arg = run
	};
	struct loops *loops;
	enum err e = loops_new(&loop, &loops);
	int code, cleanup_code = CLI_OK;

	if (e)
		return cli_fail(run->cli, CLI_FAILED, "cannot start the event loop: %s",
				err_text(e));
	if (signal(SIGHUP, forward_hangup) == SIG_IGN) /* under nohup */
		signal(SIGHUP, SIG_IGN);
	run->env = loops_env(loops, 0);
	code = o->owns_topic ? create_topic(run->cluster, o, run->env) : CLI_OK;
	if (!code && o->mode == BENCH_APP)
		code = prepare_app(run->cluster, o);
	if (!code) {
		if (!o->batch_bytes)
			o->batch_bytes = choose_batch_bytes(o, run->cluster->n_partitions);
		connection_pool_clear(run->cli->connections);
		bench_run_start(run);
		loops_run(loops);
		bench_run_fini(run);
		code = report_result(run);
	}
	if (run->cluster->must_delete_topic)
		cleanup_code = bench_cluster_delete_topic(run->cluster);
	loops_free(loops);
	return code ? code : cleanup_code;
}

static int run_mode(struct cli *cli, enum bench_mode mode)
{
	struct bench_options o = { .mode = mode,
				   .owns_topic = cli->n_args == 0,
				   .connections = 6,
				   .in_flight = 5,
				   .record_bytes = 1024,
				   .acks = -1,
				   .rate = mode == BENCH_LATENCY ? LATENCY_RATE : 0,
				   .duration_ms = 10000,
				   .warmup_ms = 2000 };
	struct bench_cluster cluster = { .cli = cli };
	struct bench_run run = { .cli = cli, .options = &o, .cluster = &cluster };
	struct timespec now;
	int code = read_options(cli, &o);

	if (code)
		return code;
	ASSERT(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
	run.command_start_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
	run.result = mem_alloc(sizeof(*run.result));
	code = bootstrap_check_cluster(cli, NULL);
	if (!code && !o.owns_topic)
		code = open_named_topic(&cluster, &o);
	if (!code)
		code = run_benchmark(&run, &o);
	bench_cluster_fini(&cluster);
	mem_free(run.result);
	return code;
}

static int cmd_bench_produce(struct cli *cli)
{
	return run_mode(cli, BENCH_PRODUCE);
}

static int cmd_bench_consume(struct cli *cli)
{
	return run_mode(cli, BENCH_CONSUME);
}

static int cmd_bench_latency(struct cli *cli)
{
	return run_mode(cli, BENCH_LATENCY);
}

static int cmd_bench_app(struct cli *cli)
{
	return run_mode(cli, BENCH_APP);
}

#define FLAG_RATE(fallback)                                                                        \
	{ "rate", 0, "RATE", "records per second, 50MB/s, or max (default: " fallback ")" }
#define FLAGS_TIME                                                                                 \
	{ "duration", 0, "TIME", "how long to measure (default: 10s)" },                           \
		{ "warmup", 0, "TIME", "how long to run before measuring (default: 2s)" }
#define FLAGS_TOPIC(partitions)                                                                    \
	{ "partitions", 'p', "N",                                                                  \
	  "of the temporary topic (default: " partitions "); of TOPIC, use the first N" },         \
		{ "replication-factor", 'r', "N",                                                  \
		  "of the temporary topic (default: 3, or all brokers)" },                         \
		{ "record-size", 0, "SIZE", "the size of each value (default: 1KiB)" },            \
		{ "max-bytes", 0, "SIZE",                                                          \
		  "stop writing after this much (default: by free space; TOPIC: never)" }
#define FLAGS_RUN                                                                                  \
	FLAGS_TIME, { "connections", 0, "N", "in all, and at least one per leader (default: 6)" }, \
		FLAGS_TOPIC("6")
#define FLAGS_WRITE                                                                                \
	{ "batch-size", 0, "SIZE",                                                                 \
	  "the size of a batch (default: 64KiB; at a rate, 5ms of records)" },                     \
		{ "in-flight", 0, "N", "requests in flight on each connection (default: 5)" },     \
		{ "acks", 0, "all|1|0", "the acknowledgement to wait for (default: all)" },        \
		FLAG_YES

const struct cmd bench_commands[] = {
	{ "bench produce", "[TOPIC]", 0, 1, "measure how fast a cluster takes records",
	  "Works with any Kafka-compatible cluster. Without TOPIC it creates a topic and deletes\n"
	  "it afterwards; writing to TOPIC needs confirmation. With --rate, latency counts from\n"
	  "the time at which a batch was due, so a stall shows in full. Ctrl-C prints the summary.",
	  "weir bench produce\nweir bench produce --rate 50MB/s --duration 1m -o json",
	  .json = BENCH_JSON, .complete = COMPLETE_TOPICS, .run = cmd_bench_produce,
	  .flags = { FLAG_RATE("max"), FLAGS_RUN, FLAGS_WRITE } },
	{ "bench consume", "[TOPIC]", 0, 1, "measure how fast a cluster serves records",
	  "Reads each partition from start to end, over and over, without a consumer group.\n"
	  "Without TOPIC it creates a topic, fills it with 48MiB and deletes it afterwards.",
	  "weir bench consume\nweir bench consume orders --connections 12", .json = BENCH_JSON,
	  .complete = COMPLETE_TOPICS, .run = cmd_bench_consume,
	  .flags = { FLAG_RATE("max"),
		     FLAGS_RUN,
		     { "fetch-size", 0, "SIZE",
		       "the size of a fetch (default: 1MiB; at a rate, 5ms of records)" } } },
	{ "bench latency", "[TOPIC]", 0, 1, "measure the time from producer to consumer",
	  "Produces and consumes in one process, so no clocks need to agree. Without TOPIC it\n"
	  "creates a topic and deletes it afterwards; writing to TOPIC needs confirmation.",
	  "weir bench latency\nweir bench latency --rate 20000 --record-size 200",
	  .json = BENCH_JSON, .complete = COMPLETE_TOPICS, .run = cmd_bench_latency,
	  .flags = { FLAG_RATE("1000"), FLAGS_RUN, FLAGS_WRITE } },
	{ "bench app", "[TOPIC]", 0, 1, "measure a load like that of applications",
	  "Idempotent producers send keyed records to many partitions at a fixed rate, while\n"
	  "consumers follow. Latency counts from the time at which a record was due. The command\n"
	  "fails unless each subscription reads every acknowledged record once. Without TOPIC it\n"
	  "creates a topic and deletes it afterwards; writing to TOPIC needs confirmation.",
	  "weir bench app --rate 20000\nweir bench app --producers 100 --p99-under 100ms\n"
	  "weir bench app --backlog 1GB --rate 50MB/s --duration 1m",
	  .json = BENCH_APP_JSON, .complete = COMPLETE_TOPICS, .run = cmd_bench_app,
	  .flags = { { "rate", 0, "RATE", "records per second in all, or 50MB/s (default: 10000)" },
		     FLAGS_TIME,
		     FLAGS_TOPIC("100"),
		     { "producers", 0, "N", "each connects to every leader (default: 4)" },
		     { "consumers", 0, "N",
		       "of a subscription; they divide the partitions (default: 4)" },
		     { "subscriptions", 0, "N",
		       "sets of consumers that each read everything (default: 1)" },
		     { "linger", 0, "TIME",
		       "how long a batch waits for more records (default: 1ms)" },
		     { "compression", 0, "CODEC",
		       "none, gzip, snappy, lz4 or zstd (default: none)" },
		     { "batch-size", 0, "SIZE",
		       "the limit of a batch before compression (default: 64KiB)" },
		     { "in-flight", 0, "N", "requests in flight on each connection (default: 5)" },
		     { "acks", 0, "all|1",
		       "with 1 the producers are not idempotent (default: all)" },
		     { "p99-under", 0, "TIME",
		       "search for the highest rate with an end-to-end p99 below this" },
		     { "backlog", 0, "SIZE", "start the consumers after this much was written" },
		     FLAG_YES } },
	{ 0 },
};
