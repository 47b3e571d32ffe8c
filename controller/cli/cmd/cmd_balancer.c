/* cmd_balancer.c - weir balancer status, plan, apply, pause, resume and cancel. */
#include "controller/cli/base/config_units.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/dry_run.h"
#include "controller/cli/model/placement/balancer.h"
#include "controller/cli/model/placement/balancer_print.h"

#include <stdio.h>

#define ASSUMED_MAX 64 /* brokers that one plan adds, or removes */
#define MOVES_DEFAULT 100
#define WAIT_MS 3600000
#define POLL_MS 250
#define PROGRESS_MS 5000

static int describe_state(struct cli *cli, int32_t moves_max, const Weir__BalancerState **out)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;

	describe.has_moves_max = true;
	describe.moves_max = moves_max;
	return balancer_describe(cli, &describe, out);
}

static int cmd_balancer_status(struct cli *cli)
{
	const Weir__BalancerState *state;
	int code = describe_state(cli, out_is_for_people(cli) ? 0 : MOVES_DEFAULT, &state);

	if (!code)
		balancer_print_status(cli, state);
	return code;
}

/* ---- plan ------------------------------------------------------------------------------------ */

struct assumption {
	int32_t added[ASSUMED_MAX], removed[ASSUMED_MAX]; /* ids; -1: the next free one */
	int n_added, n_removed;
};

/* Collects the ids of every use of the flag.  A use without a value adds -1. */
static int read_ids(struct cli *cli, const char *flag, int32_t *ids, int *n)
{
	const char *text;

	for (int i = 0; (text = cli_flag_at(cli, flag, i)); i++) {
		int32_t given[ASSUMED_MAX] = { -1 };
		int n_given = 1;

		if ((*text || strcmp(flag, "add-broker") != 0) &&
		    !cli_ids_arg(cli, text, given, ASSUMED_MAX, &n_given))
			return CLI_USAGE;
		if (*n + n_given > ASSUMED_MAX)
			return cli_fail(cli, CLI_USAGE, "--%s: at most %d brokers", flag,
					ASSUMED_MAX);
		for (int k = 0; k < n_given; k++) {
			for (int earlier = 0; given[k] >= 0 && earlier < *n; earlier++)
				if (ids[earlier] == given[k])
					return cli_fail(cli, CLI_USAGE,
							"--%s names broker %d twice", flag,
							given[k]);
			ids[(*n)++] = given[k];
		}
	}
	return CLI_OK;
}

static int check_brokers(struct cli *cli, const struct assumption *a)
{
	struct view v;
	int code;

	if (a->n_added + a->n_removed == 0)
		return CLI_OK;
	if ((code = view_load_complete(cli, &v)))
		return code;
	for (int i = 0; !code && i < a->n_added; i++)
		if (a->added[i] >= 0 && image_broker(v.image, a->added[i]))
			code = cli_fail(cli, CLI_USAGE,
					"--add-broker: broker %d exists; name an unused id, or "
					"give the flag without a value once for each new broker",
					a->added[i]);
	for (int i = 0; !code && i < a->n_removed; i++)
		if (!image_broker(v.image, a->removed[i]))
			code = cli_fail(cli, CLI_MISSING, "no broker %d; see: weir brokers list",
					a->removed[i]);
	view_fini(&v);
	return code;
}

/* A flag that describes added brokers is given once for all of them, or once for each. */
static int check_flag_count(struct cli *cli, const char *flag, int n_added)
{
	int n = 0;

	while (cli_flag_at(cli, flag, n))
		n++;
	if (n > 0 && n_added == 0)
		return cli_fail(cli, CLI_USAGE, "--%s describes a new broker: add --add-broker",
				flag);
	if (n > 1 && n != n_added)
		return cli_fail(cli, CLI_USAGE,
				"--%s is given %d times for %d new broker%s; give it once, or once "
				"for each",
				flag, n, n_added, n_added == 1 ? "" : "s");
	return CLI_OK;
}

static const char *get_broker_flag(const struct cli *cli, const char *flag, int i)
{
	const char *own = cli_flag_at(cli, flag, i);

	return own ? own : cli_flag(cli, flag);
}

