/* cmd_groups_transfer.c - weir groups export and import: committed offsets to and from a file. */
#include "common/base/map.h"
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/groups/groups.h"
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/model/groups/offset_plan.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

/* ---- export ---------------------------------------------------------------------------------- */

static const struct out_column export_columns[] = {
	{ "GROUP", "group", OUT_LEFT },         { "TOPIC", "topic", OUT_LEFT },
	{ "PARTITION", "partition", OUT_LEFT }, { "OFFSET", "offset", OUT_RIGHT },
	{ "METADATA", "metadata", OUT_LEFT },   { "GROUP_TYPE", "group_type", OUT_LEFT },
};

/* A sheet is read without the blanks around its cells and without the apostrophe that guards a
 * formula.  It is written with escapes for control characters and for bytes that are not UTF-8. */
static bool survives_a_sheet(struct cli *cli, struct str s)
{
	size_t cap = 6 * s.n + sizeof("null"), n_plain = s.n + 2;
	struct text json;

	text_init(&json, arena_must(&cli->mem, cap), cap);
	text_json(&json, s);
	for (size_t i = 0; i < s.n; i++)
		n_plain += s.at[i] == '"' || s.at[i] == '\\';
	if (s.n > 0 && json.n != n_plain)
		return false;
	if (s.n > 1 && s.at[0] == '\'' && strchr("=+-@", s.at[1]))
		return false;
	return s.n == 0 || str_trim(s).n == s.n;
}

static int export_group(struct cli *cli, const struct group_look *g, struct out *o)
{
	const char *id = g->id;

	if (g->n_unreadable > 0)
		return cli_fail(cli, CLI_UNREACHABLE, "offsets of group %s would be missing", id);
	for (int i = 0; i < g->n; i++) {
		if (g->v[i].committed < 0)
			continue;
		if (cli->format == FORMAT_CSV &&
		    !(survives_a_sheet(cli, str_of(id)) && survives_a_sheet(cli, g->v[i].metadata)))
			return cli_fail(
				cli, CLI_FAILED,
				"the name or metadata of group '%s' has blanks at an end, control "
				"characters or a leading apostrophe, which CSV would change: add "
				"-o json",
				text_of_user_str(cli, str_of(id)));
		out_z(o, id);
		out_str(o, g->v[i].topic->name);
		out_i64(o, g->v[i].number);
		out_i64(o, g->v[i].committed);
		out_str(o, g->v[i].metadata);
		if (o->n_columns == ARRAY_LEN(export_columns))
			out_z(o, g->is_share ? "share" : "consumer");
	}
	return CLI_OK;
}

/* Clients can make others, too. */
static bool is_a_name(struct str id)
{
	return id.n > 0 && !memchr(id.at, 0, id.n) && str_is_utf8(id);
}

/* Returns the listed groups that a file can hold. */
static const char **choose_exported(struct cli *cli, const struct group_listing *all, int *n,
				    int *n_left_out)
{
	const char **ids = arena_must(&cli->mem, sizeof(*ids) * ((size_t)all->n + 1));

	*n = 0;
	for (int i = 0; i < all->n; i++) {
		struct str id = all->v[i].said.group_id;

		/* The import of an older weir would create a consumer group under its name. */
		if (str_eq(all->v[i].said.group_type, STR("share"))) {
			fprintf(stderr, "note: share group '%s' is exported only if it is named\n",
				text_of_user_str(cli, id));
			continue;
		}
		if (is_a_name(id)) {
			ids[(*n)++] = cli_z(cli, id);
			continue;
		}
		++*n_left_out;
		fprintf(stderr,
			"warning: group '%s' is left out: a file cannot hold a name that is empty, "
			"has a zero byte or is not UTF-8\n",
			text_of_user_str(cli, id));
	}
	return ids;
}

