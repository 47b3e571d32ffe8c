/* cmd_join.c - weir node join.
 *
 *   1. take the CA from an agent's certificate chain, by the token's fingerprint
 *   2. have each running host check the token and connect back; nothing has changed so far
 *   3. store a key, and have an agent admit it; repeating this gives the same ids
 *   4. write the files and start the nodes */
#include "common/net/cert_authority.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/node/channel.h"
#include "controller/cli/node/credentials.h"
#include "controller/cli/node/join_server.h"
#include "controller/cli/node/node_commands.h"
#include "controller/cli/node/setup.h"
#include "controller/cli/node/token.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define RESPONSE_MS 60000
#define RESPONSE_BYTES_MAX (16 << 20)
#define CLOCK_TOLERANCE_MS 30000 /* the default of cluster.clock.tolerance.ms */
#define CHAIN_MAX 8
#define RETRY_MS 250

struct joiner {
	struct cli *cli;
	struct host_setup setup;
	struct join_token token;
	struct str ca; /* null until an agent has shown it */
	Weir__JoinHost join;
};

static Weir__JoinResponse *make_failure(struct joiner *j, enum cli_exit code, const char *why)
{
	Weir__JoinResponse *r = arena_must(&j->cli->mem, sizeof(*r));

	r->code = (int32_t)code;
	r->message = arena_c_string(&j->cli->mem, str_of(why));
	r->try_another = true;
	return r;
}

/* Returns a failure, or NULL. */
static Weir__JoinResponse *fetch_ca(struct joiner *j, struct addr agent)
{
	struct tls_conf conf = channel_make_tls_conf();
	struct arena *mem = &j->cli->mem;
	struct channel c;
	bool is_open = channel_dial(&c, j->cli, agent) && channel_start_tls(&c, &conf, agent.host);

	if (is_open) {
		tls_fd_skip_verification(c.tls);
		is_open = channel_complete_handshake(&c);
	}
	for (int i = 0; is_open && i < CHAIN_MAX; i++) {
		struct str cert = tls_fd_get_peer_certificate(c.tls, i, mem);

		if (strcmp(cert_compute_fingerprint(mem, cert), j->token.fingerprint) == 0)
			j->ca = cert;
	}
	channel_close(&c);
	if (!is_open)
		return make_failure(j, CLI_UNREACHABLE, c.why);
	return j->ca.n > 0
		       ? NULL
		       : make_failure(
				 j, CLI_DENIED,
				 "its CA is not the one in the token, so the token is mistyped or "
				 "belongs to another cluster; its secret was not sent");
}

static Weir__JoinResponse *call_agent(struct joiner *j, struct addr agent,
				      const Weir__JoinRequest *request)
{
	Weir__JoinResponse *r = j->ca.n > 0 ? NULL : fetch_ca(j, agent);
	struct tls_conf conf = channel_make_tls_conf();
	struct channel c;

	if (r)
		return r;
	conf.trusted = j->ca;
	if (channel_dial(&c, j->cli, agent) && channel_start_tls(&c, &conf, agent.host) &&
	    channel_send(&c, &request->base))
		r = channel_receive(&c, &weir__join_response__descriptor, RESPONSE_BYTES_MAX,
				    RESPONSE_MS);
	else if (c.tls)
		c.why = arena_printf(&j->cli->mem, "%s (this host's clock shows %s)", c.why,
				     text_of_time(j->cli, time_now_ms()))
				.at;
	channel_close(&c);
	if (r && (r->code ? !r->message : !r->host || !r->hosts))
		return make_failure(j, CLI_FAILED, "its response is incomplete");
	return r ? r : make_failure(j, CLI_UNREACHABLE, c.why);
}

static int report_failure(struct joiner *j, struct addr agent, const Weir__JoinResponse *r)
{
	if (!r->try_another)
		return cli_fail(j->cli, (enum cli_exit)r->code, "%s", r->message);
	return cli_fail(j->cli, (enum cli_exit)r->code, "weir-agent at %s: %s",
			roster_format_address(&j->cli->mem, agent), r->message);
}

/* An agent that has failed is dropped from the token. */
static int call_any_agent(struct joiner *j, const Weir__JoinRequest *request,
			  Weir__JoinResponse **out)
{
	struct join_token *t = &j->token;

	for (;; t->agents[0] = t->agents[--t->n_agents]) {
		*out = call_agent(j, t->agents[0], request);
		if (!(*out)->code)
			return CLI_OK;
		if (!(*out)->try_another || t->n_agents == 1)
			return report_failure(j, t->agents[0], *out);
		host_report_progress("warning: %s: %s; trying another host", t->agents[0].host,
				     (*out)->message);
	}
}

/* ---- checks ---------------------------------------------------------------------------------- */

