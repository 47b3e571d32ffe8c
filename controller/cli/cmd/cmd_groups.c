/* cmd_groups.c - weir groups list, describe, members, delete. */
#include "common/wire/kerr.h"
#include "common/meta/health/findings.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/groups/group_delete.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/groups/groups.h"
#include "controller/cli/base/out.h"
#include "kafka/share_group_describe.h"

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
		out_i64(&o, l.v[i].coordinator);
	}
	out_end(&o);
	code = group_check_listing(cli, l.missing, CLI_PARTLY);
	view_fini(&v);
	return code;
}

/* ---- one group ------------------------------------------------------------------------------- */

static void partition_row(struct out *o, const struct group_look *g,
			  const struct group_partition *p)
{
	const struct describe_groups_response_member *m = g->is_share ? NULL : p->member;

	out_str(o, p->topic->name);
	out_i64(o, p->number);
	out_known(o, p->committed);
	out_known(o, p->end);
	out_known(o, group_lag(p));
	out_str(o, m ? m->client_id : (struct str){ 0 });
	out_str(o, m ? m->client_host : (struct str){ 0 });
	out_str(o, m ? m->member_id : (struct str){ 0 });
	group_lag_partition_cells(o, p->lag);
	group_lag_share_cells(o, p->lag ? p->lag->share : NULL);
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
		GROUP_SHARE_COLUMNS,
	};
	struct group_look g;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	code = group_look(cli, &v, cli->args[0], false, &g);
	if (!code && g.is_share && out_is_for_people(cli)) {
		cmd_groups_print_share(cli, &g);
	} else if (!code) {
		if (out_is_for_people(cli))
			print_group(cli, &g);
		group_lag_begin(&o, cli, "GroupPartitionList", columns, ARRAY_LEN(columns),
				g.is_share);
		for (int i = 0; i < g.n; i++)
			partition_row(&o, &g, &g.v[i]);
		out_end(&o);
	}
	view_fini(&v);
	return code || g.n_unreadable == 0 ? code : CLI_PARTLY;
}

