/* cmd_cluster_restart.c - weir cluster restart: the order of the steps, and the waits between. */
#include "controller/cli/client/link.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/health.h"
#include "controller/cli/restart/roll_checks.h"
#include "controller/cli/restart/roll_exec.h"
#include "controller/cli/restart/roll_report.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define WAIT_DEFAULT_MS 900000
#define POLL_MIN_MS 100
#define POLL_MAX_MS 2000
#define POLL_SHARE 10 /* of the time waited so far; each poll reads all metadata */
#define FIRST_NOTE_MS 3000
#define NOTE_EVERY_MS 15000
#define NO_STEP (-1)

struct restart {
	struct roll roll;
	struct roll_view now;
	int step;
	bool may_repair; /* until the cluster is first healthy, nodes that are down may restart */
	bool is_refused; /* waiting cannot solve the problem */
};
typedef struct roll_problem restart_check(struct restart *);

static int load_view(struct restart *s)
{
	struct cli *cli = s->roll.cli;
	int code;

	view_fini(&s->now.view);
	link_close(cli->link); /* its node may have restarted, or lost the leadership */
	cli->link = NULL;
	arena_reset(&cli->mem);
	if ((code = health_load_fresh_view(cli, METADATA_BASIC, &s->now.view)) ||
	    (code = node_list_load(cli, &s->now.view, &s->now.nodes)))
		return code;
	if (!s->now.nodes.is_current || s->now.nodes.n == 0)
		return cli_fail(cli, CLI_UNREACHABLE, "no active controller responds");
	return CLI_OK;
}

/* Errors are normal while the bootstrap broker restarts, so they are captured as a problem. */
static struct roll_problem poll_cluster(struct restart *s, restart_check *check)
{
	struct cli *cli = s->roll.cli;
	struct roll_problem problem = { 0 };
	bool color = cli->color;
	FILE *real = stderr;
	char *errors = NULL;
	size_t n = 0;

	stderr = open_memstream(&errors, &n);
	ASSERT(stderr);
	cli->color = false;
	problem.code = (enum cli_exit)load_view(s);
	if (!problem.code)
		problem = check(s);
	cli->color = color;
	fclose(stderr);
	stderr = real;
	if (problem.code && !problem.text) {
		const char *at = strstr(errors, "error: ");

		at = at ? at + strlen("error: ") : errors;
		problem.text = cli_z(cli, (struct str){ at, strcspn(at, "\n") });
	}
	mem_free(errors);
	return problem;
}

static int report_problem(struct cli *cli, struct roll_problem problem)
{
	return problem.code ? cli_fail(cli, problem.code, "%s", problem.text) : CLI_OK;
}

static int await_check(struct restart *s, restart_check *check)
{
	int64_t began_ms = cli_now_ms(), next_note_ms = FIRST_NOTE_MS;
	struct cli *cli = s->roll.cli;

	for (;;) {
		struct roll_problem problem;
		int64_t waited_ms;

		fflush(stdout);
		problem = poll_cluster(s, check);
		waited_ms = cli_now_ms() - began_ms;
		if (!problem.code || s->is_refused)
			return report_problem(cli, problem);
		if (waited_ms >= s->roll.wait_ms)
			return cli_fail(cli, problem.code, "after %s (--wait): %s",
					text_of_duration(cli, s->roll.wait_ms), problem.text);
		if (waited_ms >= next_note_ms) {
			printf("  waiting: %s\n", text_of_user(cli, problem.text));
			next_note_ms = waited_ms + NOTE_EVERY_MS;
		}
		cli_sleep_ms(i64_min(POLL_MIN_MS + waited_ms / POLL_SHARE, POLL_MAX_MS));
	}
}

/* Steps run in this order.  With the active controller last, there is only one election. */
enum rank { RANK_DOWN, RANK_INTERRUPTED, RANK_NORMAL, RANK_ACTIVE, RANK_FINISHED };

static enum rank rank_step(const struct restart *s, int step)
{
	bool is_open = false, is_down = false, is_interrupted = false, is_active = false;

	for (int i = step; i < s->roll.n_nodes; i++) {
		const struct roll_node *node = &s->roll.nodes[i];

		if (node->step != step || node->phase > ROLL_RAN)
			continue;
		is_open = true;
		is_down |= s->may_repair && roll_is_node_down(&s->now, node);
		is_interrupted |= node->phase != ROLL_PENDING;
		is_active |= !node->is_broker && node->id == s->now.view.controller->id;
	}
	return !is_open         ? RANK_FINISHED
	       : is_down        ? RANK_DOWN
	       : is_interrupted ? RANK_INTERRUPTED
	       : is_active      ? RANK_ACTIVE
				: RANK_NORMAL;
}

static int choose_step(const struct restart *s)
{
	for (enum rank rank = RANK_DOWN; rank < RANK_FINISHED; rank++)
		for (int step = 0; step < s->roll.n_nodes; step++)
			if (rank_step(s, step) == rank)
				return step;
	return NO_STEP;
}

/* Refuses early, so that an upgrade does not stop halfway for a reason that was known. */
static struct roll_problem check_all_steps(struct restart *s)
{
	struct roll_problem problem = { 0 };

	if (!roll_is_in_sync(&s->now))
		return problem;
	for (int step = 0; step < s->roll.n_nodes && problem.code != CLI_UNSAFE; step++)
		if (rank_step(s, step) != RANK_FINISHED)
			problem = roll_check_safety(&s->roll, &s->now, step);
	s->is_refused = problem.code == CLI_UNSAFE;
	return problem;
}

