/* setup_start.c - starts a host whose files are complete, and waits until it serves. */
#include "controller/cli/node/setup.h"

#include "common/base/text.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/quorum_view.h"
#include "controller/cli/node/client_files.h"
#include "controller/cli/node/cluster_state.h"
#include "controller/cli/node/controllers.h"
#include "controller/cli/node/credentials.h"
#include "controller/cli/node/services.h"

#include <stdio.h>

#define START_MS 120000
#define POLL_MS 250

static const char *find_conflicting_flag(const struct host *h, const Weir__HostRecord *wanted)
{
	const Weir__HostRecord *r = &h->record;
	const struct cli *cli = h->cli;

	if (cli_flag(cli, "name") && strcmp(wanted->name, r->name) != 0)
		return "name";
	if (cli_flag(cli, "advertise") && strcmp(wanted->client_name, r->client_name) != 0)
		return "advertise";
	if (cli_flag(cli, "port") && wanted->port != r->port)
		return "port";
	if (cli_flag(cli, "roles") && ((wanted->broker < 0) != (r->broker < 0) ||
				       (wanted->controller < 0) != (r->controller < 0)))
		return "roles";
	return NULL;
}

static bool has_replaced(const struct host *h, const Weir__Hosts *all, const char *name)
{
	for (size_t i = 0; i < all->n_hosts; i++)
		if (host_was_replaced(all->hosts[i], name, h->record.broker))
			return true;
	return false;
}

static int check_membership(const struct host *h)
{
	const char *replaced = cli_flag(h->cli, "replace");
	struct controllers c = { .host = h };
	const Weir__Hosts *all = controllers_read_hosts(&c, 0);

	controllers_close(&c);
	if (!all && c.is_distrusted)
		return cli_fail(h->cli, CLI_DENIED,
				"the cluster does not trust this host: if it was removed or "
				"replaced, run weir node reset, and then join");
	if (replaced && !all)
		return cli_fail(h->cli, CLI_UNREACHABLE, "cannot check that %s was replaced: %s",
				replaced, c.why);
	if (replaced && !has_replaced(h, all, replaced))
		return cli_fail(h->cli, CLI_UNSAFE,
				"this host is a member already, and cannot replace another: run "
				"weir node leave %s, which moves that host's replicas",
				replaced);
	return CLI_OK;
}

int setup_reopen_host(struct host *h)
{
	static const char *const in_files[] = { "rack", "data-dir", "cert" };
	Weir__HostRecord wanted = h->record;
	int code = host_open(h, h->cli);
	const char *flag = code ? NULL : find_conflicting_flag(h, &wanted);

	if (flag)
		return cli_fail(h->cli, CLI_UNSAFE,
				"this host was set up with another --%s; to change it, leave the "
				"cluster and join again",
				flag);
	for (size_t i = 0; !code && i < ARRAY_LEN(in_files); i++)
		if (cli_flag(h->cli, in_files[i]))
			host_report_progress("note: --%s is not applied again; edit the properties "
					     "files to change it",
					     in_files[i]);
	return code ? code : check_membership(h);
}

static bool is_broker_active(const struct host *h)
{
	struct view v;
	bool is_active;

	if (view_load(h->cli, &v))
		return false;
	is_active = image_broker_active(v.image, h->record.broker);
	view_fini(&v);
	return is_active;
}

void setup_explain_blocking_host(const Weir__HostRecord *peer)
{
	host_report_progress("note: a join needs the agent and all nodes of every running host. If "
			     "a part of %s has failed, restart it, or stop the rest of that host, "
			     "or lock it out: weir node leave %s --force",
			     peer->name, peer->name);
}

/* Returns a constant that names the next missing step, or NULL.  *lagging: the host that this step
 * waits for, or NULL. */
static const char *find_missing_step(struct controllers *c, const Weir__HostRecord **lagging)
{
	const struct host *h = c->host;
	const Weir__Hosts *all = controllers_read_hosts(c, 0);
	const Weir__Quorum *quorum = all ? controllers_read_quorum(c) : NULL;
	const Weir__QuorumMember *member;
	const Weir__HostRecord *self;

	*lagging = NULL;
	if (!quorum)
		return "the active controller";
	c->why = NULL;
	self = roster_find_key(all, h->record.key_id);
	member = roster_find_member(quorum, h->record.controller);
	if (!self || self->applied == 0)
		return "this host's agent";
	if ((*lagging = roster_find_lagging(all, self->joined)))
		return "the other hosts' agents";
	if (self->controller >= 0 && (!member || !quorum_is_up(quorum, member)))
		return "this host's controller";
	if (roster_plan_voters(all, quorum).controller >= 0)
		return "the change of the voters";
	return self->broker < 0 || is_broker_active(h) ? NULL : "this host's broker";
}

static int wait_until_ready(const struct host *h)
{
	struct cli *cli = h->cli;
	int64_t deadline_ms =
		cli_now_ms() + (cli_flag(cli, "timeout") ? cli->timeout_ms : START_MS);
	struct controllers c = { .host = h };
	const Weir__HostRecord *lagging;
	const char *step = find_missing_step(&c, &lagging), *reported = NULL;

	for (; step && cli_now_ms() < deadline_ms; step = find_missing_step(&c, &lagging)) {
		if (step != reported)
			host_report_progress("waiting for %s", step);
		reported = step;
		cli_sleep_ms(POLL_MS);
	}
	controllers_close(&c);
	if (!step)
		return CLI_OK;
	if (lagging)
		setup_explain_blocking_host(lagging);
	return cli_fail(cli, CLI_UNREACHABLE,
			"timed out waiting for %s%s%s. See journalctl -u 'weir-*', then run this "
			"command again. If this host was removed: weir node reset",
			step, c.why ? ": " : "", c.why ? c.why : "");
}

int setup_start_nodes(const struct host *h)
{
	struct host_node nodes[2];
	int n = host_list_nodes(h, nodes), code = client_files_write_profile(h);

	if (code)
		return code;
	if (!services_are_managed(h)) {
		services_print_commands(h);
		return CLI_OK;
	}
	host_report_progress("starting the units");
	code = services_start(h);
	code = code ? code : credentials_connect(h, "");
	code = code ? code : wait_until_ready(h);
	if (code)
		return code;
	printf("\n%s runs", h->record.name);
	for (int i = 0; i < n; i++)
		printf("%s %s %d", i ? " and" : "", nodes[i].role, nodes[i].id);
	printf(".\n");
	return cluster_state_report_tolerance(h->cli);
}
