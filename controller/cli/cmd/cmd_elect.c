/* cmd_elect.c - weir leaders elect, balance, move.
 *
 * An unclean election needs two flags, because it can lose records; what each partition looked like
 * before is kept to say what changed. */
#include "common/base/text.h"
#include "common/meta/config/balancer_conf.h"
#include "common/meta/demotion.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/unclean_loss.h"
#include "controller/cli/model/placement/move.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/unclean.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/dry_run.h"

#include <inttypes.h>
#include <stdio.h>

#define ASKED_AT_ONCE 10000
#define KEPT_SHOWN_MAX 10

enum { TYPE_PREFERRED, TYPE_UNCLEAN };

static int build(struct cli *, Weir__ElectLeaders *);
static int elect_to(struct cli *, const char *text);
static void add_partition(struct cli *, Weir__ElectLeaders *, struct str topic, int32_t partition);
static int elect_unclean(struct cli *, const struct view *, const Weir__ElectLeaders *asked);
static int elect_these(struct cli *, const struct view *before, const struct view *order,
		       const Weir__ElectLeaders *);
static int ask(struct cli *, const Weir__ElectLeaders *, Weir__ElectResults *);
static void add_results(struct cli *, const Weir__ElectResults *more, Weir__ElectResults *);
static const char *standing(struct cli *, const struct image_partition *);
static int tell_intent(struct cli *, const struct view *, const Weir__ElectLeaders *);
static int report(struct cli *, const struct view *before, const struct view *order,
		  const Weir__ElectResults *, int64_t took_ms);

int cmd_leaders_elect(struct cli *cli)
{
	Weir__ElectLeaders elect = WEIR__ELECT_LEADERS__INIT;
	struct view before;
	int code;

	if (cli_flag(cli, "to"))
		return elect_to(cli, cli_flag(cli, "to"));
	if ((code = build(cli, &elect)))
		return code;
	if ((code = view_load_for_change(cli, &before)))
		return code;
	if (cli_switch(cli, "dry-run"))
		code = tell_intent(cli, &before, &elect);
	else if (elect.type == TYPE_UNCLEAN)
		code = elect_unclean(cli, &before, &elect);
	else
		code = elect_these(cli, &before, &before, &elect);
	view_fini(&before);
	return code;
}

/* First what would be lost, then the refusal that says what to add.  With the flag it goes to
 * stderr where programs read: stdout is the answer.  What was shown is what the request agrees to.
 */
static int tell_loss(struct cli *cli, const struct view *v, Weir__ElectLeaders *needed)
{
	bool allowed = cli_switch(cli, "allow-data-loss");

	if (!allowed || out_is_for_people(cli))
		(void)unclean_loss_print(cli, v, needed);
	else
		unclean_loss_measure(cli, v, needed);
	if (allowed)
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"an unclean election discards records that only the lost replicas have; to "
			"accept that, add --allow-data-loss");
}

/* Where somebody leads, nothing is asked for and nothing is lost. */
static int elect_unclean(struct cli *cli, const struct view *v, const Weir__ElectLeaders *asked)
{
	Weir__ElectResults results = WEIR__ELECT_RESULTS__INIT;
	int64_t began_ms = cli_now_ms();
	Weir__ElectLeaders needed;
	int code = CLI_OK;

	unclean_needed(cli, v, asked, &needed);
	if (needed.n_partitions && !(code = tell_loss(cli, v, &needed))) {
		began_ms = cli_now_ms();
		code = ask(cli, &needed, &results);
	}
	if (code)
		return code;
	return report(cli, v, NULL, unclean_answers(cli, v, asked, &results),
		      cli_now_ms() - began_ms);
}

static const struct image_partition *partition_of(const struct view *v,
						  const Weir__ElectPartition *p)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(p->topic));

	return t ? image_partition(t, p->partition) : NULL;
}