static Weir__JoinRequest make_check(struct joiner *j)
{
	Weir__JoinRequest request = WEIR__JOIN_REQUEST__INIT;

	request.join = &j->join;
	request.has_probe = true;
	request.probe.len = JOIN_PROBE_BYTES;
	request.probe.data = (uint8_t *)token_draw_hex(&j->cli->mem, JOIN_PROBE_BYTES / 2);
	return request;
}

static bool wait_readable(int fd, int64_t deadline_ms)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	int64_t left_ms = deadline_ms - cli_now_ms();

	return left_ms > 0 && poll(&p, 1, (int)left_ms) == 1;
}

/* Other connections may be waiting too, such as those for a dead host of the same name. */
static bool receive_probe(int listener, ProtobufCBinaryData probe)
{
	int64_t deadline_ms = cli_now_ms() + CHANNEL_STEP_MS;
	bool has_arrived = false;

	while (!has_arrived && wait_readable(listener, deadline_ms)) {
		int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		uint8_t bytes[JOIN_PROBE_BYTES];

		if (fd < 0)
			continue;
		has_arrived = wait_readable(fd, cli_now_ms() + CHANNEL_STEP_MS / 5) &&
			      read(fd, bytes, sizeof(bytes)) == sizeof(bytes) &&
			      memcmp(bytes, probe.data, sizeof(bytes)) == 0;
		close(fd);
	}
	return has_arrived;
}

/* Clients have one trust store for all brokers. */
static int check_outbound(struct joiner *j, const Weir__HostRecord *peer, enum host_port port)
{
	const struct host *h = &j->setup.host;
	struct addr to = roster_get_address(peer, port);
	int64_t deadline_ms = cli_now_ms() + CHANNEL_STEP_MS;
	struct tls_conf conf = channel_make_tls_conf();
	struct channel c;
	int code = CLI_OK;

	if (j->setup.cert)
		conf.truststore = str_of(h->client_ca);
	else
		conf.trusted = j->ca;
	/* A host that joins at the same time may be starting its nodes. */
	while (!channel_dial(&c, j->cli, to) && cli_now_ms() < deadline_ms)
		cli_sleep_ms(RETRY_MS);
	if (!c.why && port == PORT_CLIENTS && h->record.broker >= 0 &&
	    !(channel_start_tls(&c, &conf, peer->client_name) &&
	      (channel_complete_handshake(&c) || !tls_fd_why(c.tls)))) {
		code = cli_fail(
			j->cli, CLI_USAGE,
			"clients of this host would not trust %s; use --cert and --ca on every "
			"broker or on none: %s",
			peer->name, c.why);
	} else if (c.why) {
		setup_explain_blocking_host(peer);
		code = cli_fail(j->cli, CLI_UNREACHABLE, "this host cannot connect to %s: %s",
				roster_format_address(&j->cli->mem, to), c.why);
	}
	channel_close(&c);
	return code;
}

static int check_peer(struct joiner *j, const Weir__HostRecord *peer)
{
	struct addr agent = roster_get_address(peer, PORT_AGENT);
	Weir__JoinRequest request = make_check(j);
	const Weir__JoinResponse *r = call_agent(j, agent, &request);
	int64_t ahead_ms = time_now_ms() - r->wall_ms;
	int code = CLI_OK;

	if (r->try_another)
		setup_explain_blocking_host(peer);
	if (r->code)
		return report_failure(j, agent, r);
	if (llabs(ahead_ms) > CLOCK_TOLERANCE_MS)
		return cli_fail(j->cli, CLI_FAILED,
				"this host's clock is %s %s that of %s: synchronize them, for "
				"example with NTP",
				text_of_duration(j->cli, llabs(ahead_ms)),
				ahead_ms > 0 ? "ahead of" : "behind", peer->name);
	for (enum host_port port = 0; !code && port < HOST_PORTS; port++) {
		if (host_uses_port(r->host, port) &&
		    !receive_probe(j->setup.listeners[port], request.probe))
			return cli_fail(j->cli, CLI_UNREACHABLE,
					"on %s, the name %s leads to another machine: correct it "
					"there, or choose another --name",
					peer->name, r->host->name);
		if (port != PORT_AGENT && host_uses_port(peer, port))
			code = check_outbound(j, peer, port);
	}
	if (!code)
		host_report_progress("checked the clock and the connections to and from %s",
				     peer->name);
	return code;
}

static int adopt_ids(struct joiner *j, const Weir__HostRecord *chosen)
{
	j->setup.host.record.broker = chosen->broker;
	j->setup.host.record.controller = chosen->controller;
	return setup_check_data(&j->setup);
}

