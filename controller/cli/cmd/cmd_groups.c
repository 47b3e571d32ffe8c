/* cmd_groups.c - weir groups list, describe, members, delete. */
#include "common/wire/kerr.h"
#include "common/meta/findings.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/group_lag.h"
#include "controller/cli/model/groups.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

static int cmd_groups_list(struct cli *cli)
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
		code = cli_fail(cli, CLI_PARTLY,
				"%d brokers do not answer: the groups that they coordinate are not "
				"listed",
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

static int cmd_groups_describe(struct cli *cli)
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

static int cmd_groups_members(struct cli *cli)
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

static int cmd_groups_delete(struct cli *cli)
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

const struct cmd groups_commands[] = {
	{ "groups list", "", 0, 0, "consumer groups, and who coordinates each", NULL,
	  "weir groups list\nweir groups list -o name",
	  .json = "GroupList[group:str state:str type:str protocol_type:str coordinator:int]",
	  .can_watch = true, .run = cmd_groups_list },
	{ "groups describe", "GROUP", 1, 1, "partitions of a group: committed, lag, who reads it",
	  "While the group rebalances, the first lines name the members that it waits for. The "
	  "rest as in\nweir groups lag.",
	  "weir groups describe billing",
	  .json = "GroupPartitionList[topic:str partition:int committed:int? end:int? lag:int? "
		  "client_id:str? host:str? member:str?" GROUP_LAG_JSON "]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_describe },
	{ "groups lag", "[GROUP...]", 0, CLI_ARGS_MAX,
	  "how far behind each group is, and for how long still",
	  "UNREAD counts partitions that no member reads, LAG records, AGE is that of the next "
	  "record to be\nread, RATE what was committed in the last minute. STATUS is current "
	  "(nothing older than 10 s to\nread), lagging, stopped (records wait, and its members "
	  "have left) or stuck: it has members and\nhas committed nothing for the brokers' "
	  "group.stuck.ms, or one partition for five times as long.\nA group that never has "
	  "members is stopped once its commits are that old.\nSTABLE LAG leaves out what lies "
	  "behind an open transaction.\nLAG counts transaction markers and aborted records, as "
	  "Kafka does; STATUS does not.\nDELETED counts records that were deleted before the group "
	  "read them.",
	  "weir groups lag -w",
	  .json = "GroupLagList[group:str state:str members:int partitions:int unread:int "
		  "lag:int?" GROUP_LAG_JSON "]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_lag },
	{ "groups members", "GROUP", 1, 1, "who is in a group, and how many partitions each has",
	  NULL, "weir groups members billing",
	  .json = "GroupMemberList[member:str instance:str? client_id:str host:str partitions:int]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_members },
	{ "groups reset-offsets", "GROUP [TOPIC|TOPIC-PARTITION...]", 1, CLI_ARGS_MAX,
	  "let a group go on from another place",
	  "The group must have no members. Without topics all that it has committed is meant. An "
	  "offset\noutside of a partition becomes its nearest one.",
	  "weir groups reset-offsets billing --to earliest --dry-run\nweir groups reset-offsets "
	  "billing orders --to 2026-03-01T12:00:00Z --yes\nweir groups reset-offsets billing "
	  "orders-2 --shift -100 --yes",
	  .json = "OffsetResetList[topic:str partition:int old:int? new:int? lag:int? result:str "
		  "error:str?]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_reset_offsets,
	  .flags = { { "to", 0, "earliest|latest|OFFSET|TIME",
		       "an offset, a time in UTC, or how long ago as 2h" },
		     { "shift", 0, "N", "so many records on, or back" },
		     { "file", 0, "FILE", "what weir groups export wrote, or Kafka's CSV" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "groups export", "[GROUP...]", 0, CLI_ARGS_MAX, "committed offsets, for a file",
	  "CSV with the columns group, topic, partition, offset and metadata; -o json the same as "
	  "JSON.",
	  "weir groups export billing > offsets.csv\nweir groups export -o json > all.json",
	  .json = "GroupOffsetList[group:str topic:str partition:int offset:int metadata:str]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_export, .sight = VISIBILITY_LISTS },
	{ "groups import", "FILE", 1, 1, "set committed offsets as a file says",
	  "Reads what weir groups export and kafka-consumer-groups --export write, also after a "
	  "spreadsheet has\nsaved it; - is standard input. The groups must have no members. An "
	  "offset outside of a partition becomes\nits nearest one. A line that begins with # is a "
	  "comment, unless it holds an offset of an\nexisting group whose name begins so.",
	  "weir groups import offsets.csv --dry-run\nweir groups import offsets.csv --group "
	  "billing --yes",
	  .json = "OffsetImportList[group:str topic:str partition:int old:int? new:int? lag:int? "
		  "result:str error:str?]",
	  .complete = COMPLETE_FILES, .run = cmd_groups_import,
	  .flags = { { "group", 0, "NAME",
		       "only this one; or whose offsets they are, where the file does not say" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "groups plan", "TOPIC...", 1, CLI_ARGS_MAX,
	  "which partitions each of so many members would get",
	  "As an assignor shares out the topics to members that start together and read all of "
	  "them: range,\neach topic by itself; roundrobin and sticky, partition after partition; "
	  "uniform, the brokers' own,\nas many as possible next to each other. MOVED counts, with "
	  "--was, the partitions that a member has not\nread before.",
	  "weir groups plan orders -m 4\nweir groups plan orders payments -m 5 --was 4 --assignor "
	  "range",
	  .json = "AssignmentPlan[member:int partitions:int moved:int assignment:<[int]>]",
	  .complete = COMPLETE_TOPICS, .run = cmd_groups_plan,
	  .flags = { { "members", 'm', "N", "how many members (default: 1)" },
		     { "was", 0, "N", "so many members had shared the topics before" },
		     { "assignor", 0, "NAME",
		       "range (the default, as for clients), roundrobin, sticky or uniform" } } },
	{ "groups delete", "GROUP [GROUP...]", 1, CLI_ARGS_MAX, "forget groups, with their offsets",
	  "They must have no members. Asks for the name on a terminal; elsewhere --yes is needed.",
	  "weir groups delete billing --yes",
	  .json = "GroupChangeList[group:str result:str error:str?]", .complete = COMPLETE_GROUPS,
	  .run = cmd_groups_delete, .flags = { FLAG_YES } },
	{ 0 },
};