static int export_groups(struct cli *cli, const struct view *v, const char *const *ids, int n)
{
	const struct group_look *groups = group_load_all(cli, v, ids, n, GROUP_OFFSETS);
	bool has_types = cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;
	bool are_named = cli->n_args > 0;
	int code = CLI_OK;
	struct out o;

	for (int i = 0; !code && i < n; i++) {
		code = group_check_loaded(cli, &groups[i], !are_named);
		has_types |= are_named && groups[i].is_share;
	}
	/* Scripts read the CSV of consumer groups by position, so it gets no further column. */
	out_begin(&o, cli, "GroupOffsetList", export_columns,
		  (int)ARRAY_LEN(export_columns) - !has_types);
	for (int i = 0; !code && i < n; i++)
		code = export_group(cli, &groups[i], &o);
	if (code)
		out_drop(&o);
	else
		out_end(&o);
	return code;
}

/* The output is meant for a file, so the default is CSV on a terminal too. */
int cmd_groups_export(struct cli *cli)
{
	const char *const *ids = cli->args;
	struct group_listing all = { 0 };
	int code, n = cli->n_args, n_left_out = 0;
	struct view v;

	if (!cli_flag(cli, "output"))
		cli->format = FORMAT_CSV;
	if ((code = view_load(cli, &v)))
		return code;
	if (cli->n_args == 0)
		group_list(cli, &v, &all);
	if (all.missing)
		code = cli_fail(cli, CLI_UNREACHABLE, "%s: groups could be missing from the file",
				all.missing);
	else if (cli->n_args == 0)
		ids = choose_exported(cli, &all, &n, &n_left_out);
	code = code ? code : export_groups(cli, &v, ids, n);
	view_fini(&v);
	return code || n_left_out == 0 ? code : CLI_PARTLY;
}

/* ---- import ---------------------------------------------------------------------------------- */

struct imports { /* each array has an element for each group */
	const char **ids;
	struct offset_file *lines;
	struct group_look *groups;
	struct offset_plan *plans;
	int n;
};

static void add_line(struct cli *cli, struct imports *all, struct strmap *by_id, struct str group,
		     const struct offset_line *line)
{
	struct offset_file *f = strmap_find(by_id, group);

	if (!f) {
		f = &all->lines[all->n];
		all->ids[all->n++] = cli_z(cli, group);
		strmap_put(by_id, group, f);
	}
	f->v = cli_grow_array(cli, f->v, f->n, sizeof(*f->v));
	f->v[f->n++] = *line;
}

/* The groups that the file names; --group takes one of them, or names what the file does not. */
static int split_by_group(struct cli *cli, const struct offset_file *f, struct imports *all)
{
	const char *only = cli_flag(cli, "group");
	struct strmap by_id;

	for (int i = 0; i < f->n; i++)
		if (f->v[i].group.n == 0 && !only)
			return cli_fail(cli, CLI_USAGE,
					"%s, line %d: the line names no group: add --group NAME",
					cli->args[0], f->v[i].line);
	all->ids = arena_must(&cli->mem, sizeof(*all->ids) * (size_t)(f->n + 1));
	all->lines = arena_must(&cli->mem, sizeof(*all->lines) * (size_t)(f->n + 1));
	strmap_init(&by_id, 1);
	for (int i = 0; i < f->n; i++) {
		struct str group = f->v[i].group.n == 0 ? str_of(only) : f->v[i].group;

		if (!only || str_eq(group, str_of(only)))
			add_line(cli, all, &by_id, group, &f->v[i]);
	}
	strmap_fini(&by_id);
	if (only && all->n == 0)
		return cli_fail(cli, CLI_MISSING, "%s has no offsets for group %s", cli->args[0],
				only);
	if (only)
		offset_file_note_others(cli, f, only);
	return CLI_OK;
}

