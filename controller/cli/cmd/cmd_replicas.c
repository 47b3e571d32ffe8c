/* cmd_replicas.c - partition reassignment: weir replicas reassign, status, cancel, rebalance,
 * set-factor; brokers drain; leaders move.
 *
 * A plan is shown as old -> new, submitted in one request, and waited for: a move is done when its
 * partition has no adding or removing replicas.  A throttle ends with the moves. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/placement/balancer.h"
#include "controller/cli/model/placement/move.h"
#include "controller/cli/model/placement/move_dirs.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/model/placement/plan_by_load.h"
#include "controller/cli/model/placement/plan_effects.h"
#include "controller/cli/model/placement/plan_space.h"
#include "controller/cli/model/placement/plan_stalls.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/visibility.h"
#include "controller/cli/model/dry_run.h"

#include <inttypes.h>
#include <stdio.h>

#define LOOK_EVERY_MS 50
#define LOOK_FOR_CONTROLLER_MS 500 /* each try reads all of a broker's metadata */
#define WAIT_MS 3600000

static int carry_out(struct cli *, const struct view *, struct plan *, bool cancel);

static int nothing_to_do(struct cli *cli, const char *why)
{
	static const struct out_column columns[] = { { "PARTITION", "partition", OUT_LEFT } };
	struct out o;

	if (out_is_for_people(cli)) {
		puts(why);
		return CLI_OK;
	}
	out_begin(&o, cli, "ReassignmentList", columns, ARRAY_LEN(columns));
	out_end(&o);
	return CLI_OK;
}

/* ---- the plans ----------------------------------------------------------------------------- */

static int read_brokers(struct cli *cli, const struct view *v, const char *text,
			struct image_ids *out)
{
	int n;

	if (!cli_ids_arg(cli, text, out->v, IMAGE_REPLICAS_MAX, &n))
		return CLI_USAGE;
	out->n = n;
	for (int i = 0; i < n; i++)
		if (!image_broker(v->image, out->v[i]))
			return cli_fail(cli, CLI_MISSING, "no broker %d; see: weir brokers list",
					out->v[i]);
	return CLI_OK;
}

static int plan_topics(struct cli *cli, const struct view *v, struct plan *plan)
{
	const char *names[CLI_ARGS_MAX], *list = cli_flag(cli, "topics"), *to = cli_flag(cli, "to");
	struct str rest = str_of(list), one;
	struct image_ids brokers;
	int n = 0, code;

	if (!to)
		return cli_fail(cli, CLI_USAGE,
				"--topics %s needs the target brokers: add --to 1,2,3", list);
	while (n < CLI_ARGS_MAX && str_cut(&rest, ',', &one))
		names[n++] = cli_z(cli, str_trim(one));
	if ((code = view_has_topics(cli, v, names, n)) ||
	    (code = read_brokers(cli, v, to, &brokers)))
		return code;
	if (plan_onto(cli, v->image, names, n, &brokers, plan))
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"a topic has more replicas than there are live brokers among %s; see: weir "
			"replicas set-factor",
			to);
}

static int plan_off(struct cli *cli, const struct view *v, const char *text, int32_t *id,
		    struct plan *plan)
{
	struct image_ids broker;
	int code = read_brokers(cli, v, text, &broker);

	if (code)
		return code;
	if (broker.n != 1)
		return cli_fail(cli, CLI_USAGE, "drain one broker at a time");
	*id = broker.v[0];
	if (plan_drain(cli, v->image, broker.v[0], plan))
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"broker %d holds partitions that already have a replica on every other "
			"live broker; add a broker, or see: weir replicas set-factor",
			broker.v[0]);
}

/* What the file says, with what is now beside it. */
static int plan_file(struct cli *cli, const struct view *v, const char *path, struct plan *plan)
{
	int code = plan_read(cli, path, plan);

	for (int i = 0; !code && i < plan->n; i++) {
		struct plan_item *p = &plan->v[i];
		const struct image_topic *t = image_topic_named(v->image, p->topic);
		const struct image_partition *now = t ? image_partition(t, p->partition) : NULL;

		if (!now || !p->has_replicas)
			return cli_fail(cli, now ? CLI_USAGE : CLI_MISSING, "%s: %.*s-%d: %s", path,
					(int)p->topic.n, p->topic.at, p->partition,
					now ? "no list of replicas" : "there is no such partition");
		plan_compare(p, now);
	}
	return code ? code : move_dirs_check(cli, v->image, plan);
}

