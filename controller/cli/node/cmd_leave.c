/* cmd_leave.c - weir node leave and reset.  Each step of a removal does nothing if it is done. */
#include "common/base/text.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/view.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/quorum_view.h"
#include "controller/cli/node/channel.h"
#include "controller/cli/node/client_files.h"
#include "controller/cli/node/cluster_state.h"
#include "controller/cli/node/controllers.h"
#include "controller/cli/node/credentials.h"
#include "controller/cli/node/node_commands.h"
#include "controller/cli/node/services.h"
#include "controller/cli/node/setup.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <unistd.h>

#define POLL_MS 250

struct removal {
	struct cli *cli;
	struct host local;
	bool is_local, is_forced;
	const Weir__Hosts *all;
	const Weir__HostRecord *host;
};

/* ---- this host's processes and files --------------------------------------------------------- */

static int stop_nodes(const struct host *h)
{
	if (services_are_managed(h) && services_stop(h))
		return CLI_FAILED;
	for (enum host_port port = 0; h->record.port > 0 && port < HOST_PORTS; port++)
		if (host_uses_port(&h->record, port) &&
		    !sock_is_free(roster_get_address(&h->record, port).port))
			return cli_fail(h->cli, CLI_UNSAFE,
					"now stop this host's broker, controller and agent, and "
					"run this command again");
	return CLI_OK;
}

/* The operator may have edited them, so they are kept under another name. */
static void retire_properties(const struct host *h)
{
	glob_t found;

	if (glob(host_make_path(h, HOST_CONFIG_DIR "/{broker,controller}-*.properties"), GLOB_BRACE,
		 NULL, &found) != 0)
		return;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *path = found.gl_pathv[i];
		struct str text;

		if (!file_read_all(h->cli, path, &text) &&
		    str_has_prefix(text, STR(HOST_FILE_HEADER)) &&
		    rename(path, arena_printf(&h->cli->mem, "%s.removed", path).at) == 0)
			host_report_progress("kept %s.removed; its data directories are untouched",
					     path);
	}
	globfree(&found);
}

static int remove_files(const struct host *h)
{
	if (h->record.controller == HOST_FIRST_CONTROLLER || host_has_file(h, HOST_FIRST_RECORD))
		client_files_remove(h->cli, host_make_path(h, SETUP_CLIENT_DIR));
	client_files_remove_profile(h);
	services_remove_drop_ins(h);
	retire_properties(h);
	for (enum host_file file = 0; file < HOST_FILES; file++)
		if (unlink(host_get_path(h, file)) != 0 && errno != ENOENT)
			return cli_fail(h->cli, CLI_FAILED, "cannot delete %s: %s",
					host_get_path(h, file), strerror(errno));
	host_report_progress("deleted this host's keys");
	return CLI_OK;
}

/* ---- the steps of a removal ------------------------------------------------------------------ */

static int send_change(struct removal *r, const Weir__Request *request, const char *action)
{
	Weir__Response *response;

	return link_call(r->cli, request, action, &response);
}

static int find_host(struct removal *r)
{
	struct cli *cli = r->cli;
	const char *name = cli->n_args > 0 ? cli->args[0] : NULL;
	int code = r->is_local ? host_open(&r->local, cli) : CLI_OK;

	if (!code && r->is_local)
		code = credentials_connect(&r->local, "");
	code = code ? code : cluster_state_load_hosts(cli, &r->all);
	if (code == CLI_UNREACHABLE && r->is_local)
		host_report_progress("note: if this host was removed already, run weir node reset");
	if (code)
		return code;
	r->host = name ? roster_find_name(r->all, name)
		       : roster_find_key(r->all, r->local.record.key_id);
	if (!r->host) {
		(void)cli_fail(cli, CLI_MISSING, "the cluster has no host %s; see weir node list",
			       name ? name : r->local.record.name);
		return CLI_MISSING;
	}
	/* A broker that is locked out while it runs would serve stale metadata to its clients. */
	if (name && !r->is_forced && roster_is_up(r->all, r->host))
		return cli_fail(cli, CLI_UNSAFE,
				"%s is running: run weir node leave there, without a name; or add "
				"--force to lock it out at once",
				name);
	if (!r->is_local)
		return CLI_OK;
	return credentials_connect(
		&r->local, roster_list_addresses(&cli->mem, r->all, PORT_BROKERS, r->host->number));
}