/* The dry run of an unclean election of partitions that have leaders. */
static void tell_leaders(const struct view *v, const Weir__ElectLeaders *elect)
{
	for (size_t i = 0; i < elect->n_partitions; i++)
		printf("%s-%d has leader %d; no election is needed\n", elect->partitions[i]->topic,
		       elect->partitions[i]->partition,
		       partition_of(v, elect->partitions[i])->leader);
	if (elect->all)
		puts("every partition has a leader; no election is needed");
}

/* ---- balance, move ------------------------------------------------------------------------- */

/* The partitions that their preferred replica does not lead. */
static void list_not_preferred(struct cli *cli, const struct view *v, const struct plan *only,
			       bool needs_sync, Weir__ElectLeaders *out)
{
	size_t cap = 1;
	struct view_walk w;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w))
		cap++;
	out->type = TYPE_PREFERRED;
	out->partitions = arena_must(&cli->mem, cap * sizeof(*out->partitions));
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		const struct image_partition *p = w.partition;

		if (p->replicas.n && p->leader != p->replicas.v[0] &&
		    (image_ids_has(&p->isr, p->replicas.v[0]) ? p->leader >= 0 : !needs_sync) &&
		    (!only || plan_has(only, w.topic->name, w.number)))
			add_partition(cli, out, w.topic->name, w.number);
	}
}

static const struct out_column columns[] = {
	{ "TOPIC", "topic", OUT_LEFT },
	{ "P", "partition", OUT_RIGHT },
	{ "RESULT", "result", OUT_LEFT },
	{ "ERROR", "error", OUT_LEFT },
	{ "OLD LEADER", "old_leader", OUT_RIGHT },
	{ "OLD EPOCH", "old_leader_epoch", OUT_RIGHT },
	{ "LEADER", "leader", OUT_RIGHT },
	{ "EPOCH", "leader_epoch", OUT_RIGHT },
};

static void print_intent(struct cli *cli, const struct view *v, const Weir__ElectLeaders *e)
{
	struct out o;

	out_begin(&o, cli, "ElectionList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < e->n_partitions; i++) {
		const struct image_topic *t =
			image_topic_named(v->image, str_of(e->partitions[i]->topic));
		const struct image_partition *p = image_partition(t, e->partitions[i]->partition);

		out_str(&o, t->name);
		out_i64(&o, e->partitions[i]->partition);
		out_z(&o, "would be elected");
		out_none(&o);
		out_i64(&o, p->leader);
		out_i64(&o, p->leader_epoch);
		out_i64(&o, p->replicas.v[0]);
		out_i64(&o, p->leader_epoch + 1);
	}
	out_end(&o);
}

/* For a dry run.  True: the controller would not elect the broker; the first few are named. */
static bool report_unelectable(struct cli *cli, const struct view *v, struct str topic,
			       int32_t number, int32_t broker, size_t *n_failed)
{
	const struct image_partition *p =
		image_partition(image_topic_named(v->image, topic), number);
	const char *obstacle = image_ids_has(&p->isr, broker)
				       ? demotion_find_obstacle(v->image, p, broker)
				       : "not in sync";

	if (!obstacle || p->leader == broker)
		return false;
	if (++*n_failed <= KEPT_SHOWN_MAX)
		(void)cli_fail(
			cli, CLI_FAILED,
			"cannot elect a leader for %s%s: broker %d, the preferred replica, is %s",
			cli_name_partition(cli, topic, number), standing(cli, p), broker, obstacle);
	return true;
}

/* Removes the preferred elections that would fail, and returns their number. */
static size_t drop_unelectable(struct cli *cli, const struct view *v, Weir__ElectLeaders *e)
{
	size_t n = 0, n_failed = 0;

	for (size_t i = 0; i < e->n_partitions; i++) {
		Weir__ElectPartition *p = e->partitions[i];

		if (!report_unelectable(cli, v, str_of(p->topic), p->partition,
					partition_of(v, p)->replicas.v[0], &n_failed))
			e->partitions[n++] = p;
	}
	if (n_failed > KEPT_SHOWN_MAX)
		fprintf(stderr, "%zu more elections would fail\n", n_failed - KEPT_SHOWN_MAX);
	e->n_partitions = n;
	return n_failed;
}

