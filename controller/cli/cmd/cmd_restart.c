/* cmd_restart.c - weir cluster can-restart: what would stop working while one node is down.
 *
 * Counted from the image: a partition loses the node from its ISR, and is then below
 * min.insync.replicas (acks=all is refused) or without a leader. */
#include "common/base/text.h"
#include "common/meta/health/findings.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/health.h"
#include "controller/cli/model/node_list.h"
#include "controller/cli/model/restart.h"

#include <stdio.h>

#define SHOWN 12 /* partitions in the answer for people, without --all */

struct verdict {
	int32_t node;
	bool is_broker, is_voter, is_safe; /* a node with both roles has one id */
	const char *unknown; /* NULL, or why it is not known to be safe although no harm is seen */
	int32_t below, offline, spared; /* spared: single replicas that --ignore-single lets pass */
	int32_t voters, left;           /* left: in service, without the node */
	int32_t missing;                /* another voter that is not in service; -1: none */
	bool is_missing_up;             /* it only lags */
};

static bool keeps_partitions(const struct verdict *d)
{
	return d->below + d->offline == 0;
}

static bool keeps_quorum(const struct verdict *d)
{
	return !d->is_voter || d->left > d->voters / 2;
}

static bool is_spared(const struct cli *cli, const struct view_walk *w)
{
	return w->partition->replicas.n == 1 && cli_switch(cli, "ignore-single");
}

static void judge_broker(struct cli *cli, const struct view *v, struct verdict *out)
{
	struct view_walk w;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		enum partition_harm harm = restart_judge_partition(&w, &out->node, 1);

		if (harm != HARM_NONE && is_spared(cli, &w))
			out->spared++;
		else if (harm == HARM_BELOW)
			out->below++;
		else if (harm == HARM_OFFLINE)
			out->offline++;
	}
}

static bool is_voter(const struct view *v, int32_t node)
{
	for (size_t i = 0; i < v->controller->n_voters; i++)
		if (v->controller->voters[i] == node)
			return true;
	return false;
}

static void print_harmed(struct cli *cli, const struct view *v, const struct verdict *d)
{
	int32_t shown = 0, more = 0;
	struct view_walk w;

	fputs("   ", stdout);
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		if (restart_judge_partition(&w, &d->node, 1) == HARM_NONE || is_spared(cli, &w))
			continue;
		if (shown == SHOWN && !cli_switch(cli, "all"))
			more++;
		else
			printf(" %.*s-%d", (int)w.topic->name.n, w.topic->name.at, w.number),
				shown++;
	}
	if (more)
		printf(" ... and %d more (--all)", more);
	putchar('\n');
}

/* Somebody's return may make it safe; who is down comes back when it is started. */
static void print_next(struct cli *cli, const struct view *v)
{
	const struct image_broker *down = NULL, *full = NULL;
	const char *remedy;

	for (int32_t i = 0; i < v->image->n_brokers && !down; i++)
		if (!image_broker_active(v->image, v->image->brokers[i]->id))
			down = v->image->brokers[i];
	for (int32_t i = 0; i < v->image->n_brokers && !full; i++)
		if (v->image->brokers[i]->full_dirs)
			full = v->image->brokers[i];
	remedy = down ? local_remedy(cli, v, down->id) : NULL;
	if (!down && full)
		printf("    next: free space on the full disk of broker %d: %s cluster health\n",
		       full->id, cli->program);
	else if (!down)
		printf("    next: %s isr list --shrunk\n", cli->program);
	else if (down->is_held)
		printf("    next: %s brokers unfence %d\n", cli->program, down->id);
	else if (down->hung_dirs)
		printf("    next: check the hung disk of broker %d: %s cluster health\n", down->id,
		       cli->program);
	else if (remedy)
		printf("    next: %s\n", remedy);
	else if (down->is_fenced)
		printf("    next: start broker %d again, then wait for it: %s isr watch\n",
		       down->id, cli->program);
	else
		printf("    next: wait for broker %d: %s isr watch\n", down->id, cli->program);
}