/* *spare must become a voter first, or is -1. */
static int check_quorum(struct removal *r, bool *is_voter, int32_t *spare)
{
	const Weir__QuorumMember *member;
	const Weir__Quorum *q;
	int code = quorum_load_fresh(r->cli, &q);

	*spare = -1;
	member = code ? NULL : roster_find_member(q, r->host->controller);
	*is_voter = member && member->is_voter;
	if (!*is_voter)
		return code;
	if (!quorum_is_from_leader(q))
		return quorum_fail_without_leader(r->cli, q);
	if (quorum_voters(q) == 1 && roster_count_spares(r->all, q, spare) == 0)
		return cli_fail(r->cli, CLI_UNSAFE,
				"%s has the only voter, and no spare is running: join another host "
				"first, or end the cluster with weir node reset",
				r->host->name);
	if (*spare < 0 && quorum_alive(q) - quorum_is_up(q, member) <= (quorum_voters(q) - 1) / 2)
		return cli_fail(
			r->cli, CLI_UNSAFE,
			"without %s the controllers would have no majority: start the voters "
			"that are down, or remove their hosts first",
			r->host->name);
	return CLI_OK;
}

/* The report keeps the agents from promoting the controller again. */
static int remove_vote(struct removal *r)
{
	struct voter_change add = { 0 }, drop = { r->host->controller, true };
	struct arena *mem = &r->cli->mem;
	bool is_voter = false;
	int code = send_change(r, roster_make_report(mem, r->host->number, r->host->applied, true),
			       "retire the controller");

	code = code ? code : check_quorum(r, &is_voter, &add.controller);
	if (code || !is_voter)
		return code;
	if (add.controller >= 0)
		code = send_change(r, roster_make_voter_change(mem, add), "add a voter");
	code = code ? code
		    : send_change(r, roster_make_voter_change(mem, drop), "remove the voter");
	if (!code)
		host_report_progress("controller %d no longer votes", drop.controller);
	return code;
}

/* *n_replicas is -1 if the broker is not registered, or belongs to a replacement now. */
static int count_replicas(struct removal *r, int32_t *n_replicas)
{
	struct view_walk walk;
	struct view v;
	int code = view_load(r->cli, &v);

	*n_replicas = -1;
	if (code)
		return code;
	view_require_controller(r->cli, &v);
	if (image_broker(v.image, r->host->broker))
		*n_replicas = 0;
	HOSTS_FOR (h, v.image->hosts)
		if (h->number > r->host->number && h->broker == r->host->broker)
			*n_replicas = -1;
	for (view_walk_init(&walk, &v, NULL, 0); *n_replicas >= 0 && view_walk_partition(&walk);)
		*n_replicas += image_ids_has(&walk.partition->replicas, r->host->broker);
	view_fini(&v);
	return r->cli->late_code;
}

static int drain_broker(struct removal *r)
{
	int32_t n_replicas;
	int code = count_replicas(r, &n_replicas);

	if (code || n_replicas < 0)
		return code;
	r->cli->args[0] = arena_printf(&r->cli->mem, "%d", r->host->broker).at;
	code = cmd_brokers_drain(r->cli);
	if (code)
		host_report_progress(
			"note: %s was not removed. A further host makes room for its replicas; "
			"if it is dead, join that host with --replace %s",
			r->host->name, r->host->name);
	code = code ? code : count_replicas(r, &n_replicas);
	if (!code && n_replicas > 0)
		return cli_fail(r->cli, CLI_UNSAFE,
				"broker %d still has %d replicas: run this command again",
				r->host->broker, n_replicas);
	return code;
}

static int unregister_broker(struct removal *r)
{
	Weir__UnregisterBroker unregister = WEIR__UNREGISTER_BROKER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	int32_t n_replicas;
	int code = count_replicas(r, &n_replicas);

	unregister.id = r->host->broker;
	request.body_case = WEIR__REQUEST__BODY_UNREGISTER_BROKER;
	request.unregister_broker = &unregister;
	return code || n_replicas != 0 ? code : send_change(r, &request, "unregister the broker");
}

static int fail_lock_out(struct removal *r, const Weir__HostRecord *peer)
{
	return cli_fail(
		r->cli, CLI_PARTLY,
		"%s is removed, but %s may still trust it: check systemctl status weir-agent there",
		r->host->name, peer->name);
}

/* In TLS 1.3 the server's alert comes after the client's part of the handshake. */
static bool is_refused_at(struct removal *r, struct addr to)
{
	struct channel c;
	bool is_refused = false;

	if (channel_dial(&c, r->cli, to)) {
		c.tls = tls_fd_new(r->cli->tls, c.fd, to.host);
		is_refused = channel_complete_handshake(&c) &&
			     !channel_receive(&c, &weir__response__descriptor, 1,
					      CREDENTIALS_RELOAD_MS) &&
			     tls_fd_why(c.tls);
	}
	channel_close(&c);
	return is_refused;
}

static int wait_for_refusals(struct removal *r, int64_t deadline_ms)
{
	for (size_t i = 0; i < 2 * r->all->n_hosts; i++) {
		const Weir__HostRecord *peer = r->all->hosts[i / 2];
		enum host_port port = i % 2 ? PORT_BROKERS : PORT_CONTROLLER;

		if (peer == r->host || !roster_is_up(r->all, peer) || !host_uses_port(peer, port))
			continue;
		for (; !is_refused_at(r, roster_get_address(peer, port)); cli_sleep_ms(POLL_MS))
			if (cli_now_ms() >= deadline_ms)
				return fail_lock_out(r, peer);
	}
	return CLI_OK;
}