/* That it is drained, or is not; unless this is a dry run.  What is drained stays so until somebody
 * wants it back, and gets no replica meanwhile. */
static int remember(struct cli *cli, int32_t id, bool drained)
{
	Weir__DrainBroker m = WEIR__DRAIN_BROKER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	bool is_known = true;
	int code;

	if (cli_switch(cli, "dry-run")) {
		dry_run_require_alter_cluster(cli);
		return CLI_OK;
	}
	m.id = id;
	m.drained = drained;
	request.body_case = WEIR__REQUEST__BODY_DRAIN_BROKER;
	request.drain_broker = &m;
	code = link_try(cli, &request, drained ? "drain the broker" : "undrain the broker",
			&is_known, &response);
	if (!is_known && drained)
		fprintf(stderr,
			"note: the controllers are older than this command; new topics may still "
			"get replicas on broker %d\n",
			id);
	return code;
}

/* Planned twice: first to see that it can be done, then without the replicas that new topics got
 * there until it was marked. */
static int drain(struct cli *cli, const char *text)
{
	struct plan plan = { 0 };
	struct view v;
	int32_t id = 0;
	int code;

	cli->sight = VISIBILITY_ALL | VISIBILITY_PLANS; /* what nobody saw would stay there */
	code = view_load_for_change(cli, &v);
	if (!code)
		code = plan_off(cli, &v, text, &id, &plan);
	view_fini(&v);
	if (code || (code = remember(cli, id, true)) || (code = view_load_for_change(cli, &v)))
		return code;
	plan = (struct plan){ .kind = PLAN_DRAIN, .broker = id };
	if (!(code = plan_off(cli, &v, text, &id, &plan)))
		code = carry_out(cli, &v, &plan, false);
	view_fini(&v);
	return code;
}

static int cmd_replicas_reassign(struct cli *cli)
{
	const char *off = cli_flag(cli, "drain"), *file = cli_flag(cli, "plan");
	bool topics = cli_flag(cli, "topics") != NULL;
	struct plan plan = { 0 };
	struct view v;
	int code;

	if ((off != NULL) + (file != NULL) + topics != 1)
		return cli_fail(cli, CLI_USAGE,
				"name the replicas to move: --topics T --to 1,2,3, or --drain ID, "
				"or --plan FILE");
	if (!topics && cli_flag(cli, "to"))
		fputs("warning: --to applies only to --topics, and has no effect here\n", stderr);
	if (off)
		return drain(cli, off);
	if ((code = view_load_for_change(cli, &v)))
		return code;
	if (file)
		code = plan_file(cli, &v, file, &plan);
	else
		code = plan_topics(cli, &v, &plan);
	if (!code)
		code = carry_out(cli, &v, &plan, false);
	view_fini(&v);
	return code;
}

int cmd_brokers_drain(struct cli *cli)
{
	return drain(cli, cli->args[0]);
}

static int check_undrain(struct cli *cli, const struct view *v, int32_t *id)
{
	struct image_ids broker;
	int code = read_brokers(cli, v, cli->args[0], &broker);

	if (code)
		return code;
	*id = broker.v[0];
	if (broker.n != 1)
		return cli_fail(cli, CLI_USAGE, "undrain one broker at a time");
	if (image_broker_active(v->image, *id))
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"broker %d is not in service: start it, or run weir brokers unfence %d",
			*id, *id);
}

/* An undrain takes no replica from a broker that is out of service. */
static void note_absent_brokers(const struct image *im)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!image_broker_active(im, im->brokers[i]->id) && !im->brokers[i]->is_drained)
			fprintf(stderr,
				"note: broker %d is out of service and keeps its replicas; to move "
				"them, run weir brokers drain %d\n",
				im->brokers[i]->id, im->brokers[i]->id);
}