/* Chooses the next step and checks that it may begin.  After the last one, checks the health. */
static struct roll_problem check_next_step(struct restart *s)
{
	struct roll_problem problem = roll_check_finished(&s->roll, &s->now);

	s->step = choose_step(s);
	if (problem.code)
		return problem;
	if (s->step == NO_STEP || rank_step(s, s->step) != RANK_DOWN) {
		problem = roll_check_health(&s->roll, &s->now);
		s->may_repair &= problem.code != CLI_OK;
	}
	if (problem.code || s->step == NO_STEP)
		return problem;
	problem = check_all_steps(s);
	return s->is_refused ? problem : roll_check_safety(&s->roll, &s->now, s->step);
}

static struct roll_problem check_restarted(struct restart *s)
{
	return roll_verify_step(&s->roll, &s->now, s->step);
}

static void print_step(const struct restart *s, int step)
{
	const struct roll *r = &s->roll;
	int all = 0, open = 0;

	for (int i = 0; i < r->n_nodes; i++) {
		all += r->nodes[i].step == i;
		open += rank_step(s, i) != RANK_FINISHED;
	}
	printf("[%d/%d] %s: %s\n", all - open + 1, all, roll_format_step(r, step),
	       text_of_user(r->cli, roll_exec_expand(r, step)));
}

static int run_step(struct restart *s)
{
	struct roll *r = &s->roll;
	int code;

	print_step(s, s->step);
	roll_mark_processes(r, &s->now);
	if ((code = roll_exec_run(r, s->step)) || (code = await_check(s, check_restarted)) ||
	    (code = roll_save(r)))
		return code;
	for (const struct roll_node *node = r->nodes; node < r->nodes + r->n_nodes; node++)
		if (node->step == s->step)
			printf("  %s %d %s\n", roll_format_role(node), node->id,
			       node->phase == ROLL_DONE
				       ? "has restarted"
				       : "is up; its restart is checked at the end");
	return report_problem(r->cli, roll_check_others(r, &s->now, s->step));
}

static int run_steps(struct restart *s)
{
	struct roll *r = &s->roll;
	int code;

	/* Each round finishes a step. */
	while (!(code = await_check(s, check_next_step)) && s->step != NO_STEP)
		if ((code = run_step(s)))
			break;
	if (code) {
		if (!s->is_refused)
			fputs("stopped; to resume, run the same command again\n", stderr);
		return code;
	}
	if (unlink(r->path) != 0 && errno != ENOENT)
		return cli_fail(r->cli, CLI_FAILED, "cannot remove %s: %s", r->path,
				strerror(errno));
	if ((code = report_problem(r->cli, roll_check_unverified(r, &s->now))))
		return code;
	printf("restarted %d nodes; the cluster is healthy%s\n", r->n_nodes,
	       cli_flag(r->cli, "ignore-check") ? ", apart from the ignored checks" : "");
	return roll_report_versions(r->cli, &s->now.view, &s->now.nodes);
}

static int print_plan(struct restart *s)
{
	struct roll_problem problem = check_next_step(s);

	for (int step; (step = choose_step(s)) != NO_STEP;) {
		print_step(s, step);
		roll_set_phase(&s->roll, step, ROLL_DONE);
	}
	puts("dry run: nothing was restarted");
	if (!problem.code && !roll_is_in_sync(&s->now))
		fputs("warning: only the first step was checked; the others can be checked when "
		      "all "
		      "nodes are up and in sync\n",
		      stderr);
	return report_problem(s->roll.cli, problem);
}

static int restart_cluster(struct restart *s)
{
	struct roll *r = &s->roll;
	int code;

	if ((code = load_view(s)) ||
	    (code = roll_open(r, s->now.view.controller->cluster_id, &s->now.nodes,
			      roll_exec_is_by_node(r->command))) ||
	    (code = roll_exec_check(r)))
		return code;
	/* An interrupted step is repeated unless it turns out to have worked. */
	for (int i = 0; i < r->n_nodes; i++)
		if (r->nodes[i].phase == ROLL_RAN &&
		    roll_verify_step(r, &s->now, r->nodes[i].step).code)
			roll_set_phase(r, r->nodes[i].step, ROLL_STARTED);
	return cli_switch(r->cli, "dry-run") ? print_plan(s) : run_steps(s);
}

int cmd_cluster_restart(struct cli *cli)
{
	struct restart s = { .roll = { cli, .command = cli_flag(cli, "exec"), .lock_fd = -1 },
			     .may_repair = true };
	int code;

	if (!s.roll.command || !*s.roll.command)
		return cli_fail(cli, CLI_USAGE,
				"give the command that restarts a host, for example --exec "
				"'ssh {host} sudo systemctl restart weir.target'");
	if (cli_flag(cli, "saved") || cli_switch(cli, "no-wait"))
		return cli_fail(cli, CLI_USAGE,
				"a restart must watch the running cluster: remove --%s",
				cli_flag(cli, "saved") ? "saved" : "no-wait");
	if (!out_is_for_people(cli))
		return cli_fail(cli, CLI_USAGE, "a restart prints only text: remove --output");
	if (!cli_duration(cli, "wait", WAIT_DEFAULT_MS, &s.roll.wait_ms))
		return CLI_USAGE;
	arena_init(&s.roll.mem, cli->mem.max_bytes);
	code = restart_cluster(&s);
	if (s.roll.lock_fd >= 0)
		close(s.roll.lock_fd);
	view_fini(&s.now.view);
	mem_free(s.roll.nodes);
	arena_fini(&s.roll.mem);
	return code;
}