/* The exit code that the election would have. */
static int predict_code(const Weir__ElectLeaders *asked, size_t n_elected, size_t n_failed)
{
	if (n_failed == 0)
		return CLI_OK;
	return n_elected > 0 || asked->n_partitions > n_failed ? CLI_PARTLY : CLI_FAILED;
}

static int predict_preferred(struct cli *cli, const struct view *v, const Weir__ElectLeaders *asked,
			     Weir__ElectLeaders would)
{
	size_t n_failed = drop_unelectable(cli, v, &would);

	if (would.n_partitions > 0 || !out_is_for_people(cli))
		print_intent(cli, v, &would);
	else if (n_failed == 0)
		puts("no leader needs to move: every available preferred replica leads");
	return predict_code(asked, would.n_partitions, n_failed);
}

/* --dry-run: the records that an unclean election would lose, or the leaders to be elected. */
static int tell_intent(struct cli *cli, const struct view *v, const Weir__ElectLeaders *asked)
{
	Weir__ElectLeaders would = WEIR__ELECT_LEADERS__INIT;
	struct plan only = { 0 };
	size_t n_failed = 0;

	for (size_t i = 0; i < asked->n_partitions; i++) {
		const Weir__ElectPartition *p = asked->partitions[i];
		const struct image_partition *now = partition_of(v, p);

		if (!now)
			return cli_fail(cli, CLI_MISSING,
					"there is no %s-%d (UNKNOWN_TOPIC_OR_PARTITION)", p->topic,
					p->partition);
		plan_add(cli, &only, str_of(p->topic), p->partition, now, &now->replicas);
	}
	dry_run_require_alter_cluster(cli);
	if (asked->type == TYPE_UNCLEAN) {
		unclean_needed(cli, v, asked, &would);
		if (!out_is_for_people(cli) || would.n_partitions)
			n_failed = unclean_loss_print(cli, v, &would);
		else
			tell_leaders(v, asked);
		return predict_code(asked, would.n_partitions - n_failed, n_failed);
	}
	list_not_preferred(cli, v, asked->n_partitions ? &only : NULL, false, &would);
	return predict_preferred(cli, v, asked, would);
}

/* `order` has the preferred replicas that are to lead. */
static int elect_these(struct cli *cli, const struct view *before, const struct view *order,
		       const Weir__ElectLeaders *elect)
{
	Weir__ElectResults results = WEIR__ELECT_RESULTS__INIT;
	int64_t began_ms = cli_now_ms();
	int code = ask(cli, elect, &results);

	return code ? code : report(cli, before, order, &results, cli_now_ms() - began_ms);
}

/* Many partitions are asked for in several requests: one has its limits, and so has a frame. */
static int ask(struct cli *cli, const Weir__ElectLeaders *elect, Weir__ElectResults *out)
{
	size_t at = 0;

	do {
		Weir__Request request = WEIR__REQUEST__INIT;
		Weir__ElectLeaders piece = *elect;
		Weir__Response *response;
		int code;

		piece.partitions += at;
		piece.n_partitions = size_min(elect->n_partitions - at, ASKED_AT_ONCE);
		piece.has_timeout_ms = true;
		piece.timeout_ms = cli_wait_ms(cli);
		request.body_case = WEIR__REQUEST__BODY_ELECT_LEADERS;
		request.elect_leaders = &piece;
		if ((code = link_call(cli, &request, "elect leaders", &response)))
			return code;
		if (response->body_case != WEIR__RESPONSE__BODY_ELECTIONS)
			return link_fail_unexpected(cli, "elect leaders");
		add_results(cli, response->elections, out);
		at += piece.n_partitions;
	} while (at < elect->n_partitions);
	return CLI_OK;
}

