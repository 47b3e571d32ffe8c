/* compat_reassign.c - kafka-reassign-partitions. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/placement/move.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/placement/move_dirs.h"

#include <inttypes.h>
#include <stdio.h>

const struct flag compat_reassign_flags[COMPAT_REASSIGN_FLAGS] = {
	{ "execute", 0, NULL, "Start the reassignment in --reassignment-json-file." },
	{ "verify", 0, NULL, "Show the progress of the file's reassignment; clears throttles." },
	{ "generate", 0, NULL, "Propose a reassignment of topics onto brokers." },
	{ "cancel", 0, NULL, "Cancel the file's active reassignments." },
	{ "list", 0, NULL, "List all active reassignments." },
	{ "reassignment-json-file", 0, "FILE", "{\"partitions\":[{\"topic\":...}]}" },
	{ "topics-to-move-json-file", 0, "FILE", "{\"topics\":[{\"topic\":\"t\"}]}" },
	{ "broker-list", 0, "1,2,3", "Brokers to move to, with --generate." },
	{ "throttle", 0, "BYTES/S", "Rate limit for moves between brokers." },
	{ "replica-alter-log-dirs-throttle", 0, "BYTES/S",
	  "Rate limit for moves between a broker's log directories." },
	{ "preserve-throttles", 0, NULL, "Leave throttles as they are." },
	{ "additional", 0, NULL, "With --execute: add to the active reassignments." },
	{ "disable-rack-aware", 0, NULL, "With --generate: ignore racks." },
	{ "disallow-replication-factor-change", 0, NULL,
	  "Refuse to change the replication factor." },
};

#define ASK_MS 3000

static int execute(struct cli *, struct view *, struct plan *);
static int verify(struct cli *, struct view *, struct plan *);
static int cancel(struct cli *, struct view *, struct plan *);
static int list(struct cli *, const struct view *);
static int generate(struct cli *, const struct view *);

static int fail(const char *why)
{
	printf("Error: %s\n", why);
	return CLI_FAILED;
}

int compat_reassign(struct cli *cli)
{
	static const char *const actions[] = { "generate", "execute", "verify", "cancel", "list" };
	const char *file = cli_flag(cli, "reassignment-json-file");
	bool needs_file = !cli_switch(cli, "generate") && !cli_switch(cli, "list");
	struct plan plan = { 0 };
	struct view v;
	int code;

	if (compat_count(cli, actions, ARRAY_LEN(actions)) != 1)
		return compat_usage(cli, "Command must include exactly one action: --cancel, "
					 "--execute, --generate, --list, --verify");
	if (!cli_flag(cli, "bootstrap") && !cli_flag(cli, "controller"))
		return compat_usage(
			cli, "Please specify either --bootstrap-controller or --bootstrap-server");
	if (needs_file && !file)
		return compat_usage(cli, "Missing required argument \"[reassignment-json-file]\"");
	if (needs_file && plan_read(cli, file, &plan))
		return fail(arena_printf(&cli->mem, "Unable to read file %s", file).at);
	if ((code = view_load_for_change(cli, &v)))
		return CLI_FAILED;
	if (cli_switch(cli, "execute"))
		code = execute(cli, &v, &plan);
	else if (cli_switch(cli, "verify"))
		code = verify(cli, &v, &plan);
	else if (cli_switch(cli, "cancel"))
		code = cancel(cli, &v, &plan);
	else
		code = cli_switch(cli, "list") ? list(cli, &v) : generate(cli, &v);
	view_fini(&v);
	return code;
}

static const struct image_partition *now_of(const struct view *v, const struct plan_item *p)
{
	const struct image_topic *t = image_topic_named(v->image, p->topic);

	return t ? image_partition(t, p->partition) : NULL;
}

static void print_ids(const struct image_ids *ids)
{
	for (int32_t i = 0; i < ids->n; i++)
		printf("%s%d", i ? "," : "", ids->v[i]);
}

/* "orders-0,orders-1": those for which it is true. */
static void print_partitions(const struct plan *plan, const bool *wanted)
{
	const char *comma = "";

	for (int i = 0; i < plan->n; i++) {
		if (wanted && !wanted[i])
			continue;
		printf("%s%.*s-%d", comma, (int)plan->v[i].topic.n, plan->v[i].topic.at,
		       plan->v[i].partition);
		comma = ",";
	}
	putchar('\n');
}