static void print_broker(struct cli *cli, const struct view *v, const struct verdict *d)
{
	if (keeps_partitions(d)) {
		printf("YES  broker %d can be stopped: every partition keeps a leader and "
		       "min.insync.replicas\n",
		       d->node);
		if (d->spared)
			printf("     except %d partition%s with one replica, as asked\n", d->spared,
			       d->spared == 1 ? "" : "s");
		return;
	}
	printf("%s  stopping broker %d would leave", text_colored(cli, OUT_RED, "NO"), d->node);
	if (d->below)
		printf(" %d partition%s below min.insync.replicas", d->below,
		       d->below == 1 ? "" : "s");
	if (d->offline)
		printf("%s %d partition%s without a leader", d->below ? " and" : "", d->offline,
		       d->offline == 1 ? "" : "s");
	puts(":");
	print_harmed(cli, v, d);
	print_next(cli, v);
}

static void print_controller(struct cli *cli, const struct view *v, const struct verdict *d)
{
	const char *remedy;

	if (keeps_quorum(d)) {
		printf("YES  controller %d can be stopped: %d of %d voters are left\n", d->node,
		       d->left, d->voters);
		return;
	}
	printf("%s  without controller %d, %d of %d voters would be left, which is not a majority: "
	       "metadata cannot change until it is back\n"
	       "    (brokers keep serving; no elections, no topic changes)\n",
	       text_colored(cli, OUT_RED, "NO"), d->node, d->left, d->voters);
	remedy = d->missing >= 0 ? local_remedy(cli, v, d->missing) : NULL;
	if (d->is_missing_up)
		printf("    next: wait until controller %d has caught up: %s quorum describe\n",
		       d->missing, cli->program);
	else if (remedy)
		printf("    next: %s\n", remedy);
	else if (findings_get(v->controller->findings, CHECK_CONTROLLER_DISKS))
		printf("    next: a controller's disk has stalled: %s cluster health\n",
		       cli->program);
	else if (d->missing >= 0)
		printf("    next: start controller %d again: %s quorum describe\n", d->missing,
		       cli->program);
	else
		printf("    next: add voters, so that the quorum tolerates a failure: %s quorum "
		       "add-voter -h\n",
		       cli->program);
}