/* The broker gets its share, not its former replicas, which others may need by now. */
int cmd_brokers_undrain(struct cli *cli)
{
	struct plan plan = { 0 };
	struct view v;
	int32_t id;
	int code = view_load_for_change(cli, &v);

	if (!code && !(code = check_undrain(cli, &v, &id)) && !(code = remember(cli, id, false))) {
		plan_fill(cli, v.image, id, &plan);
		plan.kind = PLAN_UNDRAIN;
		if (plan.n == 0)
			note_absent_brokers(v.image);
		code = carry_out(cli, &v, &plan, false);
	}
	view_fini(&v);
	return code;
}

static void print_load_notes(struct cli *cli, const Weir__BalancerPlan *moves)
{
	for (size_t i = 0; i < moves->n_obstacles; i++)
		fprintf(stderr, "note: %s\n", text_of_user(cli, moves->obstacles[i]));
	if (moves->n_moves < (size_t)moves->total_moves)
		fprintf(stderr, "note: these are the first %zu of %d moves; run it again later\n",
			moves->n_moves, moves->total_moves);
}

static int rebalance_by_load(struct cli *cli)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;
	const Weir__BalancerState *state;
	struct plan plan = { 0 };
	struct view v;
	int code;

	describe.has_moves_max = true;
	describe.moves_max = INT32_MAX;
	if ((code = balancer_request_plan(cli, &describe, &state)) ||
	    (code = view_load_for_change(cli, &v)))
		return code;
	if (!(code = plan_by_load(cli, v.image, state->plan, &plan))) {
		print_load_notes(cli, state->plan);
		code = carry_out(cli, &v, &plan, false);
	}
	view_fini(&v);
	return code;
}

static int cmd_replicas_rebalance(struct cli *cli)
{
	struct plan plan = { 0 };
	struct view v;
	int code;

	if (cli_switch(cli, "by-load"))
		return rebalance_by_load(cli);
	code = view_load_for_change(cli, &v);
	if (!code) {
		plan_rebalance(cli, v.image, &plan);
		code = carry_out(cli, &v, &plan, false);
	}
	view_fini(&v);
	return code;
}

static int cmd_replicas_set_factor(struct cli *cli)
{
	struct plan plan = { 0 };
	int32_t factor;
	struct view v;
	int code;

	if (parse_i32(str_of(cli->args[1]), &factor) || factor < 1 || factor > IMAGE_REPLICAS_MAX)
		return cli_fail(cli, CLI_USAGE, "%s: a replication factor is a number from 1 to %d",
				cli->args[1], IMAGE_REPLICAS_MAX);
	if ((code = view_load_for_change(cli, &v)))
		return code;
	code = view_has_topics(cli, &v, cli->args, 1);
	if (!code && !plan_factor(cli, v.image, image_topic_named(v.image, str_of(cli->args[0])),
				  factor, &plan))
		code = cli_fail(cli, CLI_UNSAFE,
				"%d replicas need as many live brokers; see: weir brokers list",
				factor);
	if (!code)
		code = carry_out(cli, &v, &plan, false);
	view_fini(&v);
	return code;
}

/* ---- carrying out -------------------------------------------------------------------------- */

static const struct out_column columns[] = {
	{ "PARTITION", "partition", OUT_LEFT },
	{ "OLD", "old", OUT_LEFT },
	{ "NEW", "new", OUT_LEFT },
	{ "RESULT", "result", OUT_LEFT },
	{ "ERROR", "error", OUT_LEFT },
};

static const char *name_of(struct cli *cli, const struct plan_item *p)
{
	return cli_name_partition(cli, p->topic, p->partition);
}

static void item_row(struct out *o, const struct plan_item *p, const char *result, int code)
{
	out_z(o, name_of(o->cli, p));
	out_ids(o, p->old.v, p->old.n);
	out_ids(o, p->replicas.v, p->replicas.n);
	o->color = code ? OUT_RED : OUT_PLAIN;
	out_z(o, code ? "failed" : p->is_under_way ? "moves already" : result);
	if (code)
		out_z(o, kerr_name(code));
	else
		out_none(o);
}

/* A move is over when the controller has removed the old replicas, not when the last record was
 * copied.  Moves continue while no controller is active, and so does the wait. */