/* ---- the assignment as JSON ---------------------------------------------------------------- */

static struct cluster_parts load_log_dirs(struct cli *cli)
{
	struct cluster_parts all =
		cluster_request_all(cli, requests_build_describe_log_dirs(true, NULL), ASK_MS);

	for (int i = 0; i < all.n; i++)
		if (all.v[i].err)
			dispatch_warn_silent(cli, all.v[i].broker);
	return all;
}

static bool holds(const struct describe_log_dirs_response_result *d, struct str topic,
		  int32_t partition)
{
	for (int32_t t = 0; t < d->n_topics; t++) {
		if (!str_eq(d->topics[t].name, topic))
			continue;
		for (int32_t p = 0; p < d->topics[t].n_partitions; p++)
			if (d->topics[t].partitions[p].partition_index == partition &&
			    !d->topics[t].partitions[p].is_future_key)
				return true;
	}
	return false;
}

static struct str place_of(const struct cluster_parts *at, int32_t broker, struct str topic,
			   int32_t partition)
{
	for (int i = 0; at && i < at->n; i++) {
		const struct describe_log_dirs_response *dirs = at->v[i].call.out;

		if (at->v[i].broker != broker || at->v[i].err)
			continue;
		for (int32_t d = 0; d < dirs->n_results; d++)
			if (holds(&dirs->results[d], topic, partition))
				return dirs->results[d].log_dir;
	}
	return STR("any");
}

static void print_assignment(const struct plan *plan, bool old, const struct cluster_parts *at)
{
	fputs("{\"version\":1,\"partitions\":[", stdout);
	for (int i = 0; i < plan->n; i++) {
		const struct plan_item *p = &plan->v[i];
		const struct image_ids *ids = old ? &p->old : &p->replicas;

		printf("%s{\"topic\":\"%.*s\",\"partition\":%d,\"replicas\":[", i ? "," : "",
		       (int)p->topic.n, p->topic.at, p->partition);
		print_ids(ids);
		fputs("],\"log_dirs\":[", stdout);
		for (int32_t k = 0; k < ids->n; k++) {
			struct str dir = place_of(at, ids->v[k], p->topic, p->partition);

			printf("%s\"%.*s\"", k ? "," : "", (int)dir.n, dir.at);
		}
		fputs("]}", stdout);
	}
	puts("]}");
}

/* ---- execute ------------------------------------------------------------------------------- */

static int execute(struct cli *cli, struct view *v, struct plan *plan)
{
	const Weir__ReassignResults *results;
	struct cluster_parts at;
	int64_t rate;

	if (!cli_number(cli, "throttle", -1, &rate))
		return CLI_FAILED;
	for (int i = 0; i < plan->n; i++) {
		const struct image_partition *p = now_of(v, &plan->v[i]);

		if (!p || !plan->v[i].has_replicas)
			return fail("The partition reassignment contains partitions that do not "
				    "exist.");
		plan_compare(&plan->v[i], p);
	}
	if (move_dirs_check(cli, v->image, plan))
		return CLI_FAILED;
	at = load_log_dirs(cli);
	puts("Current partition replica assignment\n");
	print_assignment(plan, true, &at);
	puts("\nSave this to use as the --reassignment-json-file option during rollback");
	if (rate >= 0) {
		puts("Warning: You must run --verify periodically, until the reassignment "
		     "completes, to ensure the throttle is removed.");
		plan->rate = rate;
		printf("The inter-broker throttle limit was set to %" PRId64 " B/s\n", rate);
	}
	if (move_submit(cli, plan, false, &results))
		return CLI_FAILED;
	for (int i = 0; i < plan->n; i++)
		if (results->partitions[i]->code)
			return fail(arena_printf(&cli->mem,
						 "Error reassigning partition(s):\n%.*s-%d: %s",
						 (int)plan->v[i].topic.n, plan->v[i].topic.at,
						 plan->v[i].partition,
						 compat_message(cli, results->partitions[i]->code,
								results->partitions[i]->message))
					    .at);
	printf("Successfully started partition reassignment%s for ", plan->n == 1 ? "" : "s");
	print_partitions(plan, NULL);
	return move_dirs_begin(cli, v->image, plan) ? CLI_FAILED : CLI_OK;
}