static void print_json(struct cli *cli, const struct view *v, const struct verdict *d)
{
	struct json j = { 0 };
	struct view_walk w;

	json_object(&j, NULL);
	json_str(&j, "kind", STR("CanRestart"));
	json_i64(&j, "version", 1);
	json_i64(&j, "node", d->node);
	json_str(&j, "role", str_of(d->is_broker ? "broker" : "controller"));
	json_bool(&j, "safe", d->is_safe);
	json_str(&j, "result",
		 str_of(health_format_outcome(d->unknown   ? GRADE_UNKNOWN
					      : d->is_safe ? GRADE_OK
							   : GRADE_CRITICAL)));
	json_str(&j, "unknown", str_of(d->unknown));
	json_bool(&j, "loses_quorum", !keeps_quorum(d));
	json_i64(&j, "below_min_isr", d->below);
	json_i64(&j, "offline", d->offline);
	json_array(&j, "partitions");
	view_walk_init(&w, v, NULL, 0);
	while (d->is_broker && view_walk_partition(&w)) {
		enum partition_harm harm = restart_judge_partition(&w, &d->node, 1);

		if (harm == HARM_NONE || is_spared(cli, &w))
			continue;
		json_object(&j, NULL);
		json_str(&j, "topic", w.topic->name);
		json_i64(&j, "partition", w.number);
		json_str(&j, "harm", str_of(harm == HARM_BELOW ? "below_min_isr" : "offline"));
		json_ids(&j, "isr", w.partition->isr.v, w.partition->isr.n);
		json_i64(&j, "min_insync_replicas", census_min_isr(v->image, w.topic));
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

static void require_evidence(struct verdict *d, const char *gap)
{
	if (d->is_safe && gap) {
		d->is_safe = false;
		d->unknown = gap;
	}
}

static bool is_silent(const struct view *v, int32_t voter)
{
	for (size_t i = 0; i < v->controller->n_silent_voters; i++)
		if (v->controller->silent_voters[i] == voter)
			return true;
	return false;
}

static void count_voters(const struct view *v, const struct node_list *nodes, struct verdict *d)
{
	d->voters = (int32_t)v->controller->n_voters;
	d->missing = -1;
	for (int32_t i = 0; i < d->voters; i++) {
		int32_t id = v->controller->voters[i];
		const struct listed_node *voter = node_list_find(nodes, id, false);

		if (id == d->node)
			continue;
		if (nodes->is_current ? node_list_is_serving(v, voter) : !is_silent(v, id)) {
			d->left++;
		} else if (d->missing < 0) {
			d->missing = id;
			d->is_missing_up = voter && voter->is_up;
		}
	}
}

/* A saved file has neither the voters' lag nor the observers. */
static int judge_controller(struct cli *cli, const struct view *v, struct verdict *d)
{
	struct node_list nodes = { 0 };
	int code = cli_flag(cli, "saved") ? CLI_OK : node_list_load(cli, v, &nodes);

	if (code)
		return code;
	if (!d->is_voter && !node_list_find(&nodes, d->node, false))
		return cli_fail(cli, CLI_MISSING,
				"no node %d: it is neither a broker (weir brokers list) nor a "
				"controller",
				d->node);
	count_voters(v, &nodes, d);
	return CLI_OK;
}

static int judge(struct cli *cli, const struct view *v, struct verdict *d)
{
	struct health_facts facts = health_get_facts(cli, v);
	int code;

	d->is_broker = image_broker(v->image, d->node) != NULL;
	if (!d->is_broker && !view_is_complete(v)) { /* a broker's metadata lacks the voters */
		d->unknown = evidence_assess_controller(&cli->mem, &facts).gap;
		return CLI_OK;
	}
	d->is_voter = view_is_complete(v) && is_voter(v, d->node) &&
		      !(d->is_broker && cli_switch(cli, "broker-only"));
	if (d->is_broker)
		judge_broker(cli, v, d);
	if ((d->is_voter || !d->is_broker) && (code = judge_controller(cli, v, d)))
		return code;
	d->is_safe = keeps_partitions(d) && keeps_quorum(d);
	if (d->is_broker)
		require_evidence(d, restart_find_doubt(cli, v, d->node));
	if (d->is_voter || !d->is_broker)
		require_evidence(d, evidence_assess_controller(&cli->mem, &facts).gap);
	return CLI_OK;
}

/* A refusal shows only its reasons. */
static void print_verdict(struct cli *cli, const struct view *v, const struct verdict *d)
{
	if (d->is_broker && (d->is_safe || !keeps_partitions(d)))
		print_broker(cli, v, d);
	if (d->is_voter && (d->is_safe || !keeps_quorum(d)))
		print_controller(cli, v, d);
	if (d->is_broker && !keeps_quorum(d))
		puts("    If the controller with this id keeps running, add --broker-only");
	if (!d->is_broker && !d->is_voter)
		printf("YES  controller %d can be stopped: it does not vote\n", d->node);
}

int cmd_cluster_can_restart(struct cli *cli)
{
	struct verdict d = { 0 };
	struct view v;
	int code;

	if (parse_i32(str_of(cli->args[0]), &d.node))
		return cli_fail(cli, CLI_USAGE, "%s is not a node: write its id, for example 2",
				cli->args[0]);
	if ((code = health_load_fresh_view(cli, METADATA_BASIC, &v)))
		return code;
	if ((code = judge(cli, &v, &d)))
		goto out;
	if (!out_is_for_people(cli))
		print_json(cli, &v, &d);
	else if (d.unknown)
		printf("%s  whether node %d can be stopped: %s\n    next: %s cluster health\n",
		       text_colored(cli, OUT_YELLOW, "UNKNOWN"), d.node,
		       text_of_user(cli, d.unknown), cli->program);
	else
		print_verdict(cli, &v, &d);
	code = d.is_safe        ? CLI_OK
	       : cli->only_part ? CLI_DENIED
	       : d.unknown      ? CLI_UNREACHABLE
				: CLI_UNSAFE;
out:
	view_fini(&v);
	return code;
}
