/* run_state.h - the state of a chaos run, its entries in the history, and its progress display. */
#pragma once
#include "controller/cli/chaos/check/history.h"
#include "controller/cli/chaos/probe.h"
#include "controller/cli/chaos/check/verdict.h"

#define RUN_TEXT_BYTES 1024

struct chaos_run {
	struct cli *cli;
	const struct chaos_plan *plan;
	const char *plan_name;
	uint64_t seed;
	const char *dir;     /* absolute; receives all files of the run */
	const char *address; /* of an existing cluster; NULL: the run starts its own */
	const char *health_program; /* the weir whose health is sampled; NULL: this one */
	bool keeps_data, avoids_namespaces;

	const char *history_path;
	struct history_writer *history;
	struct testbed *bed; /* NULL with an existing cluster */
	struct workload *workload;
	struct probe probe;
	pid_t sampler; /* health_sampler.h; 0: not started */
	int sampler_fd;
	int64_t undone_us; /* the end of the last fault */
	int32_t n_faults, n_injected; /* with and without those that were skipped */
	struct fault_coverage {
		int32_t n_skipped;
		bool is_injected;
	} coverage[PLAN_LIST_MAX]; /* for each of the plan's faults */
	const char *stall;         /* of a workload, in the last wait for recovery; or NULL */
	int32_t n_moves_tried, n_moves;
	char move_error[RUN_TEXT_BYTES];
	int64_t next_move_ms;
	bool allows_loss; /* the settings do: acks=1 or unclean elections */
	bool has_problem; /* no more faults are injected */

	struct chaos_progress progress;
	const char *phase; /* for the status line */
	int64_t began_ms, shown_ms;
	bool is_terminal, is_stalled;
};

/* A fault that is being injected.  The types in process_faults[] reach the run through it. */
struct injection {
	struct fault fault;
	struct chaos_run *run;
	uint64_t stopped_nodes; /* bits of the places in local.nodes, which undo starts */
};

/* From now on SIGINT, SIGTERM, SIGHUP and a closed output only mark the run as interrupted. */
void run_catch_interruptions(void);
/* The cause, such as "SIGINT"; NULL: the run was not interrupted. */
const char *run_get_interruption(void);

/* Appends the event to the history, with the current time unless it has one. */
void run_record(struct chaos_run *, struct history_event);
void run_record_info(struct chaos_run *, const char *name, const char *text);
/* Records and prints a problem, which fails the run. */
void run_record_problem(struct chaos_run *, const char *fmt, ...) printf_like(2, 3);

/* Prints a line on stderr, with the time since the start. */
void run_print(struct chaos_run *, const char *fmt, ...) printf_like(2, 3);
/* Sleeps for at most a tenth of a second, and updates the progress display. */
void run_tick(struct chaos_run *, int64_t max_ms);
void run_clear_status(struct chaos_run *); /* before other code prints */
/* Waits until the cluster and every workload have recovered, at most for the plan's timeout.
 * False: they have not, or a node is down, and `why` says what is wrong. */
must_check bool run_await_recovery(struct chaos_run *, struct text *why);
/* A node of the run's own cluster whose process has ended; NULL: there is none. */
struct local_node *run_find_down_node(struct chaos_run *);
