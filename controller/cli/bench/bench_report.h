/* bench_report.h - the progress line and the summary of a benchmark. */
#pragma once
#include "controller/cli/bench/bench_cluster.h"

#define BENCH_JSON_LATENCY "{p50:int p90:int p99:int p999:int max:int}?"
#define BENCH_JSON_FIELDS                                                                          \
	"mode:str topic:str partitions:int replication_factor:int connections:int "                \
	"in_flight:int acks:int? record_bytes:int? batch_bytes:int target_records_per_s:num? "     \
	"ended_by:str warmed_up:bool too_short:bool seconds:num requests:int records:int "         \
	"bytes:int records_per_s:num bytes_per_s:num latency_from:str "                            \
	"latency_us:" BENCH_JSON_LATENCY " ack_latency_us:" BENCH_JSON_LATENCY " "                 \
	"unsent:int unfinished:int throttled:int "                                                 \
	"errors:int errors_by_name:<int> leader_changes:int total_records:int total_bytes:int "    \
	"first_response_us:int client_cpu_s:num client_cpu_share:num client_cpu_wait_share:num "   \
	"client_limited:bool"
#define BENCH_JSON "Benchmark{" BENCH_JSON_FIELDS "}"
#define BENCH_APP_JSON                                                                             \
	"AppBenchmark{" BENCH_JSON_FIELDS " producers:int consumers:int subscriptions:int "        \
	"linger_ms:int compression:str rate_kept:bool batches:int records_per_batch:num "          \
	"records_per_request:num fetches:int consumed_records_per_s:num "                          \
	"delivery:{ok:bool? acknowledged:int consumed:int missing:int duplicated:int unread:int} " \
	"backlog:{bytes:int drained:bool drain_seconds:num? drain_bytes_per_s:num?}? "             \
	"search:{p99_under_us:int records_per_s:num? complete:bool "                               \
	"steps:[{target_records_per_s:int records_per_s:num p50_us:int p99_us:int "                \
	"passed:bool}]}?}"

/* For BENCH_APP: whether records were acknowledged as fast as they were due. */
bool bench_report_is_rate_kept(const struct bench_options *, const struct bench_result *);
/* Returns "1 record" or "2 records", in cli->mem. */
const char *bench_report_format_count(struct cli *, int64_t n, const char *noun);
void bench_report_print_step(struct cli *, const struct bench_step *); /* not with -o json */

/* Both write to stderr, and only if it is a terminal.  elapsed_us 0: there are no figures. */
void bench_report_show_progress(const struct bench_result *, const char *phase, int64_t elapsed_us);
void bench_report_clear_progress(void);
void bench_report_print(const struct bench_cluster *, const struct bench_options *,
			const struct bench_result *);