static void add_results(struct cli *cli, const Weir__ElectResults *more, Weir__ElectResults *out)
{
	size_t n = out->n_partitions + more->n_partitions;
	Weir__ElectResult **v = arena_must(&cli->mem, n * sizeof(*v) + 1);

	if (out->n_partitions)
		memcpy(v, out->partitions, out->n_partitions * sizeof(*v));
	if (more->n_partitions)
		memcpy(v + out->n_partitions, more->partitions, more->n_partitions * sizeof(*v));
	out->partitions = v;
	out->n_partitions = n;
}

int cmd_leaders_balance(struct cli *cli)
{
	Weir__ElectLeaders elect = WEIR__ELECT_LEADERS__INIT;
	struct view v;
	int code = view_load_for_change(cli, &v);

	if (code)
		return code;
	list_not_preferred(cli, &v, NULL, true, &elect);
	if (elect.n_partitions > 0 && cli_switch(cli, "dry-run"))
		dry_run_require_alter_cluster(cli);
	if (elect.n_partitions == 0 || cli_switch(cli, "dry-run"))
		code = predict_preferred(cli, &v, &elect, elect);
	else
		code = elect_these(cli, &v, &v, &elect);
	view_fini(&v);
	return code;
}

/* Also lists a partition whose new first replica has failed meanwhile, so that it is reported. */
static int list_unmoved(struct cli *cli, const struct view *v, const struct plan *plan,
			Weir__ElectLeaders *out)
{
	out->type = TYPE_PREFERRED;
	out->partitions = arena_must(&cli->mem, (size_t)(plan->n + 1) * sizeof(*out->partitions));
	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++) {
		const struct image_topic *t = image_topic_named(v->image, item->topic);
		const struct image_partition *p = t ? image_partition(t, item->partition) : NULL;

		if (p && p->replicas.v[0] != item->replicas.v[0])
			return cli_fail(cli, CLI_FAILED,
					"the replicas of %s-%d were changed again meanwhile, so no "
					"leader was elected; see: weir events %s",
					cli_z(cli, item->topic), item->partition,
					cli_z(cli, item->topic));
		if (!p || p->leader != item->replicas.v[0])
			add_partition(cli, out, item->topic, item->partition);
	}
	return CLI_OK;
}

/* The order of the replicas is changed first, so that the broker does not get its leaders back with
 * the next balancing. */
static int move_leaders(struct cli *cli, struct view *v, struct plan *plan)
{
	Weir__ElectLeaders elect = WEIR__ELECT_LEADERS__INIT;
	const Weir__ReassignResults *results;
	struct view after;
	int code = move_submit(cli, plan, false, &results);

	for (size_t i = 0; !code && i < results->n_partitions; i++)
		if (results->partitions[i]->code)
			code = cli_fail_code(
				cli, results->partitions[i]->code,
				str_of(results->partitions[i]->message
					       ? results->partitions[i]->message
					       : kerr_text(results->partitions[i]->code)),
				"%s-%d", results->partitions[i]->topic,
				results->partitions[i]->partition);
	if (code || (code = view_load_for_change(cli, &after)))
		return code;
	code = list_unmoved(cli, &after, plan, &elect);
	if (!code && elect.n_partitions > 0)
		code = elect_these(cli, v, &after, &elect);
	else if (!code && out_is_for_people(cli))
		puts("no leader needs to move");
	else if (!code)
		print_intent(cli, &after, &elect);
	view_fini(&after);
	return code;
}

/* The balancer leaves the reordered partitions alone, but evens out the traffic with the others. */
static void warn_of_balancer(const struct image *im, int32_t id)
{
	if (im->is_balancer_paused || image_broker(im, id)->is_drained ||
	    (balancer_conf_of(im).mode != BALANCER_AUTO && !im->is_balancer_applying))
		return;
	fprintf(stderr,
		"warning: the balancer is active, and may make broker %d the leader of other "
		"partitions. To prevent that: weir brokers drain %d, or weir balancer pause, which "
		"also stops the repair of lost replicas\n",
		id, id);
}

