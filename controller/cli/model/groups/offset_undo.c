/* offset_undo.c - see offset_undo.h. */
#include "controller/cli/model/groups/offset_undo.h"

#include <stdio.h>

#include "controller/cli/model/audit_log.h"
#include "controller/cli/model/groups/offset_delete.h"
#include "controller/cli/model/groups/offset_file.h"

static int check_event(struct cli *cli, const struct group_look *g, const char *id,
		       const struct json_value *event)
{
	const struct json_value *group = audit_line_get_first(event, "resources");

	if (!audit_line_get_first(event, "offsets") || !group ||
	    !str_eq(group->text, arena_printf(&cli->mem, "groups/%s", g->id)))
		return cli_fail(cli, CLI_USAGE,
				"event %s is not a reset of group %s; see: weir audit --action "
				"ResetOffsets",
				id, g->id);
	if (json_member(event, "truncated"))
		return cli_fail(cli, CLI_FAILED,
				"event %s was too large to hold all old offsets: reset with --to "
				"TIME instead",
				id);
	return CLI_OK;
}

/* After a timeout the reset may have taken effect. */
static bool was_refused(const struct json_value *offset)
{
	struct str error = audit_line_get_text(offset, "error");

	return error.n > 0 && !str_eq(error, STR("REQUEST_TIMED_OUT"));
}

static int read_line(struct cli *cli, const struct view *v, const struct json_value *offset,
		     struct offset_line *line)
{
	int64_t partition = audit_line_get_number(offset, "partition");
	const struct image_topic *t = NULL;
	struct uuid id;

	if (!uuid_parse(audit_line_get_text(offset, "topic_id"), &id))
		t = image_topic_by_id(v->image, id);
	if (!t || partition < 0 || partition >= t->n_partitions)
		return cli_fail(cli, CLI_MISSING,
				"topic %s was deleted after the reset, so nothing was changed; set "
				"the other offsets with --file",
				cli_z(cli, audit_line_get_text(offset, "topic")));
	*line = (struct offset_line){ .topic = t->name,
				      .partition = (int32_t)partition,
				      .offset = audit_line_get_number(offset, "old"),
				      .metadata = STR("") };
	return CLI_OK;
}

int offset_undo_plan(struct cli *cli, const struct view *v, const struct group_look *g,
		     const char *id, struct offset_plan *plan)
{
	const struct json_value *event = NULL, *first;
	struct offset_file old = { 0 };
	int code = audit_log_find(cli, v, id, &event), n_moved = 0, i = 0;

	if (code || (code = check_event(cli, g, id, event)))
		return code;
	first = audit_line_get_first(event, "offsets");
	for (const struct json_value *o = first; o && !code; o = o->next) {
		if (was_refused(o))
			continue;
		old.v = cli_grow_array(cli, old.v, old.n, sizeof(*old.v));
		code = read_line(cli, v, o, &old.v[old.n++]);
	}
	if (code || (code = offset_plan_of_file(cli, v, g, id, &old, plan)))
		return code;
	for (const struct json_value *o = first; o; o = o->next) {
		if (was_refused(o))
			continue;
		/* A share group's offsets can only be deleted for whole topics. */
		plan->v[i].is_removal = audit_line_get_number(o, "old") < 0 && !g->is_share;
		n_moved += plan->v[i++].at.committed != audit_line_get_number(o, "new");
	}
	if (n_moved > 0)
		(void)fprintf(stderr,
			      "warning: %d offset(s) have changed since that reset, and are "
			      "overwritten too\n",
			      n_moved);
	return CLI_OK;
}

int offset_undo_remove(struct cli *cli, const struct group_look *g, struct offset_plan *plan)
{
	struct offset_plan removals = { .v = arena_must(&cli->mem,
							sizeof(*plan->v) * ((size_t)plan->n + 1)) };
	int code, error;

	for (int i = 0; i < plan->n; i++)
		if (plan->v[i].is_removal)
			removals.v[removals.n++] = plan->v[i];
	code = removals.n > 0 ? offset_delete_planned(cli, g, &removals, &error) : CLI_OK;
	for (int i = 0, k = 0; i < plan->n; i++)
		if (plan->v[i].is_removal)
			plan->v[i].code = removals.v[k++].code;
	return code;
}
