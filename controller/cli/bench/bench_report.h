/* bench_report.h - the progress line and the summary of a benchmark. */
#pragma once
#include "controller/cli/bench/bench_cluster.h"

#define BENCH_JSON_LATENCY "{p50:int p90:int p99:int p999:int max:int}?"
#define BENCH_JSON                                                                                 \
	"Benchmark{mode:str topic:str partitions:int replication_factor:int connections:int "      \
	"in_flight:int acks:int? record_bytes:int? batch_bytes:int target_records_per_s:num? "     \
	"ended_by:str warmed_up:bool too_short:bool seconds:num requests:int records:int "         \
	"bytes:int records_per_s:num bytes_per_s:num latency_from:str "                            \
	"latency_us:" BENCH_JSON_LATENCY " ack_latency_us:" BENCH_JSON_LATENCY " "                 \
	"unsent:int unfinished:int throttled:int "                                                 \
	"errors:int errors_by_name:<int> leader_changes:int total_records:int total_bytes:int "    \
	"first_response_us:int client_cpu_s:num client_cpu_share:num client_cpu_wait_share:num "   \
	"client_limited:bool}"

/* Both write to stderr, and only if it is a terminal.  elapsed_us 0: there are no figures. */
void bench_report_show_progress(const struct bench_result *, const char *phase, int64_t elapsed_us);
void bench_report_clear_progress(void);
void bench_report_print(const struct bench_cluster *, const struct bench_options *,
			const struct bench_result *);
