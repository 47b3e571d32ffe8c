/* cmd_lag.c - weir groups lag: one line for each group.
 *
 * One request to each broker covers all groups that it coordinates.  If a broker does not support
 * that request, its groups are described one by one. */
#include "controller/cli/commands.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/groups/groups.h"
#include "controller/cli/base/out.h"

#include <stdlib.h>

struct line {
	struct str group, state;
	int64_t members, partitions, unread, lag; /* lag -1: unknown */
	const Weir__GroupLag *told;               /* NULL: it was counted here */
};
struct lines {
	struct line *v;
	int n;
};

static void add(struct cli *cli, struct lines *l, const struct line *line)
{
	if ((l->n & (l->n - 1)) == 0) { /* full at every power of two */
		struct line *v = arena_must(&cli->mem, sizeof(*v) * (size_t)i32_max(2 * l->n, 1));
		if (l->n > 0)
			memcpy(v, l->v, sizeof(*v) * (size_t)l->n);
		l->v = v;
	}
	l->v[l->n++] = *line;
}

static void add_told(struct cli *cli, struct lines *l, const Weir__GroupLag *g)
{
	struct line line = {
		.group = { (const char *)g->group.data, g->group.len },
		.state = str_of(g->state),
		.members = g->members,
		.partitions = (int64_t)g->n_partitions,
		.lag = g->has_records    ? g->records
		       : g->n_partitions ? -1
					 : 0,
		.told = g,
	};

	for (size_t i = 0; i < g->n_partitions; i++)
		line.unread += !g->partitions[i]->is_assigned;
	add(cli, l, &line);
}

static void add_looked(struct cli *cli, struct lines *l, const struct group_look *g)
{
	struct line line = { .group = str_of(g->id),
			     .state = g->said->group_state,
			     .members = g->said->n_members,
			     .partitions = g->n };
	int unknown = 0;

	for (int i = 0; i < g->n; i++) {
		int64_t one = group_lag(&g->v[i]);
		line.lag += i64_max(one, 0);
		unknown += one < 0;
		line.unread += !g->v[i].member;
	}
	if (unknown == g->n && g->n > 0)
		line.lag = -1;
	add(cli, l, &line);
}

/* Of groups that were listed one may have ended meanwhile. */
static int look(struct cli *cli, const struct view *v, const char *id, bool is_named,
		struct lines *l)
{
	struct group_look g;
	int code = group_look(cli, v, id, !is_named, &g);

	if (code)
		return code;
	if (g.lag)
		add_told(cli, l, g.lag);
	else if (is_named || !str_eq(g.said->group_state, STR("Dead")))
		add_looked(cli, l, &g);
	return CLI_OK;
}

static int look_at_all(struct cli *cli, const struct view *v, struct lines *l)
{
	const struct group_lag_ask ask = { .patience_ms = GROUP_ASK_MS };
	bool *told = arena_must(&cli->mem, (size_t)v->image->n_brokers + 1);
	int n_told = 0, n_up = 0, code = CLI_OK;
	struct group_listing listing;

	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const Weir__GroupLags *all =
			v->image->brokers[i]->is_fenced
				? NULL
				: group_lag_ask(cli, v->image->brokers[i], &ask);

		n_up += !v->image->brokers[i]->is_fenced;
		told[i] = all && !all->is_cut;
		n_told += told[i];
		for (size_t g = 0; told[i] && g < all->n_groups; g++)
			add_told(cli, l, all->groups[g]);
	}
	if (n_told == n_up)
		return CLI_OK;
	group_list(cli, v, &listing);
	for (int g = 0; !code && g < listing.n; g++)
		for (int32_t i = 0; !code && i < v->image->n_brokers; i++)
			if (v->image->brokers[i] == listing.v[g].coordinator && !told[i])
				code = look(cli, v, cli_z(cli, listing.v[g].said.group_id), false,
					    l);
	return code;
}

static int by_name(const void *a, const void *b)
{
	return str_cmp(((const struct line *)a)->group, ((const struct line *)b)->group);
}

static void print(struct cli *cli, const struct lines *l)
{
	static const struct out_column columns[] = {
		{ "GROUP", "group", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "MEMBERS", "members", OUT_RIGHT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "UNREAD", "unread", OUT_RIGHT },
		{ "LAG", "lag", OUT_RIGHT },
		GROUP_LAG_COLUMNS,
		GROUP_SHARE_COLUMNS,
	};
	bool has_share_group = false;
	struct out o;

	for (int i = 0; i < l->n; i++)
		has_share_group |= l->v[i].told && l->v[i].told->share;
	group_lag_begin(&o, cli, "GroupLagList", columns, ARRAY_LEN(columns), has_share_group);
	for (int i = 0; i < l->n; i++) {
		const struct line *line = &l->v[i];

		out_str(&o, line->group);
		out_str(&o, line->state);
		out_i64(&o, line->members);
		out_i64(&o, line->partitions);
		out_i64(&o, line->unread);
		if (line->lag < 0)
			out_none(&o);
		else
			out_i64(&o, line->lag);
		group_lag_cells(&o, line->told);
		group_lag_share_cells(&o, line->told ? line->told->share : NULL);
	}
	out_end(&o);
}

int cmd_groups_lag(struct cli *cli)
{
	struct lines l = { 0 };
	struct view v;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (cli->n_args == 0)
		code = look_at_all(cli, &v, &l);
	for (int i = 0; i < cli->n_args && !code; i++)
		code = look(cli, &v, cli->args[i], true, &l);
	if (cli->n_args == 0 && l.n > 0)
		qsort(l.v, (size_t)l.n, sizeof(*l.v), by_name);
	if (!code)
		print(cli, &l);
	view_fini(&v);
	return code;
}
