/* cmd_groups.c - weir groups list, describe, members, delete. */
#include "common/wire/kerr.h"
#include "common/meta/findings.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/group_lag.h"
#include "controller/cli/model/groups.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

int cmd_groups_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "GROUP", "group", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "TYPE", "type", OUT_LEFT },
		{ "PROTOCOL", "protocol_type", OUT_LEFT },
		{ "COORDINATOR", "coordinator", OUT_RIGHT },
	};
	struct group_listing l;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	group_list(cli, &v, &l);
	out_begin(&o, cli, "GroupList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < l.n; i++) {
		out_str(&o, l.v[i].said.group_id);
		out_str(&o, l.v[i].said.group_state);
		out_str(&o, l.v[i].said.group_type);
		out_str(&o, l.v[i].said.protocol_type);
		out_i64(&o, l.v[i].coordinator->id);
	}
	out_end(&o);
	if (l.n_silent > 0)
		code = cli_fail(
			cli, CLI_PARTLY,
			"%d brokers do not respond: the groups that they coordinate are not listed",
			l.n_silent);
	view_fini(&v);
	return code;
}

/* ---- one group ------------------------------------------------------------------------------- */

static void partition_row(struct out *o, const struct group_partition *p)
{
	out_str(o, p->topic->name);
	out_i64(o, p->number);
	out_known(o, p->committed);
	out_known(o, p->end);
	out_known(o, group_lag(p));
	out_str(o, p->member ? p->member->client_id : (struct str){ 0 });
	out_str(o, p->member ? p->member->client_host : (struct str){ 0 });
	out_str(o, p->member ? p->member->member_id : (struct str){ 0 });
	group_lag_partition_cells(o, p->lag);
}

/* What the rows do not say: how the whole stands, and whom it waits for. */
static void print_group(struct cli *cli, const struct group_look *g)
{
	const char *lag = group_lag_sentence(cli, g->lag),
		   *awaited = findings_format_awaited(&cli->mem, g->lag);

	printf("%s   %s   %d members   coordinator %d\n", text_of_user(cli, g->id),
	       text_of_user_str(cli, g->said->group_state), g->said->n_members, g->coordinator->id);
	if (lag)
		printf("  %s\n", lag);
	if (awaited)
		printf("  its rebalance has waited %s for %s\n",
		       text_of_duration(cli, g->lag->rebalancing_ms), text_of_user(cli, awaited));
}

int cmd_groups_describe(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "P", "partition", OUT_RIGHT },
		{ "COMMITTED", "committed", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },
		{ "LAG", "lag", OUT_RIGHT },
		{ "CLIENT", "client_id", OUT_LEFT },
		{ "HOST", "host", OUT_LEFT },
		{ "MEMBER", "member", OUT_WIDE },
		GROUP_LAG_COLUMNS,
	};
	struct group_look g;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (!(code = group_look(cli, &v, cli->args[0], false, &g))) {
		if (out_is_for_people(cli))
			print_group(cli, &g);
		out_begin(&o, cli, "GroupPartitionList", columns, ARRAY_LEN(columns));
		for (int i = 0; i < g.n; i++)
			partition_row(&o, &g.v[i]);
		out_end(&o);
	}
	view_fini(&v);
	return code;
}

int cmd_groups_members(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "MEMBER", "member", OUT_LEFT },          { "INSTANCE", "instance", OUT_LEFT },
		{ "CLIENT", "client_id", OUT_LEFT },       { "HOST", "host", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
	};
	struct group_look g;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (!(code = group_look(cli, &v, cli->args[0], false, &g))) {
		out_begin(&o, cli, "GroupMemberList", columns, ARRAY_LEN(columns));
		for (int32_t i = 0; i < g.said->n_members; i++) {
			const struct describe_groups_response_member *m = &g.said->members[i];
			int n = 0;

			for (int p = 0; p < g.n; p++)
				n += g.v[p].member == m;
			out_str(&o, m->member_id);
			out_str(&o, m->group_instance_id);
			out_str(&o, m->client_id);
			out_str(&o, m->client_host);
			out_i64(&o, n);
		}
		out_end(&o);
	}
	view_fini(&v);
	return code;
}

/* ---- deleting -------------------------------------------------------------------------------- */

int cmd_groups_delete(struct cli *cli)
{
	static const struct out_column columns[] = { { "GROUP", "group", OUT_LEFT },
						     { "RESULT", "result", OUT_LEFT },
						     { "ERROR", "error", OUT_LEFT } };
	int code, failed = 0, missing = 0;
	struct view v;
	struct out o;

	if ((code = view_load(cli, &v)))
		return code;
	code = confirm(cli, "delete, with all offsets, the group", cli->args[0], NULL);
	out_begin(&o, cli, "GroupChangeList", columns, ARRAY_LEN(columns));
	for (int i = 0; !code && i < cli->n_args; i++) {
		int error = 0;
		if ((code = group_delete(cli, &v, cli->args[i], &error)))
			break;
		failed += error != 0;
		missing += error == KERR_GROUP_ID_NOT_FOUND;
		out_z(&o, cli->args[i]);
		out_z(&o, error == KERR_NON_EMPTY_GROUP      ? "still has members: stop them first"
			  : error == KERR_GROUP_ID_NOT_FOUND ? "there is no such group"
			  : error                            ? "failed"
							     : "deleted");
		if (error)
			out_z(&o, kerr_name(error));
		else
			out_none(&o);
	}
	if (code)
		out_drop(&o);
	else
		out_end(&o);
	view_fini(&v);
	if (code || failed == 0)
		return code;
	return failed < cli->n_args ? CLI_PARTLY : missing == failed ? CLI_MISSING : CLI_FAILED;
}
