/* bench.h - the options and the result of one run of `weir bench`.
 *
 *   cmd_bench.c        the flags, and the order of the steps
 *   bench_cluster.c    blocking requests before and after the run: the topic and its leaders
 *   bench_run.c        the phases of the run, on one event loop
 *   bench_group.c      the connections of the producers or consumers, which follow the leaders
 *   bench_produce.c, bench_fetch.c    their requests and responses
 *   app_*.c            the clients of `weir bench app`, which replace the three files above
 *   bench_report.c     progress and the summary
 *
 * Only Kafka's protocol is used, so that any compatible cluster can be measured. */
#pragma once
#include "common/wire/codec.h"
#include "controller/cli/bench/bench_delivery.h"
#include "controller/cli/bench/bench_histogram.h"
#include "controller/cli/bench/bench_search.h"

#define BENCH_BATCH_BYTES (64 << 10) /* the default */
#define BENCH_APP_IN_FLIGHT_MAX 5    /* the batches of a producer that a partition remembers */
#define BENCH_APP_PARTITIONS 100

enum bench_mode { BENCH_PRODUCE, BENCH_CONSUME, BENCH_LATENCY, BENCH_APP };

struct bench_options {
	enum bench_mode mode;
	bool owns_topic; /* the run creates and deletes it */
	int32_t connections, in_flight, record_bytes;
	int32_t batch_bytes;                    /* of a batch, or of a fetch; 0: the default */
	int32_t partitions, replication_factor; /* 0: the default */
	int16_t acks;
	double rate; /* records per second; 0: flat out */
	int64_t duration_ms, warmup_ms;
	int64_t max_bytes; /* to write; 0: no limit */

	/* Only for BENCH_APP. */
	int32_t producers, subscriptions, consumers; /* the last for each subscription */
	enum codec codec;
	int64_t linger_ms;
	int64_t p99_under_ms, backlog_bytes; /* 0: no search; no backlog */
};

enum bench_end { BENCH_END_DURATION, BENCH_END_SIGNAL, BENCH_END_MAX_BYTES, BENCH_END_ERROR };

#define BENCH_ERROR_KINDS 32
struct bench_result {
	/* Of the measurement, or of the warm-up if the run ended in it. */
	int64_t elapsed_us, requests, records, bytes, throttled;
	int64_t cpu_us, cpu_wait_us; /* the client ran; it was ready, but had no core */
	struct bench_histogram latency, ack_latency; /* the second if the first is end to end */
	int64_t unsent; /* requests that were due and never sent; BENCH_APP counts records */
	int64_t batches, fetches, consumed; /* only for BENCH_APP */

	/* Of the whole run. */
	int64_t unfinished; /* requests that never succeeded, or batches that were never consumed */
	int64_t total_records, total_bytes;
	int64_t first_response_us; /* from the start of the command; 0: there was none */
	int64_t errors, leader_changes;
	struct {
		const char *name;
		int64_t count;
	} error_kinds[BENCH_ERROR_KINDS];
	int n_error_kinds;
	int32_t connections, batch_records;
	bool has_started, has_warmed_up;
	enum bench_end end;

	/* Only for BENCH_APP. */
	struct bench_delivery delivery;
	struct bench_search search;
	int64_t drain_us, drain_bytes; /* until the consumers had caught up; 0: they never did */
};
#define BENCH_MEASUREMENT_BYTES offsetof(struct bench_result, unfinished)