static int wait_for_moves(struct cli *cli, const struct plan *plan, int64_t wait_ms, int *n_moved)
{
	int64_t deadline_ms = cli_now_ms() + wait_ms;
	struct move_progress progress;
	bool is_known, has_warned = false;

	fflush(stdout); /* a log shows the moves while they run */
	move_progress_init(&progress, &cli->mem, plan);
	for (;; cli_sleep_ms(is_known ? LOOK_EVERY_MS : LOOK_FOR_CONTROLLER_MS)) {
		struct view v;
		int code = view_load(cli, &v);

		if (code)
			return cli_fail(cli, code,
					"stopped waiting, but the reassignment continues; see: "
					"weir replicas status -w");
		if ((is_known = view_is_current(&v)))
			move_progress_update(&progress, v.image);
		has_warned = has_warned || plan_warn_of_damage(cli, &v, plan);
		view_fini(&v);
		if (progress.n_moving == 0 || cli_now_ms() >= deadline_ms)
			break;
	}
	*n_moved = plan->n - progress.n_deleted;
	if (progress.n_deleted > 0)
		fprintf(stderr, "note: %d of %d partitions were deleted before they had moved\n",
			progress.n_deleted, plan->n);
	if (progress.n_moving > 0)
		return cli_fail(cli, CLI_UNREACHABLE,
				"%d of %d partitions %s after %s; the reassignment continues: "
				"weir replicas status -w, weir replicas cancel",
				progress.n_moving, plan->n,
				is_known ? "are still moving"
					 : "may still be moving, with no active controller",
				text_of_duration(cli, wait_ms));
	if (progress.n_diverted > 0)
		return cli_fail(cli, progress.n_diverted < plan->n ? CLI_PARTLY : CLI_FAILED,
				"%d of %d partitions did not reach their new replicas, because the "
				"move was cancelled or replaced; see: weir events %.*s",
				progress.n_diverted, plan->n, (int)progress.diverted->topic.n,
				progress.diverted->topic.at);
	return CLI_OK;
}

