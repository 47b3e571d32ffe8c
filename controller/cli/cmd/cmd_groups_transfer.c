/* cmd_groups_transfer.c - weir groups export and import: committed offsets to and from a file. */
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

static int export_all(struct cli *cli, const struct view *v, const struct group_listing *all,
		      struct out *o, int *n_left_out)
{
	int code = CLI_OK;

	for (int i = 0; !code && i < all->n; i++) {
		struct str id = all->v[i].said.group_id;
		struct group_look g;

		/* The import of an older weir would create a consumer group under its name. */
		if (str_eq(all->v[i].said.group_type, STR("share"))) {
			fprintf(stderr, "note: share group '%s' is exported only if it is named\n",
				text_of_user_str(cli, id));
			continue;
		}
		if (is_a_name(id)) {
			code = group_load_offsets(cli, v, cli_z(cli, id), true, &g);
			code = code ? code : export_group(cli, &g, o);
			continue;
		}
		++*n_left_out;
		fprintf(stderr,
			"warning: group '%s' is left out: a file cannot hold a name that is empty, "
			"has a zero byte or is not UTF-8\n",
			text_of_user_str(cli, id));
	}
	return code;
}

/* A file is what this is for: without another wish it is CSV, on a terminal, too. */
int cmd_groups_export(struct cli *cli)
{
	struct group_look *named =
		arena_must(&cli->mem, (size_t)(cli->n_args + 1) * sizeof(*named));
	bool has_types = cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;
	struct group_listing all = { 0 };
	struct view v;
	struct out o;
	int code, n_left_out = 0;

	if (!cli_flag(cli, "output"))
		cli->format = FORMAT_CSV;
	if ((code = view_load(cli, &v)))
		return code;
	if (cli->n_args == 0)
		group_list(cli, &v, &all);
	if (all.missing)
		code = cli_fail(cli, CLI_UNREACHABLE, "%s: groups could be missing from the file",
				all.missing);
	for (int i = 0; !code && i < cli->n_args; i++) {
		code = group_load_offsets(cli, &v, cli->args[i], false, &named[i]);
		has_types |= named[i].is_share;
	}
	/* Scripts read the CSV of consumer groups by position, so it gets no further column. */
	out_begin(&o, cli, "GroupOffsetList", export_columns,
		  (int)ARRAY_LEN(export_columns) - !has_types);
	for (int i = 0; !code && i < cli->n_args; i++)
		code = export_group(cli, &named[i], &o);
	if (!code)
		code = export_all(cli, &v, &all, &o, &n_left_out);
	if (code)
		out_drop(&o);
	else
		out_end(&o);
	view_fini(&v);
	return code || n_left_out == 0 ? code : CLI_PARTLY;
}

/* ---- import ---------------------------------------------------------------------------------- */

struct import {
	const struct offset_line *first; /* of its lines */
	struct group_look group;
	struct offset_plan plan;
};
struct imports {
	struct import *v;
	int n;
};

static bool is_known(const struct imports *all, struct str group)
{
	for (int i = 0; i < all->n; i++)
		if (str_eq(str_of(all->v[i].group.id), group))
			return true;
	return false;
}

/* The groups that the file names; --group takes one of them, or names what the file does not. */
static int find_groups(struct cli *cli, const struct offset_file *f, struct imports *all)
{
	const char *only = cli_flag(cli, "group");
	bool is_there = false;

	all->v = arena_must(&cli->mem, sizeof(*all->v) * (size_t)(f->n + 1));
	for (int i = 0; i < f->n; i++) {
		struct str group = f->v[i].group;

		if (group.n == 0 && !only)
			return cli_fail(cli, CLI_USAGE,
					"%s, line %d: the line names no group: add --group NAME",
					cli->args[0], f->v[i].line);
		group = group.n == 0 ? str_of(only) : group;
		is_there |= only && str_eq(group, str_of(only));
		if ((!only || str_eq(group, str_of(only))) && !is_known(all, group))
			all->v[all->n++] =
				(struct import){ &f->v[i], .group.id = cli_z(cli, group) };
	}
	if (is_there)
		offset_file_note_others(cli, f, only);
	return !only || is_there ? CLI_OK
				 : cli_fail(cli, CLI_MISSING, "%s has no offsets for group %s",
					    cli->args[0], only);
}

