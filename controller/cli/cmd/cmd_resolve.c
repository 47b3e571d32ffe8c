/* cmd_resolve.c - weir partitions resolve: chooses between two logs that both have acknowledged
 * records at the same offsets (controller/core/ctl_divergence.c). */
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

static const struct out_column columns[] = {
	{ "TOPIC", "topic", OUT_LEFT },    { "P", "partition", OUT_RIGHT },
	{ "LEADER", "leader", OUT_RIGHT }, { "FOLLOWER", "follower", OUT_RIGHT },
	{ "RESULT", "result", OUT_LEFT },
};

static const struct image_partition *find_partition(const struct view *v, struct str topic,
						    int32_t number)
{
	const struct image_topic *t = image_topic_named(v->image, topic);

	return t ? image_partition(t, number) : NULL;
}

static void add_conflict(struct cli *cli, Weir__ElectLeaders *m, struct topic_partition at,
			 const struct image_partition *p)
{
	Weir__ElectPartition *one = arena_must(&cli->mem, sizeof(*one));
	const char *keep = cli_flag(cli, "keep");

	weir__elect_partition__init(one);
	one->topic = (char *)(uintptr_t)cli_z(cli, at.topic);
	one->partition = at.partition;
	one->has_keep = true;
	one->keep = keep && strcmp(keep, "follower") == 0 ? p->conflict : p->leader;
	m->partitions[m->n_partitions++] = one;
}

/* The partitions of the command line, or all that have a conflict. */
static int collect_conflicts(struct cli *cli, const struct view *v, Weir__ElectLeaders *m)
{
	size_t cap = (size_t)cli->n_args + 1;
	struct view_walk w;

	for (view_walk_init(&w, v, NULL, 0); view_walk_partition(&w);)
		cap += w.partition->has_conflict;
	m->partitions = arena_must(&cli->mem, cap * sizeof(*m->partitions));
	for (view_walk_init(&w, v, NULL, 0); cli->n_args == 0 && view_walk_partition(&w);)
		if (w.partition->has_conflict)
			add_conflict(cli, m, (struct topic_partition){ w.topic->name, w.number },
				     w.partition);
	for (int i = 0; i < cli->n_args; i++) {
		const struct image_partition *p;
		struct topic_partition at;

		if (!cli_partition_arg(cli, cli->args[i], &at))
			return CLI_USAGE;
		if (!(p = find_partition(v, at.topic, at.partition)))
			return cli_fail(cli, CLI_MISSING,
					"no partition %s; see: weir partitions list", cli->args[i]);
		if (p->has_conflict)
			add_conflict(cli, m, at, p);
	}
	return CLI_OK;
}

/* results NULL: nothing was requested. */
static int print_conflicts(struct cli *cli, const struct view *v, const Weir__ElectLeaders *m,
			   const Weir__ElectResults *results)
{
	size_t n_failed = 0;
	struct out o;

	out_begin(&o, cli, "ConflictList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < m->n_partitions; i++) {
		const Weir__ElectPartition *one = m->partitions[i];
		const struct image_partition *p =
			find_partition(v, str_of(one->topic), one->partition);
		const Weir__ElectResult *r = results ? results->partitions[i] : NULL;

		n_failed += r && r->code != KERR_NONE;
		out_z(&o, one->topic);
		out_i64(&o, one->partition);
		out_i64(&o, p->leader);
		out_i64(&o, p->conflict);
		out_z(&o, !r                     ? "in conflict"
			  : r->code == KERR_NONE ? "resolved"
			  : r->message           ? r->message
						 : kerr_name((int16_t)r->code));
	}
	out_end(&o);
	return n_failed == 0 ? CLI_OK : n_failed < m->n_partitions ? CLI_PARTLY : CLI_FAILED;
}

/* After an election, the broker to keep may have the other one of the two logs. */
static int recheck_conflicts(struct cli *cli, const struct view *shown, const Weir__ElectLeaders *m)
{
	struct view now;
	int code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	if ((code = view_load_for_change(cli, &now)))
		return code;
	for (size_t i = 0; !code && i < m->n_partitions; i++) {
		const Weir__ElectPartition *one = m->partitions[i];
		const struct image_topic *t = image_topic_named(shown->image, str_of(one->topic));
		const struct image_topic *same = image_topic_by_id(now.image, t->id);
		const struct image_partition *was = image_partition(t, one->partition);
		const struct image_partition *is =
			same ? image_partition(same, one->partition) : NULL;

		if (!is || !is->has_conflict || is->conflict != was->conflict ||
		    is->leader_epoch != was->leader_epoch)
			code = recheck_refuse(cli, arena_printf(&cli->mem,
								"the conflict of %s-%d changed",
								one->topic, one->partition)
							   .at);
	}
	view_fini(&now);
	return code;
}

static int resolve_conflicts(struct cli *cli, const struct view *v, const char *keep)
{
	Weir__ElectLeaders elect = WEIR__ELECT_LEADERS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	const char *what;
	int code = collect_conflicts(cli, v, &elect);

	if (code)
		return code;
	if (!keep || elect.n_partitions == 0)
		return print_conflicts(cli, v, &elect, NULL);
	what = arena_printf(
		       &cli->mem,
		       "in %zu partition(s), truncate acknowledged records and keep the log of the",
		       elect.n_partitions)
		       .at;
	if (confirm_is_interactive(cli) && out_is_for_people(cli)) {
		print_conflicts(cli, v, &elect, NULL);
		fflush(stdout);
	}
	if ((code = confirm(cli, what, keep,
			    "while the other records are in the trash, weir trash restore")) ||
	    (code = recheck_conflicts(cli, v, &elect)))
		return code;
	elect.type = 1;
	elect.has_any_loss = elect.any_loss = elect.has_timeout_ms = true;
	elect.timeout_ms = cli_wait_ms(cli);
	request.body_case = WEIR__REQUEST__BODY_ELECT_LEADERS;
	request.elect_leaders = &elect;
	if ((code = link_call(cli, &request, "resolve the conflicts", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_ELECTIONS ||
	    response->elections->n_partitions != elect.n_partitions)
		return cli_fail(cli, CLI_FAILED, "the controller's response is incomplete");
	return print_conflicts(cli, v, &elect, response->elections);
}

int cmd_partitions_resolve(struct cli *cli)
{
	const char *keep = cli_flag(cli, "keep");
	struct view v;
	int code;

	if (keep && strcmp(keep, "leader") != 0 && strcmp(keep, "follower") != 0)
		return cli_fail(cli, CLI_USAGE, "--keep %s: it must be leader or follower", keep);
	if ((code = keep ? view_load_for_change(cli, &v) : view_load_complete(cli, &v)))
		return code;
	code = resolve_conflicts(cli, &v, keep);
	view_fini(&v);
	return code;
}