static int add_broker(struct cli *cli, int32_t id, Weir__DescribeBalancer *describe)
{
	const char *rack = get_broker_flag(cli, "rack", (int)describe->n_added);
	const char *capacity = get_broker_flag(cli, "capacity", (int)describe->n_added);
	Weir__AddedBroker *b = arena_must(&cli->mem, sizeof(*b));

	weir__added_broker__init(b);
	b->has_id = id >= 0;
	b->id = id;
	b->rack = rack && *rack ? (char *)(uintptr_t)rack : NULL;
	b->has_capacity_bytes = capacity != NULL;
	if (capacity && (!config_unit_parse(CONFIG_SIZE, capacity, &b->capacity_bytes) ||
			 b->capacity_bytes <= 0))
		return cli_fail(cli, CLI_USAGE,
				"--capacity %s: write a whole number above 0 with its unit, such "
				"as 500GB or 2TiB",
				capacity);
	describe->added[describe->n_added++] = b;
	return CLI_OK;
}

static int read_assumption(struct cli *cli, Weir__DescribeBalancer *describe)
{
	struct assumption *a = arena_must(&cli->mem, sizeof(*a));
	int code;

	a->n_added = a->n_removed = 0;
	if ((code = read_ids(cli, "add-broker", a->added, &a->n_added)) ||
	    (code = read_ids(cli, "remove-broker", a->removed, &a->n_removed)) ||
	    (code = check_flag_count(cli, "rack", a->n_added)) ||
	    (code = check_flag_count(cli, "capacity", a->n_added)))
		return code;
	describe->removed = a->removed;
	describe->n_removed = (size_t)a->n_removed;
	describe->added = arena_must(&cli->mem, ASSUMED_MAX * sizeof(Weir__AddedBroker *));
	for (int i = 0; !code && i < a->n_added; i++)
		code = add_broker(cli, a->added[i], describe);
	return code ? code : check_brokers(cli, a);
}

static int read_moves_max(struct cli *cli, Weir__DescribeBalancer *describe)
{
	int64_t n;

	if (!cli_number(cli, "moves", MOVES_DEFAULT, &n))
		return CLI_USAGE;
	describe->has_moves_max = true;
	describe->moves_max = (int32_t)i64_min(n, INT32_MAX);
	return CLI_OK;
}

static int cmd_balancer_plan(struct cli *cli)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;
	const Weir__BalancerState *state;
	int code;

	if ((code = read_moves_max(cli, &describe)) || (code = read_assumption(cli, &describe)) ||
	    (code = balancer_request_plan(cli, &describe, &state)))
		return code;
	balancer_print_plan(cli, state);
	if (!out_is_for_people(cli))
		return CLI_OK;
	if (describe.n_added + describe.n_removed > 0)
		puts("This plan assumes other brokers than the cluster has; nothing was changed.");
	else if (state->plan->total_moves > 0 && strcmp(state->mode, "advise") == 0 &&
		 !state->is_applying && !state->is_paused)
		puts("To carry it out: weir balancer apply");
	return CLI_OK;
}

/* ---- apply ----------------------------------------------------------------------------------- */

/* The controller checks the same; this check also serves a dry run, and precedes the question. */
static int check_can_apply(struct cli *cli, const Weir__BalancerState *state)
{
	if (strcmp(state->mode, "off") == 0)
		return cli_fail(cli, CLI_UNSAFE,
				"the balancer is off; first run: weir configs set brokers/ "
				"balancer.mode=advise");
	if (state->is_paused)
		return cli_fail(cli, CLI_UNSAFE,
				"the balancer is paused; first run: weir balancer resume");
	return CLI_OK;
}

static void print_progress(struct cli *cli, const Weir__BalancerState *state)
{
	fprintf(stderr, "%s%s%s\n", balancer_format_progress(cli, state),
		state->waits_for ? "; waiting: " : "",
		state->waits_for ? text_of_user(cli, state->waits_for) : "");
}

