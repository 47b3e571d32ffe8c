/* bench_run.h - one run of a benchmark on an event loop. */
#pragma once
#include "controller/cli/bench/bench_batches.h"
#include "controller/cli/bench/bench_cluster.h"
#include "controller/cli/bench/bench_group.h"

enum bench_phase {
	BENCH_FILL,    /* writes the records that a consume run reads from its own topic */
	BENCH_CONNECT, /* until all connections are ready and all start offsets known */
	BENCH_WARMUP,
	BENCH_MEASURE,
	BENCH_DRAIN, /* waits for what was sent: a stall that outlasts the run counts too */
	BENCH_DONE,
};

struct bench_run {
	/* Set by the caller. */
	struct cli *cli;
	struct env *env;
	const struct bench_options *options;
	struct bench_cluster *cluster;
	struct bench_result *result;
	int64_t command_start_us;

	enum bench_phase phase;
	int exit_code;
	struct bench_group producers, consumers;
	struct bench_pool pool;
	struct bench_stamp_reader stamps;
	struct arena mem; /* for one response */
	struct timer tick, phase_end;
	int64_t start_us, end_us; /* of the warm-up or the measurement */
	int64_t start_cpu_us, start_cpu_wait_us;
	int64_t fill_batches; /* for each partition */
	int64_t sent_bytes, acked_batches, consumed_batches;
	int64_t n_ticks;

	struct bench_conn metadata;
	bool wants_metadata;
	int64_t metadata_sent_us; /* 0: no request is in flight */
	int64_t metadata_timeout_us;
	uint32_t metadata_turn;
};

void bench_run_start(struct bench_run *);
/* The first call ends the measurement, the second the wait for responses. */
void bench_run_interrupt(struct bench_run *);
void bench_run_fini(struct bench_run *); /* after the loop has stopped */

/* For the groups and their roles. */
void bench_run_advance(struct bench_run *); /* enters the next phase if this one is complete */
void bench_run_end_load(struct bench_run *, enum bench_end);
void bench_run_count_success(struct bench_run *, int64_t records, int64_t bytes);
void bench_run_count_error(struct bench_run *, const char *name, int64_t count);
/* Both print the error and end the run. */
void bench_run_fail(struct bench_run *, enum cli_exit, const char *message);
void bench_run_fail_partition(struct bench_run *, int32_t partition, int code, struct str message);

static inline bool bench_run_is_loading(const struct bench_run *run)
{
	return run->phase == BENCH_WARMUP || run->phase == BENCH_MEASURE;
}