static int print_results(struct cli *cli, const struct plan *plan, const Weir__ReassignResults *r,
			 const char *result)
{
	int failed = 0, code = CLI_OK;
	struct out o;

	out_begin(&o, cli, "ReassignmentList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < plan->n; i++)
		item_row(&o, &plan->v[i], result, r ? r->partitions[i]->code : KERR_NONE);
	out_end(&o);
	for (int i = 0; r && i < plan->n; i++) {
		const Weir__ReassignResult *one = r->partitions[i];

		if (!one->code)
			continue;
		failed++;
		code = cli_fail_code(cli, one->code,
				     str_of(one->message ? one->message : kerr_text(one->code)),
				     "%s", name_of(cli, &plan->v[i]));
	}
	return failed && failed < plan->n ? CLI_PARTLY : code;
}

void move_print_plan(struct cli *cli, const struct plan *plan)
{
	(void)print_results(cli, plan, NULL, "would move");
}

static int read_rate(struct cli *cli, int64_t *out)
{
	const char *text = cli_flag(cli, "throttle");

	*out = 0;
	return !text || cli_rate(text, out)
		       ? CLI_OK
		       : cli_fail(cli, CLI_USAGE, "--throttle %s: write 50MB/s", text);
}

/* Left behind, it would slow down each of these followers whenever it lags. */
static int end_throttle(struct cli *cli, const struct plan *plan)
{
	struct view v;
	int code;

	if (!plan->is_throttle_left)
		return CLI_OK;
	if (!(code = view_load_for_change(cli, &v)))
		code = move_unthrottle(cli, v.image, plan);
	view_fini(&v);
	return code;
}

/* A long drain may be overtaken by a topic that is created or restored on the broker. */
static int check_drained(struct cli *cli, const struct plan *plan)
{
	struct view_walk w;
	struct view v;
	int n = 0, code;

	if (plan->kind != PLAN_DRAIN)
		return CLI_OK;
	if ((code = view_load_for_change(cli, &v)))
		return code;
	view_walk_init(&w, &v, NULL, 0);
	while (view_walk_partition(&w))
		n += image_ids_has(&w.partition->replicas, plan->broker);
	view_fini(&v);
	return n == 0 ? CLI_OK
		      : cli_fail(cli, CLI_PARTLY,
				 "broker %d has got %d new replica(s) during the drain; run the "
				 "command again",
				 plan->broker, n);
}

static int finish(struct cli *cli, const struct plan *plan, int64_t began_ms)
{
	int64_t wait_ms, deadline_ms;
	int code, n_moved = 0;

	if (cli_switch(cli, "no-wait")) {
		if (out_is_for_people(cli))
			printf("reassignment started; see: weir replicas status -w%s\n",
			       plan->is_throttle_left ? " (the throttle stays until configs unset)"
			       : plan->rate > 0       ? " (the throttle ends with the moves)"
						      : "");
		return CLI_OK;
	}
	if (!cli_duration(cli, "wait", WAIT_MS, &wait_ms))
		return CLI_USAGE;
	deadline_ms = cli_now_ms() + wait_ms;
	if ((code = wait_for_moves(cli, plan, wait_ms, &n_moved)) ||
	    (code = end_throttle(cli, plan)) || (code = move_dirs_wait(cli, plan, deadline_ms)) ||
	    (code = check_drained(cli, plan)))
		return code;
	if (out_is_for_people(cli))
		printf("done   %d partition%s in %s\n", n_moved, n_moved == 1 ? "" : "s",
		       text_of_duration(cli, cli_now_ms() - began_ms));
	return CLI_OK;
}

/* The controller looks at the plan as if it were meant: whoever tries a command first hears what
 * the command would say. */
static int try_out(struct cli *cli, const struct plan *plan, bool cancel)
{
	const Weir__ReassignResults *results;
	int code = move_check(cli, plan, cancel, &results);

	if (code)
		return code;
	dry_run_require_alter_cluster(cli);
	return print_results(cli, plan, results, "would move");
}

static int carry_out(struct cli *cli, const struct view *v, struct plan *plan, bool cancel)
{
	const Weir__ReassignResults *results;
	int64_t began_ms = cli_now_ms();
	int code;

	if ((code = read_rate(cli, &plan->rate)))
		return code;
	plan_sort(plan);
	if (plan->n == 0)
		return nothing_to_do(cli, "nothing to move: the replicas are already in place");
	if (plan->rate > 0 && move_dirs_are_planned(plan))
		fputs("warning: --throttle does not limit moves between log directories; the "
		      "broker "
		      "config replica.alter.log.dirs.io.max.bytes.per.second does\n",
		      stderr);
	if (!cancel && !cli_flag(cli, "saved")) {
		plan_warn_of_space(cli, v, plan);
		plan_warn_of_stalls(v->image, plan);
		plan_warn_of_effects(v->image, plan);
	}
	if (cli_switch(cli, "dry-run"))
		return try_out(cli, plan, cancel);
	if ((code = move_submit(cli, plan, cancel, &results)))
		return code;
	code = print_results(cli, plan, results, cancel ? "cancelled" : "moves");
	if (!code && !cancel)
		code = move_dirs_begin(cli, v->image, plan);
	return code ? code : finish(cli, plan, began_ms);
}

/* ---- status, cancel ------------------------------------------------------------------------ */

static int64_t behind(const struct image_partition *p, const struct replica_offsets *at)
{
	int64_t end = -1, worst = -1;

	for (int32_t i = 0; i < p->replicas.n; i++)
		if (p->replicas.v[i] == p->leader)
			end = at->end[i];
	for (int32_t i = 0; end >= 0 && i < p->replicas.n; i++)
		if (image_ids_has(&p->adding, p->replicas.v[i]))
			/* One that does not answer, or has no log yet, has everything before it. */
			worst = i64_max(worst, end - i64_max(0, at->end[i]));
	return worst;
}

static void status_row(struct out *o, const struct view_walk *w, const struct replica_offsets *at)
{
	const struct image_partition *p = w->partition;
	struct image_ids in_sync = { .n = 0 };
	int64_t lag = behind(p, at);

	for (int32_t i = 0; i < p->adding.n; i++)
		if (image_ids_has(&p->isr, p->adding.v[i]))
			in_sync.v[in_sync.n++] = p->adding.v[i];
	out_z(o, cli_name_partition(o->cli, w->topic->name, w->number));
	out_ids(o, p->replicas.v, p->replicas.n);
	out_ids(o, p->adding.v, p->adding.n);
	out_ids(o, p->removing.v, p->removing.n);
	out_ids(o, in_sync.v, in_sync.n);
	out_known(o, lag);
}

/* These have no row in the lists, so programs get them as notes. */
static void print_dir_moves(struct cli *cli, const struct replica_places *moves, const char *prefix)
{
	bool is_note = !out_is_for_people(cli);

	for (int i = 0; i < moves->n; i++) {
		const struct replica_place *p = &moves->v[i];

		fprintf(is_note ? stderr : stdout,
			"%s%s %s-%d on broker %d from %s to %s, %" PRId64 " records behind\n",
			is_note ? "note: " : "", prefix, cli_z(cli, p->topic), p->partition,
			p->broker, text_of_user_str(cli, p->dir), text_of_user_str(cli, p->future),
			p->lag);
	}
}

static int cmd_replicas_status(struct cli *cli)
{
	static const struct out_column status[] = {
		{ "PARTITION", "partition", OUT_LEFT },   { "REPLICAS", "replicas", OUT_LEFT },
		{ "ADDING", "adding", OUT_LEFT },         { "REMOVING", "removing", OUT_LEFT },
		{ "ADDED IN SYNC", "in_sync", OUT_LEFT }, { "BEHIND", "behind", OUT_RIGHT },
	};
	struct replica_places dir_moves;
	struct offsets at;
	struct view_walk w;
	struct plan moving = { 0 };
	struct view v;
	struct out o;
	int code = view_load_complete(cli, &v);

	if (code)
		return code;
	view_walk_init(&w, &v, NULL, 0);
	while (view_walk_partition(&w))
		if (image_is_moving(w.partition))
			plan_add(cli, &moving, w.topic->name, w.number, w.partition,
				 &w.partition->replicas);
	dir_moves = replica_places_find_moving(cli, v.image);
	print_dir_moves(cli, &dir_moves, "moving");
	if (moving.n == 0 && out_is_for_people(cli)) {
		if (dir_moves.n == 0)
			puts("no reassignment is in progress");
		goto out;
	}
	if (moving.n > 0)
		offsets_load(cli, &v, NULL, 0, &at);
	out_begin(&o, cli, "ReassignmentStatusList", status, ARRAY_LEN(status));
	view_walk_init(&w, &v, NULL, 0);
	while (view_walk_partition(&w))
		if (image_is_moving(w.partition))
			status_row(&o, &w, offsets_find_partition(&at, w.topic, w.number));
	out_end(&o);
	fflush(stdout);
	plan_warn_of_damage(cli, &v, &moving);
	plan_warn_of_throttled_outage(v.image, &moving);
out:
	view_fini(&v);
	return code;
}

/* What a cancelled move goes back to: the replicas without those that were being added. */
static void add_cancel(struct cli *cli, struct plan *plan, const struct view_walk *w)
{
	const struct image_partition *p = w->partition;
	struct image_ids back = image_ids_without(&p->replicas, &p->adding);

	plan_add(cli, plan, w->topic->name, w->number, p, &back);
	plan->v[plan->n - 1].old = p->replicas;
}

/* `args` has the parsed arguments.  Without any, all partitions are named. */
static bool is_named(const struct cli *cli, const struct topic_partition *args, struct str topic,
		     int32_t partition)
{
	for (int i = 0; i < cli->n_args; i++)
		if (args[i].partition == partition && str_eq(args[i].topic, topic))
			return true;
	return cli->n_args == 0;
}

static int cancel_dir_moves(struct cli *cli, const struct view *v,
			    const struct topic_partition *args, int *n_cancelled)
{
	struct replica_places all = replica_places_find_moving(cli, v->image), named = { 0 };
	bool is_dry = cli_switch(cli, "dry-run");
	int code;

	for (int i = 0; i < all.n; i++)
		if (is_named(cli, args, all.v[i].topic, all.v[i].partition))
			replica_places_add(cli, &named, &all.v[i]);
	*n_cancelled = named.n;
	if (is_dry && named.n > 0)
		dry_run_require_alter_cluster(cli);
	if (!is_dry && (code = move_dirs_cancel(cli, v->image, &named)))
		return code;
	print_dir_moves(cli, &named, is_dry ? "would cancel the move of" : "cancelled the move of");
	return CLI_OK;
}

static int cancel_moves(struct cli *cli, const struct view *v, const struct topic_partition *args)
{
	struct plan plan = { 0 };
	struct view_walk w;
	int code = CLI_OK, dirs_code, n_dir_moves;

	for (int i = 0; i < cli->n_args; i++)
		if ((code = view_require_partition(cli, v, args[i])))
			return code;
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w))
		if (image_is_moving(w.partition) && is_named(cli, args, w.topic->name, w.number))
			add_cancel(cli, &plan, &w);
	dirs_code = cancel_dir_moves(cli, v, args, &n_dir_moves);
	if (plan.n > 0)
		code = carry_out(cli, v, &plan, true);
	else if (n_dir_moves == 0 || !out_is_for_people(cli))
		code = nothing_to_do(cli, "no matching reassignment is in progress");
	return code ? code : dirs_code;
}

