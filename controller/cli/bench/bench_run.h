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

/* The clients that a run drives through its phases. */
struct bench_workload {
	void (*start)(struct bench_run *);
	/* Returns a connection that holds up the start of the load, or NULL. */
	const struct bench_conn *(*find_unready)(const struct bench_run *, int32_t *broker);
	void (*start_load)(struct bench_run *);
	/* Runs on every tick.  Returns the age of the oldest request in flight. */
	int64_t (*maintain)(struct bench_run *);
	void (*follow_leaders)(struct bench_run *);
	void (*end_load)(struct bench_run *); /* may be NULL */
	bool (*is_drained)(struct bench_run *);
	bool (*choose_next_step)(struct bench_run *); /* true: the load starts again; may be NULL */
	void (*count_unfinished)(struct bench_run *);
	void (*stop)(struct bench_run *);
};
extern const struct bench_workload bench_app_workload;

struct bench_run {
	/* Set by the caller. */
	struct cli *cli;
	struct env *env;
	struct bench_options *options; /* a search changes the rate */
	struct bench_cluster *cluster;
	struct bench_result *result;
	int64_t command_start_us;

	const struct bench_workload *workload;
	struct bench_app *app;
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

/* For the workloads. */
void bench_run_advance(struct bench_run *); /* enters the next phase if this one is complete */
void bench_run_end_load(struct bench_run *, enum bench_end);
void bench_run_count_success(struct bench_run *, int64_t records, int64_t bytes);
void bench_run_count_error(struct bench_run *, const char *name, int64_t count);
void bench_run_extend_drain(struct bench_run *); /* restarts the drain's timeout */
/* Both add work that is left at the end to the latencies; the second, all that was due since. */
void bench_run_add_leftover(struct bench_run *, int64_t due_us, int64_t count);
void bench_run_add_unsent(struct bench_run *, double due_us, double period_us);
/* Counts a Kafka error, and ends the run unless the request may be retried. */
void bench_run_handle_error(struct bench_run *, int32_t partition, int code, struct str message,
			    bool has_succeeded_before);
/* Both print the error and end the run. */
void bench_run_fail(struct bench_run *, enum cli_exit, const char *message);
void bench_run_fail_partition(struct bench_run *, int32_t partition, int code, struct str message);

static inline bool bench_run_is_loading(const struct bench_run *run)
{
	return run->phase == BENCH_WARMUP || run->phase == BENCH_MEASURE;
}
