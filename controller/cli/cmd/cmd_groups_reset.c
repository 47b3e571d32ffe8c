/* cmd_groups_reset.c - weir groups reset-offsets: sets the offsets of a group without members.
 *
 * The command shows the plan first, and then commits exactly that plan. */
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/model/groups/offset_plan.h"
#include "controller/cli/model/groups/offset_undo.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

static int read_where(struct cli *cli, struct offset_aim *r)
{
	const char *to = cli_flag(cli, "to"), *shift = cli_flag(cli, "shift"),
		   *file = cli_flag(cli, "file"), *undo = cli_flag(cli, "undo");

	if (!!to + !!shift + !!file + !!undo != 1)
		return cli_fail(cli, CLI_USAGE,
				"name the new offsets with exactly one of: --to earliest, latest, "
				"an OFFSET or a time; --shift N; --file FILE; --undo EVENT");
	if (undo && cli->n_args > 1)
		return cli_fail(cli, CLI_USAGE, "the event names the partitions: omit %s",
				cli->args[1]);
	if (file || undo)
		return CLI_OK;
	*r = (struct offset_aim){ .where = BY_SHIFT };
	if (shift)
		return parse_i64(str_of(shift), &r->n)
			       ? cli_fail(cli, CLI_USAGE, "--shift %s is not a number", shift)
			       : CLI_OK;
	r->where = TO_OFFSET;
	if (strcmp(to, "earliest") == 0)
		r->where = TO_EARLIEST;
	else if (strcmp(to, "latest") == 0)
		r->where = TO_LATEST;
	else if (parse_i64(str_of(to), &r->n) || r->n < 0)
		r->where = time_read(to, &r->n) ? TO_TIME : BY_SHIFT;
	return r->where != BY_SHIFT
		       ? CLI_OK
		       : cli_fail(cli, CLI_USAGE,
				  "--to %s: write earliest, latest, an offset, a time in UTC as "
				  "2026-03-01T12:00:00Z, or how long ago as 90s, 15m, 2h, 1d",
				  to);
}

/* ---- which partitions ------------------------------------------------------------------------ */

static int fill(struct cli *cli, const struct view *v, const struct offset_aim *aim,
		struct group_look *g, struct offset_plan *plan)
{
	const char *path = cli_flag(cli, "file");
	struct offset_file file;
	int code;

	*plan = (struct offset_plan){ 0 };
	if (cli_flag(cli, "undo"))
		return offset_undo_plan(cli, v, g, cli_flag(cli, "undo"), plan);
	if (path) {
		if ((code = offset_file_read(cli, path, &file)))
			return code;
		g->is_share |= group_is_new(g) && offset_file_is_share(&file, g->id);
		offset_file_note_others(cli, &file, g->id);
		return offset_plan_of_file(cli, v, g, path, &file, plan);
	}
	for (int i = 1; i < cli->n_args; i++)
		if ((code = offset_plan_add_named(cli, v, g, cli->args[i], plan)))
			return code;
	offset_plan_resolve(cli, v, aim, g, plan, 1);
	return CLI_OK;
}

static int apply_share_flag(struct cli *cli, struct group_look *g)
{
	if (!cli_switch(cli, "share") || g->is_share)
		return CLI_OK;
	if (!group_is_new(g))
		return cli_fail(cli, CLI_USAGE,
				"group %s exists and is not a share group: omit --share, or use "
				"another name",
				g->id);
	g->is_share = true;
	return CLI_OK;
}

static int reset(struct cli *cli, const struct view *v, const struct offset_aim *aim)
{
	bool is_dry = cli_switch(cli, "dry-run");
	struct offset_plan plan;
	struct group_look g;
	int code = group_look(cli, v, cli->args[0], cli->n_args > 1 || cli_flag(cli, "file"), &g);

	if (code || (code = apply_share_flag(cli, &g)) || (code = fill(cli, v, aim, &g, &plan)))
		return code;
	if ((code = offset_plan_may(cli, &g)))
		return code;
	if (group_is_new(&g))
		fprintf(stderr, "note: there is no group %s yet; this command creates it%s\n",
			text_of_user(cli, g.id), g.is_share ? " as a share group" : "");
	if (is_dry) {
		offset_plan_check_permissions(cli, &g, &plan, 1);
		return offset_plan_print(cli, &plan, "would be set");
	}
	if ((code = confirm(cli, "reset the offsets of group", g.id, NULL)) ||
	    (code = recheck_offsets(cli, v, &g, &plan, 1)) ||
	    (code = offset_plan_commit(cli, &g, &plan, 1)) ||
	    (code = offset_undo_remove(cli, &g, &plan)))
		return code;
	return offset_plan_print(cli, &plan, "set");
}

int cmd_groups_reset_offsets(struct cli *cli)
{
	struct offset_aim aim = { 0 };
	struct view v;
	int code = read_where(cli, &aim);

	if (!code && !cli->args[0][0])
		return cli_fail(cli, CLI_USAGE, "the group's name is empty; see: weir groups list");
	if (!code && cli_flag(cli, "file") && cli->n_args > 1)
		return cli_fail(cli, CLI_USAGE, "the file names the partitions: omit %s",
				cli->args[1]);
	if (code || (code = view_load(cli, &v)))
		return code;
	code = reset(cli, &v, &aim);
	view_fini(&v);
	return code;
}
