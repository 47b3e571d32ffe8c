/* cmd_lag.c - weir groups lag: one line for each group.
 *
 * One request to each broker covers all groups that it coordinates.  If a broker does not support
 * that request, its groups are loaded with Kafka's requests. */
#include "common/base/map.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/groups/groups.h"
#include "controller/cli/base/out.h"

#include <stdlib.h>

struct line {
	struct str group, state;
	int64_t members, partitions, unread, lag; /* lag -1: unknown */
	int64_t uncounted;                        /* partitions whose end is unknown */
	const Weir__GroupLag *told;               /* NULL: it was counted here */
};
struct lines {
	struct line *v;
	int n;
};

static void add(struct cli *cli, struct lines *l, const struct line *line)
{
	l->v = cli_grow_array(cli, l->v, l->n, sizeof(*l->v));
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
		.uncounted = g->without_end,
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
		line.uncounted += one < 0 && g->v[i].committed >= 0;
		line.unread += !g->v[i].member;
	}
	if (unknown == g->n && g->n > 0)
		line.lag = -1;
	add(cli, l, &line);
}

/* A group that was listed, and not named, may have ended meanwhile. */
static int add_loaded(struct cli *cli, const struct view *v, const char *const *ids, int n,
		      bool are_named, struct lines *l)
{
	const struct group_look *groups = group_load_all(cli, v, ids, n, GROUP_LAG);

	for (const struct group_look *g = groups; g < groups + n; g++) {
		int code = group_check_loaded(cli, g, !are_named);

		if (code)
			return code;
		if (g->lag)
			add_told(cli, l, g->lag);
		else if (are_named || !str_eq(g->said->group_state, STR("Dead")))
			add_looked(cli, l, g);
	}
	return CLI_OK;
}

/* A listed group that the broker then omits has moved or ended, unless the ACLs hide it. */
static int add_broker_groups(struct cli *cli, const struct view *v,
			     const struct group_listing *listing, int32_t broker, struct lines *l)
{
	const struct group_lag_ask ask = { .patience_ms = GROUP_ASK_MS };
	const Weir__GroupLags *all = group_lag_ask(cli, broker, &ask);
	bool is_whole = all && !all->is_cut && !all->is_incomplete;
	const char **omitted = arena_must(&cli->mem, sizeof(*omitted) * ((size_t)listing->n + 1));
	struct strmap reported;
	int n_omitted = 0;

	strmap_init(&reported, 1);
	for (size_t i = 0; is_whole && i < all->n_groups; i++) {
		Weir__GroupLag *g = all->groups[i];

		strmap_put(&reported, (struct str){ (const char *)g->group.data, g->group.len }, g);
	}
	for (int i = 0; i < listing->n; i++) {
		struct str id = listing->v[i].said.group_id;
		const Weir__GroupLag *g;

		if (listing->v[i].coordinator != broker)
			continue;
		if ((g = strmap_find(&reported, id)))
			add_told(cli, l, g);
		else if (!is_whole || !all->is_filtered)
			omitted[n_omitted++] = cli_z(cli, id);
	}
	strmap_fini(&reported);
	return add_loaded(cli, v, omitted, n_omitted, false, l);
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
		out_known(&o, line->lag);
		group_lag_cells(&o, line->told);
		group_lag_share_cells(&o, line->told ? line->told->share : NULL);
	}
	out_end(&o);
}

/* A partial sum looks like a small lag, so it must not pass for a complete one. */
static int check_sums(struct cli *cli, const struct lines *l)
{
	const struct line *first = NULL;
	int n = 0;

	for (int i = 0; i < l->n; i++)
		if (l->v[i].lag >= 0 && l->v[i].uncounted > 0 && n++ == 0)
			first = &l->v[i];
	if (!first)
		return CLI_OK;
	return cli_fail(
		cli, CLI_PARTLY,
		"the lag of %d group(s) is only a lower bound, because some partitions have "
		"no leader that responds; see weir groups describe %s",
		n, cli_z(cli, first->group));
}

int cmd_groups_lag(struct cli *cli)
{
	struct group_listing listing = { 0 };
	struct lines l = { 0 };
	struct view v;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (cli->n_args == 0)
		group_list(cli, &v, &listing);
	for (int i = 0; i < listing.parts.n && !code; i++)
		if (!listing.parts.v[i].err)
			code = add_broker_groups(cli, &v, &listing, listing.parts.v[i].broker, &l);
	if (cli->n_args > 0)
		code = add_loaded(cli, &v, cli->args, cli->n_args, true, &l);
	if (cli->n_args == 0 && l.n > 0)
		qsort(l.v, (size_t)l.n, sizeof(*l.v), by_name);
	if (!code)
		print(cli, &l);
	view_fini(&v);
	if (!code)
		code = group_check_listing(cli, listing.missing, CLI_PARTLY);
	return code ? code : check_sums(cli, &l);
}
