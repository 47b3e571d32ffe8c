/* run_state.c - see run_state.h. */
#include "controller/cli/chaos/run_state.h"

#include "controller/cli/base/terminal.h"
#include "controller/cli/chaos/testbed/testbed.h"
#include "controller/cli/chaos/workload/workload.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define TICK_MS 100
#define TERMINAL_STATUS_MS 250
#define PLAIN_STATUS_MS 10000
#define STALL_MS 2000
#define SECOND_INTERRUPT_MS 1000 /* timeout(1) and shells send one signal twice at once */
#define INTERRUPTED_RECOVERY_MS 15000

/* ---- interruptions --------------------------------------------------------------------------- */

static volatile sig_atomic_t interruption; /* the signal; SIGPIPE stands for a closed output */

/* A second Ctrl-C ends the process.  The hooks' guards and the testbed clean up without it. */
static void on_signal(int number, siginfo_t *info, void *context)
{
	static const char first[] = "\ninterrupted: undoing any active fault, then checking the "
				    "records; Ctrl-C again abandons the run\n";
	static const char second[] =
		"\nabandoned: a hook's undo command still runs to its end, and "
		"the topics on an existing cluster stay\n";
	static _Atomic int64_t first_ms;
	bool is_typed = info->si_code == SI_KERNEL;
	int saved_errno = errno;

	(void)context;
	if (!interruption) {
		interruption = number;
		first_ms = cli_now_ms();
		(void)!write(STDERR_FILENO, first, sizeof(first) - 1);
	} else if (number == SIGINT &&
		   (is_typed || cli_now_ms() - first_ms > SECOND_INTERRUPT_MS)) {
		(void)!write(STDERR_FILENO, second, sizeof(second) - 1);
		signal(SIGINT, SIG_DFL);
		raise(SIGINT);
	}
	errno = saved_errno;
}

void run_catch_interruptions(void)
{
	struct sigaction action = { .sa_sigaction = on_signal,
				    .sa_flags = SA_RESTART | SA_SIGINFO };
	struct sigaction hangup;

	sigfillset(&action.sa_mask);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) /* nohup */
		sigaction(SIGHUP, &action, NULL);
	signal(SIGPIPE, SIG_IGN);
}

const char *run_get_interruption(void)
{
	struct pollfd output = { .fd = STDOUT_FILENO };

	if (!interruption && poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)))
		interruption = SIGPIPE;
	switch (interruption) {
	case 0: return NULL;
	case SIGINT: return "SIGINT";
	case SIGTERM: return "SIGTERM";
	case SIGHUP: return "SIGHUP";
	default: return "a closed output";
	}
}

/* ---- the history ----------------------------------------------------------------------------- */

void run_record(struct chaos_run *run, struct history_event event)
{
	if (!event.at_us)
		event.at_us = history_now_us();
	history_append(run->history, &event);
	if (!history_flush(run->history))
		run->has_problem = true; /* closing the history reports it */
}

void run_record_info(struct chaos_run *run, const char *name, const char *text)
{
	run_record(run, (struct history_event){
				.kind = HISTORY_INFO, .name = str_of(name), .text = str_of(text) });
}

void run_record_problem(struct chaos_run *run, const char *fmt, ...)
{
	char line[RUN_TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	run->has_problem = true;
	run_record(run, (struct history_event){ .kind = HISTORY_PROBLEM, .text = str_of(line) });
	run_print(run, "PROBLEM: %s", line);
}

/* ---- progress -------------------------------------------------------------------------------- */

void run_clear_status(struct chaos_run *run)
{
	if (run->is_terminal)
		terminal_clear_status();
}

static double get_elapsed_seconds(const struct chaos_run *run)
{
	return (double)(cli_now_ms() - run->began_ms) / 1000;
}

void run_print(struct chaos_run *run, const char *fmt, ...)
{
	char line[RUN_TEXT_BYTES], shown[2 * RUN_TEXT_BYTES];
	struct text t;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	text_init(&t, shown, sizeof(shown));
	text_shown(&t, str_of(line));
	run_clear_status(run);
	fprintf(stderr, "%6.1fs  %s\n", get_elapsed_seconds(run), shown);
}

/* On a terminal the line is redrawn in place, so it must not wrap. */
static void show_status(struct chaos_run *run)
{
	char line[RUN_TEXT_BYTES];

	snprintf(line, sizeof(line),
		 "%6.1fs  %" PRId64 " acknowledged, %" PRId64 " failed, %" PRId64 " read; %s",
		 get_elapsed_seconds(run), run->progress.n_acknowledged, run->progress.n_failed,
		 run->progress.n_read, run->phase);
	run->shown_ms = cli_now_ms();
	if (run->is_terminal)
		terminal_show_status("%s", line);
	else
		fprintf(stderr, "%s\n", line);
}

static void update_progress(struct chaos_run *run)
{
	int64_t before_us = run->progress.last_acknowledged_us, last_us;

	verdict_update_progress(run->history_path, &run->progress);
	last_us = run->progress.last_acknowledged_us;
	if (run->is_stalled && last_us > before_us) {
		run->is_stalled = false;
		run_print(run, "acknowledgements resume after %.1fs",
			  (double)(last_us - before_us) / 1e6);
	} else if (!run->is_stalled && last_us && history_now_us() - last_us > STALL_MS * 1000) {
		run->is_stalled = true;
		run_print(run, "no record is being acknowledged");
	}
}

void run_tick(struct chaos_run *run, int64_t max_ms)
{
	cli_sleep_ms(i64_max(0, i64_min(max_ms, TICK_MS)));
	update_progress(run);
	if (cli_now_ms() - run->shown_ms >=
	    (run->is_terminal ? TERMINAL_STATUS_MS : PLAIN_STATUS_MS))
		show_status(run);
}

/* ---- recovery -------------------------------------------------------------------------------- */

struct local_node *run_find_down_node(struct chaos_run *run)
{
	struct local *local = run->bed ? testbed_get_local(run->bed) : NULL;
	struct arena_mark mark = arena_mark(&run->cli->mem);
	struct local_node *down = NULL;

	for (int i = 0; local && !down && i < local->n_nodes; i++) {
		local_look_node(local, &local->nodes[i]);
		if (local->nodes[i].state == LOCAL_DOWN)
			down = &local->nodes[i];
	}
	arena_release(&run->cli->mem, mark);
	return down;
}

bool run_await_recovery(struct chaos_run *run, struct text *why)
{
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms;
	int64_t began_us = history_now_us();

	for (;;) {
		const struct local_node *down;
		bool is_whole;

		run_tick(run, TICK_MS);
		text_init(why, why->at, why->cap);
		if ((down = run_find_down_node(run))) {
			text_printf(why, "%s %d is down", down->role, down->id);
			return false;
		}
		run->stall = workload_find_stalled(run->workload, &run->progress, began_us);
		is_whole = probe_is_recovered(&run->probe, why);
		if (is_whole && !run->stall)
			return true;
		if (is_whole)
			text_printf(why, "%s", run->stall);
		/* A run that only watches can pass after Ctrl-C, so its clients get their time. */
		if (run_get_interruption() && (!is_whole || run->plan->n_faults))
			deadline_ms = i64_min(deadline_ms, cli_now_ms() + INTERRUPTED_RECOVERY_MS);
		if (cli_now_ms() >= deadline_ms)
			return false;
	}
}
