/* cmd_groups_remove_member.c - weir groups remove-member: sends LeaveGroup on behalf of members
 * that hang, so that their partitions move without waiting for the session timeout.
 *
 * Coordinators accept LeaveGroup for members of both the classic and the consumer protocol. */
#include "common/wire/kerr.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/groups/offset_plan.h"
#include "kafka/leave_group.h"

enum { LEAVE_VERSION = 5 };

struct member_removal {
	const struct describe_groups_response_member *member;
	int code; /* Kafka's */
};
struct member_removals {
	struct member_removal *v;
	int n;
};

static bool has_name(const struct describe_groups_response_member *m, const char *name)
{
	return str_eq(m->member_id, str_of(name)) || str_eq(m->group_instance_id, str_of(name));
}

static int choose_members(struct cli *cli, const struct group_look *g, struct member_removals *all)
{
	bool is_found[CLI_ARGS_MAX] = { false };

	all->v = arena_must(&cli->mem, sizeof(*all->v) * (size_t)(g->said->n_members + 1));
	for (int32_t i = 0; i < g->said->n_members; i++) {
		bool is_chosen = cli_switch(cli, "all");

		for (int k = 1; k < cli->n_args; k++)
			if (has_name(&g->said->members[i], cli->args[k]))
				is_chosen = is_found[k] = true;
		if (is_chosen)
			all->v[all->n++].member = &g->said->members[i];
	}
	for (int k = 1; k < cli->n_args; k++)
		if (!is_found[k])
			return cli_fail(
				cli, CLI_MISSING,
				"group %s has no member with the id or instance id %s; see: "
				"weir groups members",
				g->id, cli->args[k]);
	return CLI_OK;
}

static int find_code(const struct leave_group_response *out, struct str member_id)
{
	for (int32_t i = 0; i < out->n_members; i++)
		if (str_eq(out->members[i].member_id, member_id))
			return out->members[i].error_code;
	return KERR_UNKNOWN_SERVER_ERROR;
}

/* A static member is named by both ids, so that one that has restarted since is not removed. */
static int send_leave(struct cli *cli, const struct group_look *g, struct member_removals *all)
{
	struct leave_group_response out;
	struct leave_group_request in;

	schema_init(&leave_group_request_schema, &in);
	in.group_id = str_of(g->id);
	in.members = schema_new(&leave_group_request_member_schema, &cli->mem, all->n);
	in.n_members = all->n;
	for (int i = 0; i < all->n; i++) {
		in.members[i].member_id = all->v[i].member->member_id;
		in.members[i].group_instance_id = all->v[i].member->group_instance_id;
		in.members[i].reason = STR("removed with weir groups remove-member");
	}
	if (dispatch_to_coordinator(cli, g->coordinator,
				    requests_make_call(API_LEAVE_GROUP, LEAVE_VERSION, &in, &out),
				    GROUP_ASK_MS))
		return cli_fail(cli, CLI_UNREACHABLE,
				"broker %d does not respond; check with: weir groups members",
				g->coordinator->id);
	if (out.error_code)
		return group_fail(cli, g, out.error_code, "remove members", "read");
	for (int i = 0; i < all->n; i++)
		all->v[i].code = find_code(&out, all->v[i].member->member_id);
	return CLI_OK;
}

static int print_removals(struct cli *cli, const struct group_look *g,
			  const struct member_removals *all, const char *done)
{
	static const struct out_column columns[] = {
		{ "MEMBER", "member", OUT_LEFT },
		{ "INSTANCE", "instance", OUT_LEFT },
		{ "CLIENT", "client_id", OUT_LEFT },
		{ "HOST", "host", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "RESULT", "result", OUT_LEFT },
		{ "ERROR", "error", OUT_LEFT },
	};
	int n_failed = 0;
	struct out o;

	out_begin(&o, cli, "MemberRemovalList", columns, ARRAY_LEN(columns));
	for (const struct member_removal *r = all->v; r < all->v + all->n; r++) {
		int n_partitions = 0;

		for (int i = 0; i < g->n; i++)
			n_partitions += g->v[i].member == r->member;
		out_str(&o, r->member->member_id);
		out_str(&o, r->member->group_instance_id);
		out_str(&o, r->member->client_id);
		out_str(&o, r->member->client_host);
		out_i64(&o, n_partitions);
		out_z(&o, r->code == KERR_UNKNOWN_MEMBER_ID    ? "has left already"
			  : r->code == KERR_FENCED_INSTANCE_ID ? "has restarted meanwhile"
			  : r->code                            ? "failed"
							       : done);
		out_z(&o, r->code ? kerr_name(r->code) : NULL);
		n_failed += r->code != KERR_NONE;
	}
	out_end(&o);
	return offset_plan_code(all->n, n_failed);
}

static int remove_members(struct cli *cli, const struct view *v)
{
	struct member_removals all = { 0 };
	struct group_look g;
	const char *what;
	int code = group_load_offsets(cli, v, cli->args[0], false, &g);

	if (!code && g.is_share)
		return cli_fail(cli, CLI_USAGE,
				"%s is a share group, whose members cannot be removed: the records "
				"of a hung member are released after share.record.lock.duration.ms",
				g.id);
	if (code || (code = choose_members(cli, &g, &all)))
		return code;
	if (cli_switch(cli, "dry-run") && group_is_denied(&g, ACL_READ))
		return group_fail(cli, &g, KERR_GROUP_AUTHORIZATION_FAILED, "remove members",
				  "read");
	if (cli_switch(cli, "dry-run"))
		return print_removals(cli, &g, &all, "would be removed");
	what = arena_printf(&cli->mem, "remove %d of %d members from group", all.n,
			    g.said->n_members)
		       .at;
	if ((code = confirm(cli, what, g.id, NULL)) ||
	    (all.n > 0 && (code = send_leave(cli, &g, &all))))
		return code;
	return print_removals(cli, &g, &all, "removed");
}

int cmd_groups_remove_member(struct cli *cli)
{
	struct view v;
	int code;

	if (cli_switch(cli, "all") && cli->n_args > 1)
		return cli_fail(cli, CLI_USAGE, "give either members or --all");
	if (!cli_switch(cli, "all") && cli->n_args == 1)
		return cli_fail(
			cli, CLI_USAGE,
			"name the members to remove, or pass --all; see: weir groups members %s",
			cli->args[0]);
	if ((code = view_load(cli, &v)))
		return code;
	code = remove_members(cli, &v);
	view_fini(&v);
	return code;
}