/* ---- verify, cancel, list ------------------------------------------------------------------ */

static void clear_throttles(struct cli *cli, struct view *v, const struct plan *plan)
{
	struct str last = { 0 };
	int topics = 0;

	if (cli_switch(cli, "preserve-throttles"))
		return;
	printf("Clearing broker-level throttles on broker%s ", v->image->n_brokers == 1 ? "" : "s");
	for (int32_t i = 0; i < v->image->n_brokers; i++)
		printf("%s%d", i ? "," : "", v->image->brokers[i]->id);
	for (int i = 0; i < plan->n; i++)
		topics += i == 0 || !str_eq(plan->v[i].topic, plan->v[i - 1].topic);
	printf("\nClearing topic-level throttles on topic%s ", topics == 1 ? "" : "s");
	for (int i = 0; i < plan->n; i++) {
		if (str_eq(plan->v[i].topic, last))
			continue;
		printf("%s%.*s", i ? "," : "", (int)plan->v[i].topic.n, plan->v[i].topic.at);
		last = plan->v[i].topic;
	}
	putchar('\n');
	if (move_unthrottle(cli, v->image, plan))
		fputs("the throttles could not be cleared\n", stderr);
}

static bool same(const struct image_ids *a, const struct image_ids *b)
{
	return a->n == b->n && memcmp(a->v, b->v, (size_t)a->n * sizeof(a->v[0])) == 0;
}

static void verify_one(const struct plan_item *p, const struct image_partition *now)
{
	if (now && image_is_moving(now)) {
		printf("Reassignment of partition %.*s-%d is still in progress.\n", (int)p->topic.n,
		       p->topic.at, p->partition);
	} else if (now && same(&now->replicas, &p->replicas)) {
		printf("Reassignment of partition %.*s-%d is completed.\n", (int)p->topic.n,
		       p->topic.at, p->partition);
	} else {
		printf("There is no active reassignment of partition %.*s-%d, but replica set is ",
		       (int)p->topic.n, p->topic.at, p->partition);
		if (now)
			print_ids(&now->replicas);
		fputs(" rather than ", stdout);
		print_ids(&p->replicas);
		puts(".");
	}
}

static void verify_place(struct cli *cli, const struct replica_place *p)
{
	const char *name = arena_printf(&cli->mem, "%s-%d", cli_z(cli, p->topic), p->partition).at;

	if (replica_place_is_as_planned(p))
		printf("Reassignment of replica %s-%d completed successfully.\n", name, p->broker);
	else if (replica_place_is_moving_as_planned(p))
		printf("Reassignment of replica %s-%d is still in progress.\n", name, p->broker);
	else if (str_null(p->dir))
		printf("Partition %s cannot be found in any live log directory on broker %d.\n",
		       name, p->broker);
	else if (str_null(p->future))
		printf("Partition %s on broker %d is not being moved from log dir %s to %s.\n",
		       name, p->broker, text_of_user_str(cli, p->dir),
		       text_of_user_str(cli, p->planned));
	else
		printf("Partition %s on broker %d is being moved to log dir %s instead of %s.\n",
		       name, p->broker, text_of_user_str(cli, p->future),
		       text_of_user_str(cli, p->planned));
}

static int verify(struct cli *cli, struct view *v, struct plan *plan)
{
	struct replica_places places = replica_places_find_planned(cli, v->image, plan);
	int n_moving = move_count(v->image, plan);

	puts("Status of partition reassignment:");
	for (int i = 0; i < plan->n; i++)
		verify_one(&plan->v[i], now_of(v, &plan->v[i]));
	for (int i = 0; i < places.n; i++) {
		if (places.v[i].is_unknown)
			dispatch_warn_silent(cli, places.v[i].broker);
		verify_place(cli, &places.v[i]);
		n_moving += replica_place_is_moving_as_planned(&places.v[i]);
	}
	putchar('\n');
	if (n_moving == 0)
		clear_throttles(cli, v, plan);
	return CLI_OK;
}