static int wait_for_agents(struct removal *r, int64_t deadline_ms)
{
	for (;; cli_sleep_ms(POLL_MS)) {
		int code = cluster_state_load_hosts(r->cli, &r->all);
		const Weir__HostRecord *peer = roster_find_lagging(r->all, r->all->generation);

		if (code)
			return code;
		if (!peer)
			break;
		if (cli_now_ms() >= deadline_ms)
			return fail_lock_out(r, peer);
	}
	cli_sleep_ms(CREDENTIALS_RELOAD_MS);
	return CLI_OK;
}

static int lock_out_host(struct removal *r)
{
	Weir__Request *request = roster_make_change(&r->cli->mem, WEIR__ALTER_HOSTS__ACTION_REMOVE);
	int64_t deadline_ms;
	int code;

	request->alter_hosts->remove = r->host->number;
	code = send_change(r, request, "remove the host");
	if (code)
		return code;
	deadline_ms = cli_now_ms() + r->cli->timeout_ms;
	if (!r->is_local)
		return wait_for_agents(r, deadline_ms);
	code = wait_for_refusals(r, deadline_ms);
	return remove_files(&r->local) ? CLI_FAILED : code;
}

static void report_removal(const struct removal *r)
{
	printf("%s has left, and all join tokens are revoked. The running hosts %s.\n",
	       r->host->name,
	       r->is_local ? "refuse its certificate" : "have removed it from their trust stores");
	for (size_t i = 0; i < r->all->n_hosts; i++) {
		const Weir__HostRecord *h = r->all->hosts[i];

		if (h->number != r->host->number && !h->has_left && !roster_is_up(r->all, h))
			printf("%s is down, and learns of this when it returns.\n", h->name);
	}
	if (r->host->number == 1)
		printf("It held the first password of " SETUP_ADMIN
		       ", which still works. To change it: "
		       "weir node client " SETUP_ADMIN " DIR --new-password\n");
}

int cmd_node_leave(struct cli *cli)
{
	struct removal r = { .cli = cli,
			     .is_local = cli->n_args == 0,
			     .is_forced = cli_switch(cli, "force") };
	int32_t spare;
	bool is_voter;
	int code;

	if (r.is_local && r.is_forced)
		return cli_fail(cli, CLI_USAGE, "--force locks out another host: give its NAME");
	code = find_host(&r);
	code = code ? code : check_quorum(&r, &is_voter, &spare);
	code = code ? code : confirm(cli, "remove host", r.host->name, NULL);
	if (!code && !r.is_forced)
		code = drain_broker(&r);
	code = code ? code : remove_vote(&r);
	if (!code && r.is_local)
		code = stop_nodes(&r.local);
	if (!code && !r.is_forced)
		code = unregister_broker(&r);
	code = code ? code : lock_out_host(&r);
	if (!code)
		report_removal(&r);
	return code;
}

/* ---- reset ----------------------------------------------------------------------------------- */

/* Without an active controller, a standby's word counts: the quorum may need this host's vote. */
static int check_not_member(const struct host *h)
{
	struct controllers c = { .host = h };
	const Weir__Hosts *all = controllers_read_hosts(&c, 0);
	const Weir__HostRecord *self = all && (c.is_from_active || !c.is_distrusted)
					       ? roster_find_key(all, h->record.key_id)
					       : NULL;

	controllers_close(&c);
	if (self && !self->has_left &&
	    roster_list_addresses(&h->cli->mem, all, PORT_AGENT, self->number)[0])
		return cli_fail(
			h->cli, CLI_UNSAFE,
			"this host is a member of a running cluster: use weir node leave%s, or "
			"add --force to take the cluster apart",
			c.is_from_active ? "" : " when a controller is active");
	if (!c.is_from_active)
		host_report_progress("warning: cannot check that this host has left: %s", c.why);
	return CLI_OK;
}

int cmd_node_reset(struct cli *cli)
{
	struct host h;
	int code = CLI_OK;

	host_init(&h, cli);
	if (!host_has_file(&h, HOST_IDENTITY) && !host_has_file(&h, HOST_PENDING) &&
	    !host_has_file(&h, HOST_ISSUER_KEY)) {
		if (errno == EACCES)
			return cli_fail(cli, CLI_DENIED,
					"this command needs the host's keys: use sudo");
		printf("this host is not set up: nothing to reset\n");
		return CLI_OK;
	}
	if (host_has_file(&h, HOST_IDENTITY))
		code = host_open(&h, cli);
	if (!code && h.record.name && !cli_switch(cli, "force"))
		code = check_not_member(&h);
	cli->profile[0] = '\0';
	code = code ? code
		    : confirm(cli, "stop the nodes and delete the keys of",
			      h.record.name ? h.record.name : "localhost", NULL);
	code = code ? code : stop_nodes(&h);
	return code ? code : remove_files(&h);
}