/* Lines that begin with # belong to a group of that name if it exists or --group names it. */
static bool is_commented_out(struct cli *cli, const struct import *one)
{
	if (!one->first->may_be_comment || cli_flag(cli, "group") || !group_is_new(&one->group))
		return false;
	fprintf(stderr,
		"warning: %s, line %d: skipped as a comment, because there is no group %s; quote "
		"the name to import its offsets\n",
		cli->args[0], one->first->line, text_of_user_str(cli, one->first->group));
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

static int prepare(struct cli *cli, const struct view *v, const struct offset_file *f,
		   struct imports *all)
{
	int code = find_groups(cli, f, all), n = 0;

	for (int i = 0; !code && i < all->n; i++) {
		struct import *one = &all->v[n];

		*one = all->v[i];
		code = group_load_offsets(cli, v, one->group.id, true, &one->group);
		if (code || is_commented_out(cli, one))
			continue;
		n++;
		if (group_is_new(&one->group))
			choose_group_type(cli, f, &one->group);
		code = offset_plan_of_file(cli, v, &one->group, cli->args[0], f, &one->plan);
		if (!code)
			code = offset_plan_may(cli, &one->group);
	}
	all->n = n;
	if (!code && n == 0)
		return cli_fail(cli, CLI_USAGE, "%s: the file has no offsets", cli->args[0]);
	return code;
}

static int print(struct cli *cli, const struct imports *all, const char *done)
{
	static const struct out_column columns[] = { { "GROUP", "group", OUT_LEFT },
						     OFFSET_STEP_COLUMNS };
	int n = 0, failed = 0;
	struct out o;

	out_begin(&o, cli, "OffsetImportList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < all->n; i++)
		for (int s = 0; s < all->v[i].plan.n; s++, n++) {
			out_z(&o, all->v[i].group.id);
			failed += !offset_step_cells(&o, &all->v[i].plan.v[s], done);
		}
	out_end(&o);
	return offset_plan_code(n, failed);
}

static int confirm_import(struct cli *cli, const struct imports *all)
{
	const char *what =
		all->n == 1 ? "set the offsets of"
			    : arena_printf(&cli->mem,
					   "set the offsets of %d groups, beginning with", all->n)
				      .at;

	return confirm(cli, what, all->v[0].group.id, NULL);
}

static int recheck_import(struct cli *cli, const struct view *shown, const struct imports *all)
{
	const char **topics;
	int n = 0, code;

	for (int i = 0; i < all->n; i++)
		n += all->v[i].plan.n;
	topics = arena_must(&cli->mem, (size_t)n * sizeof(*topics) + 1);
	n = 0;
	for (int i = 0; i < all->n; i++)
		for (int k = 0; k < all->v[i].plan.n; k++)
			topics[n++] = cli_z(cli, all->v[i].plan.v[k].at.topic->name);
	code = recheck_topics(cli, METADATA_BASIC, shown, topics, n);
	for (int i = 0; !code && i < all->n; i++)
		code = recheck_commits(cli, shown, &all->v[i].group, &all->v[i].plan);
	return code;
}

int cmd_groups_import(struct cli *cli)
{
	struct imports all = { 0 };
	struct offset_file file;
	struct view v;
	int code = offset_file_read(cli, cli->args[0], &file);

	if (code || (code = view_load(cli, &v)))
		return code;
	code = prepare(cli, &v, &file, &all);
	if (!code && cli_switch(cli, "dry-run")) {
		code = print(cli, &all, "would be set");
	} else if (!code && !(code = confirm_import(cli, &all))) {
		code = recheck_import(cli, &v, &all);
		for (int i = 0; !code && i < all.n; i++)
			code = offset_plan_commit(cli, &all.v[i].group, &all.v[i].plan);
		if (!code)
			code = print(cli, &all, "set");
	}
	view_fini(&v);
	return code;
}
