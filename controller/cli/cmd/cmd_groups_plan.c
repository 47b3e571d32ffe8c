/* cmd_groups_plan.c - weir groups plan: shows how an assignor would assign partitions. */
#include "common/base/text.h"
#include "controller/cli/model/groups/assign.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"

#include <stdio.h>
#include <stdlib.h>

#define MEMBERS_MAX 100000

struct group_plan {
	enum assignor assignor;
	int64_t members, was; /* was 0: nobody had them */
	const struct image_topic **topics;
	struct assign_topic *now, *before;
	int n;
};

static int by_name(const void *a, const void *b)
{
	return str_cmp((*(const struct image_topic *const *)a)->name,
		       (*(const struct image_topic *const *)b)->name);
}

static int read_flags(struct cli *cli, struct group_plan *p)
{
	const char *name = cli_flag(cli, "assignor");

	if (!cli_number(cli, "members", 1, &p->members) || !cli_number(cli, "was", 0, &p->was))
		return CLI_USAGE;
	if (p->members < 1 || p->members > MEMBERS_MAX || p->was < 0 || p->was > MEMBERS_MAX)
		return cli_fail(cli, CLI_USAGE, "a plan needs 1 to %d members", MEMBERS_MAX);
	if (!assignor_parse_name(name ? name : "range", &p->assignor))
		return cli_fail(cli, CLI_USAGE,
				"--assignor %s: write range, roundrobin, sticky or uniform", name);
	return CLI_OK;
}

static void share_out(struct cli *cli, const struct view *v, struct group_plan *p)
{
	size_t bytes = sizeof(*p->now) * (size_t)cli->n_args;

	p->topics = arena_must(&cli->mem, sizeof(*p->topics) * (size_t)cli->n_args);
	p->now = arena_must(&cli->mem, bytes);
	p->before = arena_must(&cli->mem, bytes);
	for (int i = 0; i < cli->n_args; i++) {
		const struct image_topic *t = image_topic_named(v->image, str_of(cli->args[i]));
		bool is_twice = false;

		for (int k = 0; k < p->n; k++)
			is_twice |= p->topics[k] == t;
		if (!is_twice)
			p->topics[p->n++] = t;
	}
	qsort(p->topics, (size_t)p->n, sizeof(*p->topics), by_name);
	for (int i = 0; i < p->n; i++) {
		size_t n = sizeof(int32_t) * (size_t)p->topics[i]->n_partitions;

		p->now[i].n_partitions = p->before[i].n_partitions = p->topics[i]->n_partitions;
		p->now[i].owner = arena_must(&cli->mem, n);
		p->before[i].owner = arena_must(&cli->mem, n);
	}
	if (p->was == 0) {
		assign(p->assignor, p->now, p->n, (int32_t)p->members);
		return;
	}
	assign(p->assignor, p->before, p->n, (int32_t)p->was);
	for (int i = 0; i < p->n; i++)
		memcpy(p->now[i].owner, p->before[i].owner,
		       sizeof(int32_t) * (size_t)p->now[i].n_partitions);
	assign_again(p->assignor, p->now, p->n, (int32_t)p->was, (int32_t)p->members);
}

/* "orders-0,1,2 payments-0" and {"orders":[0,1,2],"payments":[0]}. */
static void assignment_cell(struct out *o, const struct group_plan *p, int32_t member, size_t cap)
{
	struct text people, json;

	text_init(&people, arena_must(&o->cli->mem, cap), cap);
	text_init(&json, arena_must(&o->cli->mem, cap), cap);
	text_printf(&json, "{");
	for (int i = 0; i < p->n; i++) {
		const char *between = "";

		for (int32_t k = 0; k < p->now[i].n_partitions; k++) {
			if (p->now[i].owner[k] != member)
				continue;
			if (!*between) {
				text_printf(&people, "%s%.*s-", people.n ? " " : "",
					    (int)p->topics[i]->name.n, p->topics[i]->name.at);
				text_printf(&json, "%s\"%.*s\":[", json.n > 1 ? "," : "",
					    (int)p->topics[i]->name.n, p->topics[i]->name.at);
			}
			text_printf(&people, "%s%d", between, k);
			text_printf(&json, "%s%d", between, k);
			between = ",";
		}
		if (*between)
			text_printf(&json, "]");
	}
	text_printf(&json, "}");
	out_cell(o, people.n ? people.at : "-", json.at);
}

static void member_row(struct out *o, const struct group_plan *p, int32_t member)
{
	int64_t n = 0, moved = 0;
	size_t cap = 64;

	for (int i = 0; i < p->n; i++) {
		cap += p->topics[i]->name.n + 8;
		for (int32_t k = 0; k < p->now[i].n_partitions; k++) {
			if (p->now[i].owner[k] != member)
				continue;
			n++;
			cap += 12;
			moved += p->was > 0 && p->before[i].owner[k] != member;
		}
	}
	out_i64(o, member + 1);
	out_i64(o, n);
	out_i64(o, moved);
	assignment_cell(o, p, member, cap);
}

int cmd_groups_plan(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "MEMBER", "member", OUT_RIGHT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "MOVED", "moved", OUT_RIGHT },
		{ "ASSIGNMENT", "assignment", OUT_LEFT },
	};
	struct group_plan p = { 0 };
	int64_t n = 0;
	struct view v;
	struct out o;
	int code = read_flags(cli, &p);

	if (code || (code = view_load(cli, &v)))
		return code;
	if (!(code = view_has_topics(cli, &v, cli->args, cli->n_args))) {
		share_out(cli, &v, &p);
		out_begin(&o, cli, "AssignmentPlan", columns, ARRAY_LEN(columns));
		for (int32_t m = 0; m < p.members; m++)
			member_row(&o, &p, m);
		out_end(&o);
		for (int i = 0; i < p.n; i++)
			n += p.now[i].n_partitions;
		if (out_is_for_people(cli) && n < p.members)
			printf("%d of the members would be idle: there are only %d partitions\n",
			       (int)(p.members - n), (int)n);
	}
	view_fini(&v);
	return code;
}