/* Names the partitions that the plan leaves with the broker.  Only those with another replica are
 * failures: nothing could be done for the others. */
static int report_kept_leaders(struct cli *cli, const struct view *v, const struct plan *plan,
			       int32_t id)
{
	int n_kept = 0, n_failed = 0;
	struct view_walk w;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		const struct image_partition *p = w.partition;

		if (p->leader != id || plan_find_sorted(plan, w.topic->name, w.number))
			continue;
		n_failed += p->replicas.n > 1;
		if (++n_kept <= KEPT_SHOWN_MAX)
			fprintf(stderr, "warning: %s-%d keeps its leader: %s%s\n",
				cli_z(cli, w.topic->name), w.number,
				p->replicas.n == 1 ? "it has no other replica"
				: p->isr.n == 1    ? "no other replica is in sync"
						   : "no other in-sync replica can take over",
				standing(cli, p));
	}
	if (n_kept > KEPT_SHOWN_MAX)
		fprintf(stderr, "warning: %d more keep their leader\n", n_kept - KEPT_SHOWN_MAX);
	if (n_failed == 0)
		return CLI_OK;
	return cli_fail(cli, plan->n > 0 ? CLI_PARTLY : CLI_FAILED,
			"broker %d remains the leader of %d of the replicated partitions; for the "
			"cause, see: "
			"weir cluster health",
			id, n_failed);
}

int cmd_leaders_move(struct cli *cli)
{
	const char *from = cli_flag(cli, "from");
	struct plan plan = { 0 };
	struct view v;
	int32_t id;
	int code;

	if (!from || parse_i32(str_of(from), &id))
		return cli_fail(cli, CLI_USAGE,
				"name the broker to move leaders away from: add --from ID");
	if ((code = view_load_for_change(cli, &v)))
		return code;
	if (!image_broker(v.image, id)) {
		code = cli_fail(cli, CLI_MISSING, "no broker %d; see: weir brokers list", id);
		goto out;
	}
	plan_demote(cli, v.image, id, &plan);
	if (plan.n > 0 && cli_switch(cli, "dry-run"))
		dry_run_require_alter_cluster(cli);
	if (plan.n == 0 && out_is_for_people(cli))
		printf("broker %d is neither the leader nor the preferred leader of any partition "
		       "that another in-sync replica could lead\n",
		       id);
	else if (plan.n == 0 || cli_switch(cli, "dry-run"))
		move_print_plan(cli, &plan);
	else
		code = move_leaders(cli, &v, &plan);
	if (code)
		goto out;
	warn_of_balancer(v.image, id);
	plan_sort(&plan);
	code = report_kept_leaders(cli, &v, &plan, id);
out:
	view_fini(&v);
	return code;
}

/* The replica becomes the first of the list, so that it stays leader; it must be in sync. */
static int plan_first(struct cli *cli, const struct view *v, const char *name, int32_t to,
		      struct plan *plan)
{
	const struct image_partition *p = NULL;
	const struct image_topic *t;
	struct topic_partition tp;
	struct image_ids order;
	int32_t at = 0;

	if (!cli_partition_arg(cli, name, &tp))
		return CLI_USAGE;
	t = image_topic_named(v->image, tp.topic);
	p = t ? image_partition(t, tp.partition) : NULL;
	if (!p)
		return cli_fail(cli, CLI_MISSING, "there is no %s (UNKNOWN_TOPIC_OR_PARTITION)",
				name);
	order = image_targets(p);
	while (at < order.n && order.v[at] != to)
		at++;
	if (at == order.n && image_ids_has(&p->removing, to))
		return cli_fail(cli, CLI_UNSAFE,
				"cannot elect %d for %s: this replica is being moved away", to,
				name);
	if (!image_ids_has(&p->isr, to) || at == order.n)
		return cli_fail(cli, CLI_UNSAFE,
				"cannot elect %d for %s: it is not in the ISR {%s} "
				"(ELIGIBLE_LEADERS_NOT_AVAILABLE); watch: weir partitions describe "
				"%s -w",
				to, name, text_of_ids(cli, p->isr.v, p->isr.n), name);
	memmove(&order.v[1], &order.v[0], (size_t)at * sizeof(order.v[0]));
	order.v[0] = to;
	plan_add(cli, plan, t->name, tp.partition, p, &order);
	return CLI_OK;
}