static int check_cluster(struct joiner *j)
{
	Weir__JoinRequest request = make_check(j);
	Weir__JoinResponse *r;
	int code = call_any_agent(j, &request, &r);

	if (code)
		return code;
	host_report_progress("verified the cluster's CA and the token");
	for (size_t i = 0; !code && i < r->hosts->n_hosts; i++) {
		const Weir__HostRecord *peer = r->hosts->hosts[i];

		if (peer->has_left || peer->number == r->host->number ||
		    (j->join.replaces && peer == roster_find_name(r->hosts, j->join.replaces)))
			continue;
		if (peer->applied > 0 && roster_is_up(r->hosts, peer))
			code = check_peer(j, peer);
		else
			host_report_progress(
				"warning: %s %s, so its connections were not checked", peer->name,
				roster_is_up(r->hosts, peer) ? "has not finished its join"
							     : "is not running");
	}
	return code ? code : adopt_ids(j, r->host);
}

/* ---- the join -------------------------------------------------------------------------------- */

static int join_cluster(struct joiner *j)
{
	Weir__JoinRequest request = WEIR__JOIN_REQUEST__INIT;
	struct host_setup *s = &j->setup;
	struct cli *cli = j->cli;
	Weir__JoinResponse *r;
	int code = setup_check_host(s);

	j->join.token = &j->token.credential;
	j->join.host = &s->host.record;
	j->join.has_is_controller_optional = j->join.has_accept_loss = true;
	j->join.is_controller_optional = !cli_flag(cli, "roles");
	j->join.accept_loss = cli_switch(cli, "accept-loss");
	j->join.replaces = arena_c_string(&cli->mem, str_of(cli_flag(cli, "replace")));
	code = code ? code : setup_choose_key(s);
	code = code ? code : check_cluster(j);
	code = code ? code : setup_begin_files(s);
	request.join = &j->join;
	request.signing_request = arena_c_string(&cli->mem, s->signing_request);
	code = code ? code : call_any_agent(j, &request, &r);
	code = code ? code : adopt_ids(j, r->host);
	if (code)
		return code;
	host_report_progress("the cluster has admitted %s", s->host.record.name);
	if (j->join.replaces)
		host_report_progress(
			"%s is locked out; change any password that it held, such as the "
			"first host's for " SETUP_ADMIN,
			j->join.replaces);
	s->host.record.issuer = r->host->issuer;
	cli_sleep_ms(CREDENTIALS_RELOAD_MS);
	return setup_complete_files(s, r->hosts, j->ca, str_of(r->ca_key));
}

static int resume_join(struct joiner *j)
{
	struct host *h = &j->setup.host;
	int code = setup_reopen_host(h);

	if (code)
		return code;
	if (strcmp(cert_compute_fingerprint(&j->cli->mem, host_read_file(h, HOST_CA)),
		   j->token.fingerprint) != 0)
		return cli_fail(
			j->cli, CLI_UNSAFE,
			"this host belongs to another cluster than the token: run weir node "
			"leave first, or weir node reset if it is that cluster's only host");
	host_report_progress("%s has joined already; its files stay as they are", h->record.name);
	return CLI_OK;
}

static int read_token(struct joiner *j)
{
	struct cli *cli = j->cli;
	const char *path = cli_flag(cli, "token-file");
	struct str text = str_of(cli->args[0]);
	enum err e;

	if ((cli->n_args > 0) == (path != NULL))
		return cli_fail(cli, CLI_USAGE,
				"give either a TOKEN or --token-file; weir node token create makes "
				"a token");
	if (str_eq(text, STR("-")))
		path = "-";
	e = path ? file_read_text(cli, path, &text) : ERR_OK;
	if (e)
		return cli_fail(cli, CLI_USAGE, "cannot read %s: %s", path, err_text(e));
	if (!token_parse(&cli->mem, text, &j->token))
		return cli_fail(cli, CLI_USAGE,
				"that is not a whole join token: it is one word that begins with "
				"weir1. and ends with HOST:PORT; weir node token create makes one");
	return CLI_OK;
}

int cmd_node_join(struct cli *cli)
{
	struct joiner j = { .cli = cli, .join = WEIR__JOIN_HOST__INIT };
	int code = read_token(&j);

	code = code ? code : setup_read_flags(&j.setup, cli);
	if (code)
		return code;
	if (host_has_file(&j.setup.host, HOST_IDENTITY))
		code = resume_join(&j);
	else if (host_has_file(&j.setup.host, HOST_FIRST_RECORD))
		code = cli_fail(cli, CLI_UNSAFE,
				"weir node init was interrupted here: run weir node reset first");
	else
		code = join_cluster(&j);
	setup_release_ports(&j.setup);
	return code ? code : setup_start_nodes(&j.setup.host);
}
