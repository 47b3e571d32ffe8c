/* offset_plan.c - see offset_plan.h. */
#include "controller/cli/model/groups/offset_plan.h"

#include <stdio.h>

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/groups/groups_share.h"
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "kafka/offset_commit.h"

enum { COMMIT_VERSION = 8 };

/* ---- which partitions ------------------------------------------------------------------------ */

static void offset_plan_add(struct cli *cli, const struct group_look *g,
			    const struct image_topic *t, int32_t partition, struct offset_plan *p)
{
	p->v = cli_grow_array(cli, p->v, p->n, sizeof(*p->v));
	p->v[p->n++] = (struct offset_step){
		.at = { .topic = t,
			.number = partition,
			.committed = group_find_committed(g, t, partition),
			.start = -1,
			.end = -1 },
		.to = -1,
	};
}

void offset_plan_add_range(struct cli *cli, const struct group_look *g, const struct image_topic *t,
			   int32_t first, int32_t n, struct offset_plan *out)
{
	int n_earlier = out->n;

	for (int32_t number = first; number < first + n; number++) {
		bool is_new = true;

		for (int i = 0; i < n_earlier && is_new; i++)
			is_new = out->v[i].at.topic != t || out->v[i].at.number != number;
		if (is_new)
			offset_plan_add(cli, g, t, number, out);
	}
}

int offset_plan_add_named(struct cli *cli, const struct view *v, const struct group_look *g,
			  const char *text, struct offset_plan *out)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(text));
	struct topic_partition tp;

	if (t) {
		offset_plan_add_range(cli, g, t, 0, t->n_partitions, out);
		return CLI_OK;
	}
	if (!strrchr(text, '-') || !cli_partition_arg(cli, text, &tp) ||
	    !(t = image_topic_named(v->image, tp.topic)) || tp.partition >= t->n_partitions)
		return cli_fail(cli, CLI_MISSING, "there is no topic or partition %s", text);
	offset_plan_add_range(cli, g, t, tp.partition, 1, out);
	return CLI_OK;
}

static void offset_plan_look(struct cli *cli, const struct view *v, struct offset_plan *p)
{
	const char **names = arena_must(&cli->mem, sizeof(*names) * (size_t)(p->n + 1));
	struct offsets at;
	int n = 0;

	for (int i = 0; i < p->n; i++)
		if (i == 0 || p->v[i].at.topic != p->v[i - 1].at.topic)
			names[n++] = cli_z(cli, p->v[i].at.topic->name);
	if (n == 0)
		return;
	offsets_load(cli, v, names, n, &at);
	for (int i = 0; i < p->n; i++) {
		const struct replica_offsets *r =
			offsets_find(&at, p->v[i].at.topic, p->v[i].at.number);
		p->v[i].at.start = r->start;
		p->v[i].at.end = r->hw;
	}
}

/* ---- where to -------------------------------------------------------------------------------- */

/* The first record of that time or later; the end when all are older. */
static int64_t find_offset_at(struct cli *cli, struct offset_step *s, int64_t time_ms)
{
	const struct group_partition *p = &s->at;
	struct partition_tasks one = { 0 };
	int64_t offset;

	dispatch_add_task(cli, &one, p->topic->name, p->number, DISPATCH_LEADER, time_ms);
	dispatch_list_offsets(cli, &one, UP_TO_HIGH_WATERMARK, CLUSTER_REQUEST_MS);
	if ((s->code = one.v->error))
		return -1;
	offset = dispatch_get_offset(one.v);
	return offset < 0 ? p->end : offset;
}

static void offset_step_find(struct cli *cli, const struct offset_aim *aim, struct offset_step *s)
{
	const struct group_partition *p = &s->at;
	int64_t to = -1;

	s->to = -1;
	if (p->end < 0 || p->start < 0 || (aim->where == BY_SHIFT && p->committed < 0))
		return;
	switch (aim->where) {
	case TO_EARLIEST: to = p->start; break;
	case TO_LATEST: to = p->end; break;
	case TO_CURRENT: to = p->committed < 0 ? p->end : p->committed; break;
	case TO_OFFSET: to = aim->n; break;
	case TO_TIME: to = find_offset_at(cli, s, aim->n); break;
	case BY_SHIFT: to = p->committed + i64_min(aim->n, INT64_MAX - p->committed); break;
	}
	if (to >= 0 || aim->where == BY_SHIFT)
		s->to = i64_max(p->start, i64_min(to, p->end));
}

void offset_plan_resolve(struct cli *cli, const struct view *v, const struct group_look *g,
			 const struct offset_aim *aim, struct offset_plan *p)
{
	int n_beyond = 0;

	if (p->n == 0)
		for (int i = 0; i < g->n; i++)
			offset_plan_add(cli, g, g->v[i].topic, g->v[i].number, p);
	offset_plan_look(cli, v, p);
	for (int i = 0; i < p->n; i++) {
		offset_step_find(cli, aim, &p->v[i]);
		n_beyond += aim->where == TO_OFFSET && p->v[i].to >= 0 && p->v[i].to < aim->n;
	}
	if (n_beyond > 0)
		fprintf(stderr,
			"warning: offset %lld is beyond the end of %d partition(s), so the group "
			"skips all their records. For a time, write %s@ and milliseconds since "
			"1970\n",
			(long long)aim->n, n_beyond, cli->tool ? "--to-datetime with " : "");
}