static int predict_plan(struct cli *cli, const struct view *v, const struct plan *plan, int32_t to)
{
	size_t n_failed = 0;

	move_print_plan(cli, plan);
	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		(void)report_unelectable(cli, v, item->topic, item->partition, to, &n_failed);
	if (n_failed == 0)
		return CLI_OK;
	return n_failed < (size_t)plan->n ? CLI_PARTLY : CLI_FAILED;
}

static int elect_to(struct cli *cli, const char *text)
{
	struct plan plan = { 0 };
	struct view v;
	int32_t to;
	int code;

	if (parse_i32(str_of(text), &to) || cli->n_args == 0 || cli_switch(cli, "unclean"))
		return cli_fail(cli, CLI_USAGE,
				"--to ID needs a broker id and one or more partitions, and cannot "
				"be combined with --unclean");
	if ((code = view_load_for_change(cli, &v)))
		return code;
	for (int i = 0; !code && i < cli->n_args; i++)
		code = plan_first(cli, &v, cli->args[i], to, &plan);
	if (!code && cli_switch(cli, "dry-run")) {
		dry_run_require_alter_cluster(cli);
		code = predict_plan(cli, &v, &plan, to);
	} else if (!code) {
		code = move_leaders(cli, &v, &plan);
	}
	view_fini(&v);
	return code;
}

/* ---- elect --------------------------------------------------------------------------------- */

static void add_partition(struct cli *cli, Weir__ElectLeaders *out, struct str topic,
			  int32_t partition)
{
	Weir__ElectPartition *p = out->partitions[out->n_partitions++] =
		arena_must(&cli->mem, sizeof(*p));

	weir__elect_partition__init(p);
	p->topic = (char *)(uintptr_t)cli_z(cli, topic);
	p->partition = partition;
}

static int build(struct cli *cli, Weir__ElectLeaders *out)
{
	bool all = cli_switch(cli, "all"), unclean = cli_switch(cli, "unclean");

	if (all == (cli->n_args > 0))
		return cli_fail(
			cli, CLI_USAGE,
			"name partitions (orders-0 orders-1), or add --all for every partition");
	if (unclean && cli_switch(cli, "preferred"))
		return cli_fail(cli, CLI_USAGE, "--preferred and --unclean cannot be combined");
	out->type = unclean ? TYPE_UNCLEAN : TYPE_PREFERRED;
	out->has_all = true;
	out->all = all;
	out->partitions =
		arena_must(&cli->mem, (size_t)(cli->n_args + 1) * sizeof(*out->partitions));
	for (int i = 0; i < cli->n_args; i++) {
		struct topic_partition tp;

		if (!cli_partition_arg(cli, cli->args[i], &tp))
			return CLI_USAGE;
		add_partition(cli, out, tp.topic, tp.partition);
	}
	return CLI_OK;
}

static const struct image_partition *find(const struct view *v, const Weir__ElectResult *r)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(r->topic));

	return t && r->partition < t->n_partitions ? image_partition(t, r->partition) : NULL;
}

static const char *leader_text(struct cli *cli, const struct image_partition *p)
{
	return !p || p->leader < 0 ? "none" : arena_printf(&cli->mem, "%d", p->leader).at;
}

/* " (leader 2, ISR {2,3} of {1,2,3})" */
static const char *standing(struct cli *cli, const struct image_partition *p)
{
	if (!p)
		return "";
	return arena_printf(&cli->mem, " (leader %s, ISR {%s} of {%s})", leader_text(cli, p),
			    text_of_ids(cli, p->isr.v, p->isr.n),
			    text_of_ids(cli, p->replicas.v, p->replicas.n))
		.at;
}