static int cmd_replicas_cancel(struct cli *cli)
{
	struct topic_partition args[CLI_ARGS_MAX];
	struct view v;
	int code;

	for (int i = 0; i < cli->n_args; i++)
		if (!cli_partition_arg(cli, cli->args[i], &args[i]))
			return CLI_USAGE;
	if ((code = view_load_for_change(cli, &v)))
		return code;
	code = cancel_moves(cli, &v, args);
	view_fini(&v);
	return code;
}

const struct cmd replicas_commands[] = {
	{ "replicas status", "", 0, 0, "show the progress of partition reassignments",
	  "Moves between the log directories of a broker are printed before the list, or on\n"
	  "stderr if the output is for programs. A warning names damaged records that hold up\n"
	  "a move.",
	  "weir replicas status -w",
	  .json = "ReassignmentStatusList[partition:str replicas:[int] adding:[int] removing:[int] "
		  "in_sync:[int] behind:int?]",
	  .can_watch = true, .run = cmd_replicas_status },
	{ "replicas reassign", "", 0, 0, "move replicas to other brokers",
	  "Prints the old and new replicas, submits all reassignments at once and waits for them\n"
	  "to finish. That includes the moves to the log_dirs of a plan.",
	  "weir replicas reassign --topics orders --to 1,2,4 --throttle 50MB/s\nweir replicas "
	  "reassign --drain 3 --dry-run\nweir replicas reassign --plan plan.json",
	  .json = JSON_REASSIGNMENTS, .run = cmd_replicas_reassign,
	  .flags = { { "topics", 0, "TOPIC,...", "the topics to move; requires --to" },
		     { "to", 0, "ID,ID,...", "the brokers that may hold their replicas" },
		     { "drain", 0, "ID", "move every replica off this broker" },
		     { "plan", 0, "FILE", "a JSON file as for kafka-reassign-partitions" },
		     FLAGS_REASSIGN } },
	{ "replicas cancel", "[TOPIC-PARTITION...]", 0, CLI_ARGS_MAX,
	  "cancel reassignments that are in progress",
	  "Moves between log directories are cancelled too. Without arguments, all are.",
	  "weir replicas cancel\nweir replicas cancel orders-2", .json = JSON_REASSIGNMENTS,
	  .complete = COMPLETE_PARTITIONS, .run = cmd_replicas_cancel,
	  .flags = { FLAGS_REASSIGN } },
	{ "replicas rebalance", "", 0, 0, "spread replicas and leaders evenly over the brokers",
	  "Balances the number of replicas, or with --by-load their size and traffic. All moves\n"
	  "start at once; weir balancer apply moves a few at a time. Preview with --dry-run.",
	  "weir replicas rebalance --dry-run\nweir replicas rebalance --by-load --throttle 50MB/s",
	  .json = JSON_REASSIGNMENTS, .run = cmd_replicas_rebalance,
	  .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .flags = { { "by-load", 0, NULL, "use the balancer's plan: see weir balancer plan" },
		     FLAGS_REASSIGN } },
	{ "replicas set-factor", "TOPIC N", 2, 2, "change a topic's replication factor",
	  "Out-of-sync replicas are removed first. New ones go to the least loaded brokers.",
	  "weir replicas set-factor orders 3", .json = JSON_REASSIGNMENTS,
	  .complete = COMPLETE_TOPICS, .run = cmd_replicas_set_factor,
	  .flags = { FLAGS_REASSIGN } },
	{ 0 },
};