/* Found out before anything is written: a file for another cluster changes nothing here. */
int offset_plan_of_file(struct cli *cli, const struct view *v, const struct group_look *g,
			const char *path, const struct offset_file *f, struct offset_plan *p)
{
	int64_t *to = arena_must(&cli->mem, sizeof(*to) * (size_t)(f->n + 1));
	int n_moved = 0;

	for (int i = 0; i < f->n; i++) {
		const struct offset_line *l = &f->v[i];
		const struct image_topic *t = image_topic_named(v->image, l->topic);

		if (l->group.n > 0 && !str_eq(l->group, str_of(g->id)))
			continue;
		if (!t || l->partition >= t->n_partitions)
			return cli_fail(cli, CLI_MISSING,
					"%s, line %d: there is no partition %s-%d; nothing was "
					"changed",
					path, l->line, text_of_user_str(cli, l->topic),
					l->partition);
		to[p->n] = l->offset;
		offset_plan_add(cli, g, t, l->partition, p);
		p->v[p->n - 1].metadata = l->metadata;
	}
	if (p->n == 0)
		return cli_fail(cli, CLI_MISSING, "%s has no offsets for group %s", path, g->id);
	offset_plan_look(cli, v, p);
	for (int i = 0; i < p->n; i++) {
		offset_step_find(cli, &(struct offset_aim){ TO_OFFSET, to[i] }, &p->v[i]);
		n_moved += p->v[i].to >= 0 && p->v[i].to != to[i];
	}
	if (n_moved > 0)
		fprintf(stderr,
			"warning: %d offset(s) of group %s are outside their partitions, and "
			"become the nearest offset\n",
			n_moved, text_of_user(cli, g->id));
	return CLI_OK;
}

/* ---- writing --------------------------------------------------------------------------------- */

int offset_plan_may(struct cli *cli, const struct group_look *g)
{
	if (g->said->n_members == 0)
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"group %s has members (%d), which would keep their current positions: stop "
			"them first; weir groups members %s lists them",
			g->id, g->said->n_members, g->id);
}

/* As somebody who is no member: a group with members refuses that. */
int offset_plan_commit(struct cli *cli, const struct group_look *g, struct offset_plan *plan)
{
	struct offset_commit_request_topic *t =
		schema_new(&offset_commit_request_topic_schema, &cli->mem, plan->n);
	struct offset_commit_response out;
	struct offset_commit_request in;
	int at = 0;

	if (g->is_share)
		return group_alter_share_offsets(cli, g, plan);
	schema_init(&offset_commit_request_schema, &in);
	in.group_id = str_of(g->id);
	in.topics = t;
	for (int i = 0; i < plan->n; i++) {
		struct offset_commit_request_partition *p =
			schema_new(&offset_commit_request_partition_schema, &cli->mem, 1);

		if (plan->v[i].to < 0)
			continue;
		p->partition_index = plan->v[i].at.number;
		p->committed_offset = plan->v[i].to;
		p->committed_metadata =
			str_null(plan->v[i].metadata) ? STR("") : plan->v[i].metadata;
		t[in.n_topics].name = plan->v[i].at.topic->name;
		t[in.n_topics].partitions = p;
		t[in.n_topics++].n_partitions = 1;
	}
	if (in.n_topics == 0)
		return CLI_OK;
	if (dispatch_to_coordinator(
		    cli, g->coordinator,
		    requests_make_call(API_OFFSET_COMMIT, COMMIT_VERSION, &in, &out),
		    GROUP_ASK_MS) ||
	    out.n_topics != in.n_topics)
		return cli_fail(cli, CLI_UNREACHABLE,
				"broker %d does not respond, so the offsets may or may not have "
				"been written; check with: weir groups describe %s",
				g->coordinator->id, g->id);
	for (int i = 0; i < plan->n; i++)
		if (plan->v[i].to >= 0)
			plan->v[i].code = out.topics[at++].partitions[0].error_code;
	return CLI_OK;
}

bool offset_step_cells(struct out *o, const struct offset_step *s, const char *done)
{
	bool is_unknown = s->to < 0 && !s->is_removal, is_bad = is_unknown || s->code;

	out_str(o, s->at.topic->name);
	out_i64(o, s->at.number);
	s->at.committed < 0 ? out_none(o) : out_i64(o, s->at.committed);
	s->to < 0 ? out_none(o) : out_i64(o, s->to);
	s->to < 0 ? out_none(o) : out_i64(o, s->at.end - s->to);
	o->color = is_bad ? OUT_RED : OUT_PLAIN;
	out_z(o, is_unknown                          ? "nothing to go by"
		 : s->code == KERR_UNKNOWN_MEMBER_ID ? "a member has joined: stop it first"
		 : is_bad                            ? "failed"
						     : done);
	s->code ? out_z(o, kerr_name(s->code)) : out_none(o);
	return !is_bad;
}

int offset_plan_code(int n, int n_failed)
{
	return n_failed == 0 ? CLI_OK : n_failed < n ? CLI_PARTLY : CLI_FAILED;
}

int offset_plan_print(struct cli *cli, const struct offset_plan *plan, const char *done)
{
	static const struct out_column columns[] = { OFFSET_STEP_COLUMNS };
	int failed = 0;
	struct out o;

	out_begin(&o, cli, "OffsetResetList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < plan->n; i++)
		failed += !offset_step_cells(&o, &plan->v[i], done);
	out_end(&o);
	return offset_plan_code(plan->n, failed);
}