static int count_assigned(const struct group_look *g, int32_t member)
{
	int n = 0;

	if (g->share) {
		const struct share_group_describe_response_member *m = &g->share->members[member];

		for (int32_t i = 0; i < m->assignment.n_topic_partitions; i++)
			n += m->assignment.topic_partitions[i].n_partitions;
		return n;
	}
	for (int i = 0; i < g->n; i++)
		n += g->v[i].member == &g->said->members[member];
	return n;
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

			out_str(&o, m->member_id);
			out_str(&o, m->group_instance_id);
			out_str(&o, m->client_id);
			out_str(&o, m->client_host);
			out_i64(&o, count_assigned(&g, i));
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
	const int *errors = NULL;
	struct view v;
	struct out o;

	if ((code = view_load(cli, &v)))
		return code;
	for (int i = 0; !code && i < cli->n_args; i++)
		code = confirm(cli, "delete, with all offsets, the group", cli->args[i], NULL);
	code = code ? code : group_delete_all(cli, cli->args, cli->n_args, &errors);
	out_begin(&o, cli, "GroupChangeList", columns, ARRAY_LEN(columns));
	for (int i = 0; !code && i < cli->n_args; i++) {
		int error = errors[i];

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
	{ "groups list", "", 0, 0, "list the consumer and share groups and their coordinators",
	  NULL, "weir groups list\nweir groups list -o name",
	  .json = "GroupList[group:str state:str type:str protocol_type:str coordinator:int]",
	  .can_watch = true, .run = cmd_groups_list },
	{ "groups describe", "GROUP", 1, 1,
	  "show a group's committed offset, lag and consumer per partition",
	  "During a rebalance, the first lines name the members that the group is waiting for.\n"
	  "For a share group, START (committed in JSON) is the offset of the oldest unfinished\n"
	  "record, OLDEST (age_ms) is its age, and BACKLOG (lag) counts the unfinished records.\n"
	  "See weir help groups lag for the other columns.",
	  "weir groups describe billing",
	  .json = "GroupPartitionList[topic:str partition:int committed:int? end:int? lag:int? "
		  "client_id:str? host:str? member:str?" GROUP_LAG_JSON GROUP_SHARE_JSON "]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_describe },
	{ "groups lag", "[GROUP...]", 0, CLI_ARGS_MAX,
	  "show each group's lag and the time it needs to catch up",
	  "UNREAD is the number of partitions that are assigned to no member. LAG is in records\n"
	  "and, as in Kafka, includes transaction markers and aborted records; STATUS ignores\n"
	  "those. STABLE LAG excludes records behind an open transaction. AGE is the age of the\n"
	  "next record to read. RATE is the rate of committed records over the last minute.\n"
	  "DELETED counts records that were deleted before the group read them.\n"
	  "STATUS is current (no unread record is older than 10 s), lagging, stopped (records\n"
	  "are waiting and the members have left) or stuck (the group has members but has not\n"
	  "committed for the brokers' group.stuck.ms, or on one partition for five times as\n"
	  "long). A group that never has members is stopped once its commits are that old.\n"
	  "For a share group, LAG is its backlog and IN FLIGHT the records that consumers hold.\n"
	  "EXHAUSTED counts records that reached the delivery limit. Like REDELIVERED and DEAD\n"
	  "LETTERS, it restarts when a partition's leader changes or the offsets are reset.\n"
	  "Exit code 4 if a silent broker leaves out groups, or some partitions of a LAG.",
	  "weir groups lag -w",
	  .json = "GroupLagList[group:str state:str members:int partitions:int unread:int "
		  "lag:int?" GROUP_LAG_JSON GROUP_SHARE_JSON "]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_lag },
	{ "groups members", "GROUP", 1, 1, "list a group's members and their partition counts",
	  NULL, "weir groups members billing",
	  .json = "GroupMemberList[member:str instance:str? client_id:str host:str partitions:int]",
	  .complete = COMPLETE_GROUPS, .can_watch = true, .run = cmd_groups_members },
	{ "groups reset-offsets", "GROUP [TOPIC|TOPIC-PARTITION...]", 1, CLI_ARGS_MAX,
	  "change a group's committed offsets",
	  "The group must have no members. Without topics, all its committed offsets are reset.\n"
	  "An offset that is out of range becomes the nearest valid one. A share group gets new\n"
	  "start offsets, and forgets its acknowledgements and delivery counts.",
	  "weir groups reset-offsets billing --to earliest --dry-run\nweir groups reset-offsets "
	  "billing orders --to 2026-03-01T12:00:00Z --yes\nweir groups reset-offsets billing "
	  "orders-2 --shift -100 --yes",
	  .json = "OffsetResetList[topic:str partition:int old:int? new:int? lag:int? result:str "
		  "error:str?]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_reset_offsets,
	  .flags = { { "to", 0, "earliest|latest|OFFSET|TIME",
		       "an offset, a UTC time, or an age such as 2h" },
		     { "shift", 0, "N", "move by N records; a negative N moves back" },
		     { "file", 0, "FILE", "offsets from weir groups export, or Kafka's CSV" },
		     { "undo", 0, "EVENT", "the offsets before this reset; see weir audit" },
		     { "share", 0, NULL, "create a missing group as a share group" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "groups delete-offsets", "GROUP TOPIC|TOPIC-PARTITION...", 2, CLI_ARGS_MAX,
	  "delete a group's committed offsets of some topics",
	  "The group may keep running, but no member may subscribe to these topics. On a "
	  "terminal,\n"
	  "confirm by typing the group's name; otherwise pass --yes. A share group must have no\n"
	  "members, and its offsets are deleted for whole topics.",
	  "weir groups delete-offsets billing orders --dry-run\n"
	  "weir groups delete-offsets billing orders-2 --yes",
	  .json = "OffsetDeleteList[topic:str partition:int offset:int result:str error:str?]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_delete_offsets,
	  .flags = { FLAG_DRY_RUN, FLAG_YES } },
	{ "groups remove-member", "GROUP [MEMBER|INSTANCE...]", 1, CLI_ARGS_MAX,
	  "remove hung members from a group, so that their partitions move",
	  "Name each member by its member id or its group.instance.id; weir groups members lists\n"
	  "both. The group rebalances without waiting for their session timeout. A member whose\n"
	  "process still polls joins again. Needs the permission to read the group.",
	  "weir groups remove-member billing worker-3 --dry-run\n"
	  "weir groups remove-member billing --all --yes",
	  .json = "MemberRemovalList[member:str instance:str? client_id:str host:str "
		  "partitions:int result:str error:str?]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_remove_member,
	  .flags = { { "all", 0, NULL, "remove every member" }, FLAG_DRY_RUN, FLAG_YES } },
	{ "groups export", "[GROUP...]", 0, CLI_ARGS_MAX, "print committed offsets as CSV or JSON",
	  "The CSV has the columns group, topic, partition, offset and metadata. Share groups are\n"
	  "exported only if they are named, and add the column group_type.",
	  "weir groups export billing > offsets.csv\nweir groups export -o json > all.json",
	  .json = "GroupOffsetList[group:str topic:str partition:int offset:int metadata:str "
		  "group_type:str]",
	  .complete = COMPLETE_GROUPS, .run = cmd_groups_export, .sight = VISIBILITY_LISTS },
	{ "groups import", "FILE", 1, 1, "set committed offsets from a file",
	  "Reads the output of weir groups export or kafka-consumer-groups --export, even after\n"
	  "a spreadsheet has saved it. Use `-` for stdin. The groups must have no members. An\n"
	  "offset that is out of range becomes the nearest valid one. A line that starts with #\n"
	  "is a comment, unless it holds an offset of an existing group whose name starts so.",
	  "weir groups import offsets.csv --dry-run\nweir groups import offsets.csv --group "
	  "billing --yes",
	  .json = "OffsetImportList[group:str topic:str partition:int old:int? new:int? lag:int? "
		  "result:str error:str?]",
	  .complete = COMPLETE_FILES, .run = cmd_groups_import,
	  .flags = { { "group", 0, "NAME",
		       "import only this group, or name the group if the file has none" },
		     { "share", 0, NULL,
		       "create missing groups as share groups, whatever the file says" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "groups plan", "TOPIC...", 1, CLI_ARGS_MAX,
	  "show how an assignor would distribute partitions",
	  "Assumes that all members join together and subscribe to all the topics. range divides\n"
	  "each topic separately; roundrobin and sticky deal out one partition at a time;\n"
	  "uniform, the broker-side assignor, keeps adjacent partitions together. With --was,\n"
	  "MOVED counts the partitions that are new to a member.",
	  "weir groups plan orders -m 4\nweir groups plan orders payments -m 5 --was 4 --assignor "
	  "range",
	  .json = "AssignmentPlan[member:int partitions:int moved:int assignment:<[int]>]",
	  .complete = COMPLETE_TOPICS, .run = cmd_groups_plan,
	  .flags = { { "members", 'm', "N", "number of members (default: 1)" },
		     { "was", 0, "N", "number of members before the rebalance" },
		     { "assignor", 0, "NAME",
		       "range (the default, as in clients), roundrobin, sticky or uniform" } } },
	{ "groups delete", "GROUP [GROUP...]", 1, CLI_ARGS_MAX,
	  "delete groups and their committed offsets",
	  "The groups must have no members. On a terminal, confirm by typing the group's name;\n"
	  "otherwise pass --yes.",
	  "weir groups delete billing --yes",
	  .json = "GroupChangeList[group:str result:str error:str?]", .complete = COMPLETE_GROUPS,
	  .run = cmd_groups_delete, .flags = { FLAG_YES } },
	{ 0 },
};