/* Lines that begin with # belong to a group of that name if it exists or --group names it. */
static bool is_commented_out(struct cli *cli, const struct group_look *g,
			     const struct offset_line *first)
{
	if (!first->may_be_comment || cli_flag(cli, "group") || !group_is_new(g))
		return false;
	fprintf(stderr,
		"warning: %s, line %d: skipped as a comment, because there is no group %s; quote "
		"the name to import its offsets\n",
		cli->args[0], first->line, text_of_user_str(cli, first->group));
	return true;
}

/* The note matters, because a spreadsheet may have turned the name 007 into 7. */
static void choose_group_type(struct cli *cli, const struct offset_file *f, struct group_look *g)
{
	g->is_share = cli_switch(cli, "share") || offset_file_is_share(f, g->id);
	fprintf(stderr, "note: there is no group %s yet; this command creates it as a %s\n",
		text_of_user(cli, g->id),
		g->is_share ? "share group" : "consumer group, unless you add --share");
}

/* Drops the groups that are comments, after which `ids` and `lines` no longer match. */
static int prepare(struct cli *cli, const struct view *v, struct imports *all)
{
	int n = 0, code;

	all->groups = group_load_all(cli, v, all->ids, all->n, GROUP_OFFSETS);
	all->plans = arena_must(&cli->mem, sizeof(*all->plans) * (size_t)(all->n + 1));
	for (int i = 0; i < all->n; i++) {
		const struct offset_file *lines = &all->lines[i];
		struct group_look *g = &all->groups[n];

		*g = all->groups[i];
		if ((code = group_check_loaded(cli, g, true)))
			return code;
		if (is_commented_out(cli, g, lines->v))
			continue;
		if (group_is_new(g))
			choose_group_type(cli, lines, g);
		if ((code = offset_plan_add_lines(cli, v, g, cli->args[0], lines,
						  &all->plans[n++])) ||
		    (code = offset_plan_may(cli, g)))
			return code;
	}
	all->n = n;
	if (n == 0)
		return cli_fail(cli, CLI_USAGE, "%s: the file has no offsets", cli->args[0]);
	offset_plan_resolve(cli, v, &(struct offset_aim){ .where = TO_LISTED }, all->groups,
			    all->plans, n);
	return CLI_OK;
}

static int print(struct cli *cli, const struct imports *all, const char *done)
{
	static const struct out_column columns[] = { { "GROUP", "group", OUT_LEFT },
						     OFFSET_STEP_COLUMNS };
	int n = 0, failed = 0;
	struct out o;

	out_begin(&o, cli, "OffsetImportList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < all->n; i++)
		for (int s = 0; s < all->plans[i].n; s++, n++) {
			out_z(&o, all->groups[i].id);
			failed += !offset_step_cells(&o, &all->plans[i].v[s], done);
		}
	out_end(&o);
	return offset_plan_check_denial(cli, all->plans, offset_plan_code(n, failed));
}

static int confirm_import(struct cli *cli, const struct imports *all)
{
	const char *what =
		all->n == 1 ? "set the offsets of"
			    : arena_printf(&cli->mem,
					   "set the offsets of %d groups, beginning with", all->n)
				      .at;

	return confirm(cli, what, all->groups[0].id, NULL);
}

int cmd_groups_import(struct cli *cli)
{
	struct imports all = { 0 };
	struct offset_file file;
	struct view v;
	int code = offset_file_read(cli, cli->args[0], &file);

	if (code || (code = view_load(cli, &v)))
		return code;
	code = split_by_group(cli, &file, &all);
	code = code ? code : prepare(cli, &v, &all);
	if (!code && cli_switch(cli, "dry-run")) {
		offset_plan_check_permissions(cli, all.groups, all.plans, all.n);
		code = print(cli, &all, "would be set");
	} else if (!code && !(code = confirm_import(cli, &all))) {
		code = recheck_offsets(cli, &v, all.groups, all.plans, all.n);
		code = code ? code : offset_plan_commit(cli, all.groups, all.plans, all.n);
		code = code ? code : print(cli, &all, "set");
	}
	view_fini(&v);
	return code;
}