/* Polls until the balancer has stopped applying, is paused, or the time is over. */
static int wait_for_moves(struct cli *cli, int64_t wait_ms, const Weir__BalancerState **out)
{
	int64_t began_ms = cli_now_ms(), printed_ms = began_ms;
	struct arena_mark mark = arena_mark(&cli->mem);
	int code;

	while (!(code = describe_state(cli, MOVES_DEFAULT, out)) && (*out)->is_applying &&
	       !(*out)->is_paused && cli_now_ms() - began_ms < wait_ms) {
		if (out_is_for_people(cli) && cli_now_ms() - printed_ms >= PROGRESS_MS) {
			print_progress(cli, *out);
			printed_ms = cli_now_ms();
		}
		arena_release(&cli->mem, mark);
		cli_sleep_ms(POLL_MS);
	}
	return code ? cli_fail(cli, code,
			       "stopped waiting, but the balancer continues whenever a controller "
			       "is active; see: weir balancer status -w")
		    : CLI_OK;
}

/* An apply also ends when an operator cancels it or turns the balancer off.  Leader moves come last
 * in a plan, and do not count here: they follow the traffic of the moment. */
static int check_completion(struct cli *cli)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;
	const Weir__BalancerState *state;
	int code = balancer_request_plan(cli, &describe, &state);

	if (code || state->plan->total_moves == 0 ||
	    (state->plan->n_moves > 0 &&
	     state->plan->moves[0]->goal == WEIR__BALANCE_GOAL__GOAL_LEADERS))
		return code;
	return cli_fail(cli, CLI_FAILED,
			"the balancer has stopped, but moves are left: it was cancelled, or the "
			"load has changed; see: weir events --type balancer, weir balancer plan");
}

static int finish_apply(struct cli *cli, int64_t wait_ms)
{
	bool waits = !cli_switch(cli, "no-wait");
	int64_t began_ms = cli_now_ms();
	const Weir__BalancerState *state;
	int code = wait_for_moves(cli, waits ? wait_ms : 0, &state);

	if (code)
		return code;
	if (!out_is_for_people(cli))
		balancer_print_status(cli, state);
	else if (!waits)
		puts("the balancer has started; see: weir balancer status -w");
	if (!waits)
		return CLI_OK;
	if (state->is_paused)
		return cli_fail(cli, CLI_FAILED,
				"the balancer was paused meanwhile; see: weir balancer status");
	if (state->is_applying)
		return cli_fail(cli, CLI_UNREACHABLE,
				"the plan is not complete after %s%s%s; the balancer continues: "
				"weir balancer status -w, weir balancer cancel",
				text_of_duration(cli, wait_ms), state->waits_for ? ": " : "",
				state->waits_for ? text_of_user(cli, state->waits_for) : "");
	if ((code = check_completion(cli)))
		return code;
	if (out_is_for_people(cli))
		printf("%-9s in %s\n", "done", text_of_duration(cli, cli_now_ms() - began_ms));
	return CLI_OK;
}

static int cmd_balancer_apply(struct cli *cli)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;
	const Weir__BalancerState *state;
	int64_t wait_ms;
	bool is_done;
	int code;

	if (!cli_duration(cli, "wait", WAIT_MS, &wait_ms))
		return CLI_USAGE;
	if ((code = read_moves_max(cli, &describe)) ||
	    (code = balancer_request_plan(cli, &describe, &state)) ||
	    (code = check_can_apply(cli, state)))
		return code;
	is_done = state->plan->total_moves == 0 && state->n_moving == 0;
	if (!is_done && cli_switch(cli, "dry-run")) {
		dry_run_require_alter_cluster(cli);
		is_done = true;
	}
	if (is_done || out_is_for_people(cli))
		balancer_print_plan(cli, state);
	if (is_done)
		return CLI_OK;
	if ((code = confirm(cli, "apply the plan of the", "balancer", "only a reassignment")))
		return code;
	/* --wait is the time for the moves here, not for the change to reach every broker. */
	cli->wait_ms = cli->timeout_ms;
	code = balancer_alter(cli, WEIR__ALTER_BALANCER__ACTION__APPLY, "apply the plan");
	return code ? code : finish_apply(cli, wait_ms);
}

