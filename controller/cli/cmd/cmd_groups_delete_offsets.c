/* cmd_groups_delete_offsets.c - weir groups delete-offsets: removes the committed offsets of topics
 * that a group no longer reads. */
#include "common/wire/kerr.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/groups/offset_delete.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

static int check_unassigned(struct cli *cli, const struct group_look *g,
			    const struct image_topic *topic)
{
	for (int i = 0; i < g->n; i++)
		if (g->v[i].topic == topic && g->v[i].member)
			return cli_fail(cli, CLI_UNSAFE,
					"member %s of group %s reads topic %s: stop the members or "
					"unsubscribe them first",
					text_of_user_str(cli, g->v[i].member->member_id), g->id,
					cli_z(cli, topic->name));
	return CLI_OK;
}

static int check_share_group(struct cli *cli, const struct view *v, const struct group_look *g)
{
	for (int i = 1; i < cli->n_args; i++)
		if (!image_topic_named(v->image, str_of(cli->args[i])))
			return cli_fail(cli, CLI_MISSING,
					"there is no topic %s; the offsets of a share group are "
					"deleted for whole topics, not for partitions",
					cli->args[i]);
	if (g->said->n_members > 0)
		return cli_fail(cli, CLI_UNSAFE,
				"share group %s has members (%d): stop them first; weir groups "
				"members %s lists them",
				g->id, g->said->n_members, g->id);
	return CLI_OK;
}

/* A share partition has state before it has a start offset. */
static bool has_offset(const struct group_look *g, const struct group_partition *p)
{
	for (int i = 0; g->is_share && p->committed < 0 && i < g->n; i++)
		if (g->v[i].topic == p->topic)
			return true;
	return p->committed >= 0;
}

/* Plans the named partitions that have a committed offset. */
static int plan_deletion(struct cli *cli, const struct view *v, const struct group_look *g,
			 struct offset_plan *plan)
{
	int code = g->is_share ? check_share_group(cli, v, g) : CLI_OK, n = 0;

	for (int i = 1; !code && i < cli->n_args; i++)
		code = offset_plan_add_named(cli, v, g, cli->args[i], plan);
	for (int i = 0; !code && i < plan->n; i++) {
		if (!has_offset(g, &plan->v[i].at))
			continue;
		if (n == 0 || plan->v[n - 1].at.topic != plan->v[i].at.topic)
			code = check_unassigned(cli, g, plan->v[i].at.topic);
		plan->v[n++] = plan->v[i];
	}
	plan->n = n;
	if (!code && n == 0)
		return cli_fail(cli, CLI_MISSING,
				"group %s has no committed offsets for %s%s; see: weir groups "
				"describe",
				g->id, cli->args[1], cli->n_args > 2 ? " and the others" : "");
	return code;
}

static int print_plan(struct cli *cli, const struct offset_plan *plan, const char *done)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },    { "P", "partition", OUT_RIGHT },
		{ "OFFSET", "offset", OUT_RIGHT }, { "RESULT", "result", OUT_LEFT },
		{ "ERROR", "error", OUT_LEFT },
	};
	int n_failed = 0;
	struct out o;

	out_begin(&o, cli, "OffsetDeleteList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < plan->n; i++) {
		const struct offset_step *s = &plan->v[i];

		out_str(&o, s->at.topic->name);
		out_i64(&o, s->at.number);
		out_i64(&o, s->at.committed);
		out_z(&o, s->code == KERR_GROUP_SUBSCRIBED_TO_TOPIC ? "a member subscribes to it"
			  : s->code                                 ? "failed"
								    : done);
		out_z(&o, s->code ? kerr_name(s->code) : NULL);
		n_failed += s->code != KERR_NONE;
	}
	out_end(&o);
	return offset_plan_code(plan->n, n_failed);
}

static void note_refused_topic(struct cli *cli, const struct offset_plan *plan)
{
	for (const struct offset_step *s = plan->v; s < plan->v + plan->n; s++) {
		if (s->code == KERR_TOPIC_AUTHORIZATION_FAILED) {
			permission_note_print(cli, "read", "topics", cli_z(cli, s->at.topic->name));
			return;
		}
	}
}

static int delete_offsets(struct cli *cli, const struct view *v)
{
	struct offset_plan plan = { 0 };
	struct group_look g;
	int code = group_load_offsets(cli, v, cli->args[0], false, &g), error = KERR_NONE;

	if (code || (code = plan_deletion(cli, v, &g, &plan)))
		return code;
	if (cli_switch(cli, "dry-run")) {
		if (group_is_denied(&g, ACL_DELETE))
			return group_fail(cli, &g, KERR_GROUP_AUTHORIZATION_FAILED,
					  "delete offsets", "delete");
		offset_plan_check_topics(cli, &plan);
		if (g.said->n_members > 0)
			(void)fprintf(stderr,
				      "note: the group has members; its coordinator keeps the "
				      "offsets of topics that they subscribe to\n");
		return print_plan(cli, &plan, "would be deleted");
	}
	if ((code = confirm(cli, "delete committed offsets of group", g.id, NULL)) ||
	    (code = recheck_offsets(cli, v, &g, &plan, 1)) ||
	    (code = offset_delete_planned(cli, &g, &plan, &error)))
		return code;
	if (error)
		return group_fail(cli, &g, error, "delete offsets", "delete");
	note_refused_topic(cli, &plan);
	code = print_plan(cli, &plan, "deleted");
	return code == CLI_FAILED && kerr_is_denial(plan.v->code) ? CLI_DENIED : code;
}

int cmd_groups_delete_offsets(struct cli *cli)
{
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return code;
	code = delete_offsets(cli, &v);
	view_fini(&v);
	return code;
}