static bool cancel_dir_moves(struct cli *cli, const struct view *v, const struct plan *plan)
{
	struct replica_places all = replica_places_find_planned(cli, v->image, plan),
			      moving = { 0 };

	for (int i = 0; i < all.n; i++)
		if (all.v[i].is_unknown)
			dispatch_warn_silent(cli, all.v[i].broker);
		else if (!str_null(all.v[i].future))
			replica_places_add(cli, &moving, &all.v[i]);
	if (move_dirs_cancel(cli, v->image, &moving))
		return false;
	for (int i = 0; i < moving.n; i++)
		printf("Successfully cancelled the move of replica %s-%d-%d to log dir %s.\n",
		       cli_z(cli, moving.v[i].topic), moving.v[i].partition, moving.v[i].broker,
		       text_of_user_str(cli, moving.v[i].future));
	if (moving.n == 0)
		fputs("None of the specified partition moves are active.", stdout);
	return true;
}

static int cancel(struct cli *cli, struct view *v, struct plan *plan)
{
	bool *active = arena_must(&cli->mem, (size_t)plan->n + 1);
	const Weir__ReassignResults *results;
	struct plan some = { 0 };

	for (int i = 0; i < plan->n; i++) {
		const struct image_partition *p = now_of(v, &plan->v[i]);

		active[i] = p && image_is_moving(p);
		if (active[i])
			plan_add(cli, &some, plan->v[i].topic, plan->v[i].partition, p,
				 &p->replicas);
	}
	if (some.n == 0) {
		puts("None of the specified partition reassignments are active.");
	} else {
		if (move_submit(cli, &some, true, &results))
			return CLI_FAILED;
		printf("Successfully cancelled partition reassignment%s for: ",
		       some.n == 1 ? "" : "s");
		print_partitions(plan, active);
	}
	if (!cancel_dir_moves(cli, v, plan))
		return CLI_FAILED;
	clear_throttles(cli, v, plan);
	return CLI_OK;
}

static int list(struct cli *cli, const struct view *v)
{
	struct view_walk w;
	bool any = false;

	(void)cli;
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		const struct image_partition *p = w.partition;

		if (!image_is_moving(p))
			continue;
		if (!any)
			puts("Current partition reassignments:");
		any = true;
		printf("%.*s-%d: replicas: ", (int)w.topic->name.n, w.topic->name.at, w.number);
		print_ids(&p->replicas);
		putchar('.');
		if (p->adding.n) {
			fputs(" adding: ", stdout);
			print_ids(&p->adding);
			putchar('.');
		}
		if (p->removing.n) {
			fputs(" removing: ", stdout);
			print_ids(&p->removing);
			putchar('.');
		}
		putchar('\n');
	}
	if (!any)
		puts("No partition reassignments found.");
	return CLI_OK;
}

/* ---- generate ------------------------------------------------------------------------------ */

/* Partitions that stay as they are belong into both lists, too. */
static int generate(struct cli *cli, const struct view *v)
{
	const char *file = cli_flag(cli, "topics-to-move-json-file"),
		   *brokers = cli_flag(cli, "broker-list"), **names;
	struct plan moves = { 0 }, all = { 0 };
	struct image_ids onto;
	struct view_walk w;
	struct cluster_parts at;
	int n, at_move = 0;

	if (!file || !brokers)
		return compat_usage(cli, "Missing required argument \"[%s]\"",
				    file ? "broker-list" : "topics-to-move-json-file");
	if (plan_read_topics(cli, file, &names, &n))
		return fail(arena_printf(&cli->mem, "Unable to read file %s", file).at);
	if (!cli_ids_arg(cli, brokers, onto.v, IMAGE_REPLICAS_MAX, &n) ||
	    (onto.n = n, plan_read_topics(cli, file, &names, &n)))
		return CLI_FAILED;
	if (!plan_onto(cli, v->image, names, n, &onto, &moves))
		return fail("The target replication factor cannot be reached with the brokers of "
			    "--broker-list.");
	plan_sort(&moves);
	view_walk_init(&w, v, names, n);
	while (view_walk_partition(&w)) {
		bool is_moved = at_move < moves.n &&
				str_eq(moves.v[at_move].topic, w.topic->name) &&
				moves.v[at_move].partition == w.number;
		struct image_ids stays = image_targets(w.partition);

		plan_add(cli, &all, w.topic->name, w.number, w.partition,
			 is_moved ? &moves.v[at_move++].replicas : &stays);
	}
	at = load_log_dirs(cli);
	puts("Current partition replica assignment");
	print_assignment(&all, true, &at);
	puts("\nProposed partition reassignment configuration");
	print_assignment(&all, false, NULL);
	return CLI_OK;
}
