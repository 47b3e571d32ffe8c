/* offset_plan.c - see offset_plan.h. */
#include "controller/cli/model/groups/offset_plan.h"

#include <stdio.h>

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/groups/groups_share.h"
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/dry_run.h"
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

/* ---- the new offsets ------------------------------------------------------------------------- */

static void load_bounds(struct cli *cli, const struct view *v, struct offset_plan *plans, int n)
{
	struct topic_selection topics = { 0 };
	struct offsets at;

	for (int k = 0; k < n; k++)
		for (int i = 0; i < plans[k].n; i++)
			offsets_add_topic(cli, &topics, plans[k].v[i].at.topic);
	offsets_load_bounds(cli, v, &topics, GROUP_ASK_MS, &at);
	for (int k = 0; k < n; k++)
		for (int i = 0; i < plans[k].n; i++) {
			struct group_partition *p = &plans[k].v[i].at;
			const struct replica_offsets *r =
				offsets_find_partition(&at, p->topic, p->number);

			p->start = r->start;
			p->end = r->hw;
		}
}

static bool has_bounds(const struct group_partition *p)
{
	return p->start >= 0 && p->end >= 0;
}

/* Sets each step's `to` to the first record of that time or later, or else to the end. */
static void find_times(struct cli *cli, struct offset_plan *plans, int n, int64_t time_ms)
{
	struct partition_tasks tasks = { 0 };
	struct offset_step **steps = NULL;

	for (int k = 0; k < n; k++)
		for (int i = 0; i < plans[k].n; i++) {
			struct offset_step *s = &plans[k].v[i];

			if (!has_bounds(&s->at))
				continue;
			steps = cli_grow_array(cli, steps, tasks.n, sizeof(*steps));
			steps[tasks.n] = s;
			dispatch_add_task(cli, &tasks, s->at.topic->name, s->at.number,
					  DISPATCH_LEADER, time_ms);
		}
	dispatch_find_times(cli, &tasks);
	for (int i = 0; steps && i < tasks.n; i++) {
		int64_t offset = dispatch_get_offset(&tasks.v[i]);

		steps[i]->code = tasks.v[i].error;
		steps[i]->to = offset < 0 && !steps[i]->code ? steps[i]->at.end : offset;
	}
}

/* Returns whether the offset is outside the partition, and became the nearest one. */
static bool resolve_step(const struct offset_aim *aim, struct offset_step *s)
{
	const struct group_partition *p = &s->at;
	int64_t to = s->to;

	s->to = -1;
	if (!has_bounds(p) || (aim->where == BY_SHIFT && p->committed < 0))
		return false;
	switch (aim->where) {
	case TO_EARLIEST: to = p->start; break;
	case TO_LATEST: to = p->end; break;
	case TO_CURRENT: to = p->committed < 0 ? p->end : p->committed; break;
	case TO_OFFSET: to = aim->n; break;
	case BY_SHIFT: to = p->committed + i64_min(aim->n, INT64_MAX - p->committed); break;
	case TO_TIME:
	case TO_LISTED: break;
	}
	if (to >= 0 || aim->where == BY_SHIFT)
		s->to = i64_max(p->start, i64_min(to, p->end));
	return s->to >= 0 && s->to != to;
}

static void resolve_plan(struct cli *cli, const struct group_look *g, const struct offset_aim *aim,
			 struct offset_plan *p)
{
	int n_outside = 0, n_beyond = 0;

	for (int i = 0; i < p->n; i++) {
		n_outside += resolve_step(aim, &p->v[i]);
		n_beyond += p->v[i].to >= 0 && p->v[i].to < aim->n;
	}
	if (aim->where == TO_OFFSET && n_beyond > 0)
		fprintf(stderr,
			"warning: offset %lld is beyond the end of %d partition(s), so the group "
			"skips all their records. For a time, write %s@ and milliseconds since "
			"1970\n",
			(long long)aim->n, n_beyond, cli->tool ? "--to-datetime with " : "");
	if (aim->where == TO_LISTED && n_outside > 0)
		fprintf(stderr,
			"warning: %d offset(s) of group %s are outside their partitions, and "
			"become the nearest offset\n",
			n_outside, text_of_user(cli, g->id));
}

void offset_plan_resolve(struct cli *cli, const struct view *v, const struct offset_aim *aim,
			 const struct group_look *groups, struct offset_plan *plans, int n)
{
	for (int k = 0; k < n; k++) {
		const struct group_look *g = &groups[k];
		bool takes_all = plans[k].n == 0;

		for (int i = 0; takes_all && i < g->n; i++)
			offset_plan_add(cli, g, g->v[i].topic, g->v[i].number, &plans[k]);
	}
	load_bounds(cli, v, plans, n);
	if (aim->where == TO_TIME)
		find_times(cli, plans, n, aim->n);
	for (int k = 0; k < n; k++)
		resolve_plan(cli, &groups[k], aim, &plans[k]);
}

/* A file for another cluster fails here, before anything is written. */
int offset_plan_add_lines(struct cli *cli, const struct view *v, const struct group_look *g,
			  const char *path, const struct offset_file *f, struct offset_plan *p)
{
	struct str id = str_of(g->id);

	for (int i = 0; i < f->n; i++) {
		const struct offset_line *l = &f->v[i];
		const struct image_topic *t;

		if (l->group.n > 0 && !str_eq(l->group, id))
			continue;
		t = image_topic_named(v->image, l->topic);
		if (!t || l->partition >= t->n_partitions)
			return cli_fail(cli, CLI_MISSING,
					"%s, line %d: there is no partition %s-%d; nothing was "
					"changed",
					path, l->line, text_of_user_str(cli, l->topic),
					l->partition);
		offset_plan_add(cli, g, t, l->partition, p);
		p->v[p->n - 1].to = l->offset;
		p->v[p->n - 1].metadata = l->metadata;
	}
	if (p->n == 0)
		return cli_fail(cli, CLI_MISSING, "%s has no offsets for group %s", path, g->id);
	return CLI_OK;
}