/* ---- pause, resume, cancel ------------------------------------------------------------------- */

static int alter_and_print(struct cli *cli, Weir__AlterBalancer__Action action, const char *what)
{
	int code = balancer_alter(cli, action, what);

	return code ? code : cmd_balancer_status(cli);
}

static int cmd_balancer_pause(struct cli *cli)
{
	return alter_and_print(cli, WEIR__ALTER_BALANCER__ACTION__PAUSE, "pause the balancer");
}

static int cmd_balancer_resume(struct cli *cli)
{
	return alter_and_print(cli, WEIR__ALTER_BALANCER__ACTION__RESUME, "resume the balancer");
}

static int cmd_balancer_cancel(struct cli *cli)
{
	return alter_and_print(cli, WEIR__ALTER_BALANCER__ACTION__CANCEL,
			       "cancel the balancer's moves");
}

#define FLAG_MOVES { "moves", 0, "N", "list at most N of the planned moves (default: 100)" }

const struct cmd balancer_commands[] = {
	{ "balancer status", "", 0, 0, "show what the balancer does, or why it waits",
	  "Shows the moves in progress, the time left, and each broker before and after the plan.",
	  "weir balancer status -w", .json = JSON_BALANCER, .can_watch = true,
	  .sight = VISIBILITY_CLUSTER, .run = cmd_balancer_status },
	{ "balancer plan", "", 0, 0, "show the moves that would heal and balance the cluster",
	  "Plans from the brokers' present sizes and traffic, in any mode, and changes nothing.\n"
	  "Give --rack and --capacity once for all added brokers, or once for each.",
	  "weir balancer plan\nweir balancer plan --add-broker 4,5 --capacity 2TB\nweir balancer "
	  "plan --remove-broker 3",
	  .json = JSON_BALANCER, .sight = VISIBILITY_CLUSTER, .run = cmd_balancer_plan,
	  .flags = { { "add-broker", 0, "?ID,ID,...",
		       "assume these new brokers; without ids, one more broker" },
		     { "rack", 0, "NAME", "the rack of an added broker" },
		     { "capacity", 0, "SIZE",
		       "the disk space of an added broker (default: the median of the others)" },
		     { "remove-broker", 0, "ID,ID,...", "assume that these brokers are drained" },
		     FLAG_MOVES } },
	{ "balancer apply", "", 0, 0, "carry out the balancer's plan once",
	  "Prints the plan, asks for confirmation, and waits. The active controller\n"
	  "moves a few replicas at a time and plans again as loads change, until no move is left.\n"
	  "It continues if this command is interrupted.",
	  "weir balancer apply --dry-run\nweir balancer apply --yes --no-wait",
	  .json = JSON_BALANCER, .sight = VISIBILITY_CLUSTER, .run = cmd_balancer_apply,
	  .flags = { FLAG_DRY_RUN,
		     FLAG_YES,
		     FLAG_MOVES,
		     { "wait", 0, "TIME", "how long to wait for completion (default: 1h)" },
		     { "no-wait", 0, NULL, "start the balancer and return at once" } } },
	{ "balancer pause", "", 0, 0, "keep the balancer from starting moves",
	  "Moves in progress finish. The pause lasts until weir balancer resume, and also stops\n"
	  "the rebuilding of lost replicas.",
	  "weir balancer pause", .json = JSON_BALANCER, .run = cmd_balancer_pause },
	{ "balancer resume", "", 0, 0, "end a pause of the balancer", NULL, "weir balancer resume",
	  .json = JSON_BALANCER, .run = cmd_balancer_resume },
	{ "balancer cancel", "", 0, 0, "stop applying the plan, and cancel the balancer's moves",
	  "A move that cannot be cancelled safely finishes. In mode auto this also pauses the\n"
	  "balancer. Operators' reassignments continue.",
	  "weir balancer cancel", .json = JSON_BALANCER, .run = cmd_balancer_cancel },
	{ 0 },
};