static void leader_cells(struct out *o, const struct image_partition *was,
			 const struct image_partition *is)
{
	const struct image_partition *both[] = { was, is };

	for (size_t i = 0; i < ARRAY_LEN(both); i++) {
		out_i64(o, both[i] ? both[i]->leader : -1);
		out_i64(o, both[i] ? both[i]->leader_epoch : -1);
	}
}

static void result_row(struct out *o, const Weir__ElectResult *r)
{
	bool failed = r->code != KERR_NONE && r->code != KERR_ELECTION_NOT_NEEDED;

	out_z(o, r->topic);
	out_i64(o, r->partition);
	out_z(o, failed ? "failed" : r->code ? "stays" : "elected");
	if (failed)
		out_z(o, kerr_name(r->code));
	else
		out_none(o);
}

static void print_sentence(struct cli *cli, const Weir__ElectResult *r,
			   const struct image_partition *was, const struct image_partition *is,
			   int64_t took_ms)
{
	if (r->code == KERR_ELECTION_NOT_NEEDED)
		printf("%s-%d   leader stays %s\n", r->topic, r->partition, leader_text(cli, is));
	else if (r->code == KERR_NONE && was && is)
		printf("%s-%d   leader %s -> %s   epoch %d -> %d   took %" PRId64 "ms\n", r->topic,
		       r->partition, leader_text(cli, was), leader_text(cli, is), was->leader_epoch,
		       is->leader_epoch, took_ms);
}

/* The controller responds when the brokers know of the election, or have failed.  The new leader
 * may be one that failed. */
static Weir__ElectResult check_result(const Weir__ElectResult *r, const struct view *order,
				      const struct image_partition *is)
{
	const struct image_partition *wanted = order ? find(order, r) : NULL;
	Weir__ElectResult checked = *r;

	if (!wanted || !is || is->leader == wanted->replicas.v[0])
		return checked;
	if (r->code == KERR_NONE) {
		checked.code = KERR_PREFERRED_LEADER_NOT_AVAILABLE;
		checked.message =
			(char *)(uintptr_t)"The elected replica has lost the leadership again.";
	} else if (r->code == KERR_ELECTION_NOT_NEEDED) {
		checked.code = KERR_PREFERRED_LEADER_NOT_AVAILABLE;
		checked.message = (char *)(uintptr_t)"The preferred replica was changed meanwhile.";
	}
	return checked;
}

/* Prints old and new leaders, from the metadata after the response.  `order` is NULL for an unclean
 * election. */
static int report(struct cli *cli, const struct view *before, const struct view *order,
		  const Weir__ElectResults *results, int64_t took_ms)
{
	size_t failed = 0;
	struct view after;
	struct out o;
	int code = view_load_for_change(cli, &after);

	if (code)
		return code;
	out_begin(&o, cli, "ElectionList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < results->n_partitions; i++) {
		const struct image_partition *was = find(before, results->partitions[i]);
		const struct image_partition *is = find(&after, results->partitions[i]);
		const Weir__ElectResult checked = check_result(results->partitions[i], order, is);
		const Weir__ElectResult *r = &checked;

		result_row(&o, r);
		leader_cells(&o, was, is);
		if (out_is_for_people(cli))
			print_sentence(cli, r, was, is, took_ms);
		if (r->code == KERR_NONE || r->code == KERR_ELECTION_NOT_NEEDED)
			continue;
		code = cli_fail_code(cli, r->code,
				     str_of(r->message ? r->message : kerr_text(r->code)),
				     "cannot elect a leader for %s-%d%s", r->topic, r->partition,
				     standing(cli, is));
		failed++;
	}
	if (out_is_for_people(cli) && results->n_partitions == 0)
		puts("no leader needs to move");
	if (out_is_for_people(cli))
		out_drop(&o);
	else
		out_end(&o);
	view_fini(&after);
	return failed && failed < results->n_partitions ? CLI_PARTLY : code;
}