int offset_plan_of_file(struct cli *cli, const struct view *v, const struct group_look *g,
			const char *path, const struct offset_file *f, struct offset_plan *p)
{
	int code = offset_plan_add_lines(cli, v, g, path, f, p);

	if (!code)
		offset_plan_resolve(cli, v, &(struct offset_aim){ .where = TO_LISTED }, g, p, 1);
	return code;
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

void offset_plan_check_topics(struct cli *cli, const struct offset_plan *plan)
{
	for (int i = 0; i < plan->n; i++)
		if (i == 0 || plan->v[i].at.topic != plan->v[i - 1].at.topic)
			dry_run_require(cli, ACL_READ, ACL_TOPIC, plan->v[i].at.topic->name);
}

void offset_plan_check_permissions(struct cli *cli, const struct group_look *groups,
				   const struct offset_plan *plans, int n)
{
	for (int i = 0; i < n; i++) {
		if (plans[i].n > 0)
			dry_run_require(cli, ACL_READ, ACL_GROUP, str_of(groups[i].id));
		offset_plan_check_topics(cli, &plans[i]);
	}
}

/* Commits without a member id, which a group with members refuses.  NULL: nothing is to be set. */
static const struct offset_commit_request *build_commit(struct cli *cli, const struct group_look *g,
							const struct offset_plan *plan)
{
	struct offset_commit_request *in = schema_new(&offset_commit_request_schema, &cli->mem, 1);
	struct offset_commit_request_topic *t =
		schema_new(&offset_commit_request_topic_schema, &cli->mem, plan->n);

	in->group_id = str_of(g->id);
	in->topics = t;
	for (int i = 0; i < plan->n; i++) {
		struct offset_commit_request_partition *p =
			schema_new(&offset_commit_request_partition_schema, &cli->mem, 1);

		if (plan->v[i].to < 0)
			continue;
		p->partition_index = plan->v[i].at.number;
		p->committed_offset = plan->v[i].to;
		p->committed_metadata =
			str_null(plan->v[i].metadata) ? STR("") : plan->v[i].metadata;
		t[in->n_topics].name = plan->v[i].at.topic->name;
		t[in->n_topics].partitions = p;
		t[in->n_topics++].n_partitions = 1;
	}
	return in->n_topics > 0 ? in : NULL;
}

/* False: the outcome is unknown. */
static bool read_commit(const struct coordinator_request *r, struct offset_plan *plan)
{
	const struct offset_commit_request *in = r->call.in;
	const struct offset_commit_response *out = r->call.out;
	int at = 0;

	if (r->err || out->n_topics != in->n_topics)
		return false;
	for (int i = 0; i < plan->n; i++)
		if (plan->v[i].to >= 0)
			plan->v[i].code = out->topics[at++].partitions[0].error_code;
	return true;
}

static int fail_unknown_commits(struct cli *cli, const struct coordinator *first, int n_unknown)
{
	const char *id = cli_z(cli, first->key);

	if (n_unknown > 1)
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"broker %d does not respond, so the offsets of %d groups, beginning "
			"with %s, may or may not have been written; check with: weir groups export",
			first->id, n_unknown, id);
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d does not respond, so the offsets may or may not have been "
			"written; check with: weir groups describe %s",
			first->id, id);
}

int offset_plan_commit(struct cli *cli, const struct group_look *groups, struct offset_plan *plans,
		       int n)
{
	struct coordinator_request *requests =
		arena_must(&cli->mem, sizeof(*requests) * ((size_t)n + 1));
	struct offset_plan **sent = arena_must(&cli->mem, sizeof(*sent) * ((size_t)n + 1));
	const struct coordinator *first_unknown = NULL;
	int n_sent = 0, n_unknown = 0, code;

	for (int k = 0; k < n; k++) {
		const struct offset_commit_request *in;

		if (groups[k].is_share &&
		    (code = group_alter_share_offsets(cli, &groups[k], &plans[k])))
			return code;
		if (groups[k].is_share || !(in = build_commit(cli, &groups[k], &plans[k])))
			continue;
		requests[n_sent].to = groups[k].coordinator;
		requests[n_sent].call =
			requests_make_call(API_OFFSET_COMMIT, COMMIT_VERSION, in, NULL);
		/* The offsets are absolute.  With many groups, any failure meets some in flight. */
		requests[n_sent].may_repeat = n > 1;
		sent[n_sent++] = &plans[k];
	}
	dispatch_to_each_coordinator(cli, requests, n_sent, GROUP_ASK_MS);
	for (int k = 0; k < n_sent; k++)
		if (!read_commit(&requests[k], sent[k]) && n_unknown++ == 0)
			first_unknown = requests[k].to;
	return first_unknown ? fail_unknown_commits(cli, first_unknown, n_unknown) : CLI_OK;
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

int offset_plan_check_denial(struct cli *cli, const struct offset_plan *plan, int code)
{
	if (code != CLI_FAILED || plan->n == 0 || !kerr_is_denial(plan->v->code))
		return code;
	return cli_fail_code(cli, plan->v->code,
			     STR("that needs Read on the group and on its topics"),
			     "cannot set the offsets");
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
	return offset_plan_check_denial(cli, plan, offset_plan_code(plan->n, failed));
}
