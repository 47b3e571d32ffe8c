/* join_server.c - see join_server.h.  Nothing is dialled, signed or revealed before the active
 * controller has accepted the token. */
#include "controller/cli/node/join_server.h"

#include "common/base/log.h"
#include "common/net/cert_authority.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/child.h"
#include "controller/cli/base/times.h"
#include "controller/cli/node/channel.h"
#include "controller/cli/node/controllers.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define HANDLERS_MAX 32
#define HANDLER_SECONDS 90
#define REQUEST_BYTES_MAX 16384
#define REAP_MS 1000
#define SPREAD_MS 10000
#define POLL_MS 100

struct admission {
	const struct host *host;
	struct arena *mem;
	struct controllers controllers;
	Weir__JoinRequest *request;
	Weir__JoinResponse response;
};

static bool refuse_join(struct admission *a, enum cli_exit code, struct str message)
{
	weir__join_response__init(&a->response);
	a->response.code = (int32_t)code;
	a->response.message = arena_c_string(a->mem, message);
	return false;
}

static bool fail_locally(struct admission *a, const char *problem, const char *detail)
{
	(void)refuse_join(a, CLI_UNREACHABLE, arena_printf(a->mem, "%s: %s", problem, detail));
	a->response.has_try_another = a->response.try_another = true;
	return false;
}

static bool submit_join(struct admission *a, bool is_check)
{
	Weir__Request *request = roster_make_change(a->mem, WEIR__ALTER_HOSTS__ACTION_JOIN);
	const Weir__Response *r;

	request->alter_hosts->join = a->request->join;
	request->alter_hosts->has_validate_only = request->alter_hosts->validate_only = is_check;
	r = controllers_send(&a->controllers, request);
	if (!r)
		return fail_locally(a, "the agent reaches no active controller",
				    "check the cluster's health");
	if (r->body_case == WEIR__RESPONSE__BODY_HOST) {
		a->response.host = r->host;
		return true;
	}
	return refuse_join(a,
			   r->status->code == KERR_CLUSTER_AUTHORIZATION_FAILED ? CLI_DENIED
			   : r->status->code == KERR_RESOURCE_NOT_FOUND         ? CLI_MISSING
										: CLI_UNSAFE,
			   str_of(a->controllers.why));
}

static bool read_hosts(struct admission *a)
{
	a->response.hosts = controllers_read_hosts(&a->controllers, 0);
	return a->controllers.is_from_active && a->response.hosts
		       ? true
		       : fail_locally(a, "the agent cannot list the hosts", a->controllers.why);
}

static bool probe_ports(struct admission *a)
{
	const Weir__HostRecord *joiner = a->response.host;
	ProtobufCBinaryData probe = a->request->probe;

	for (enum host_port port = 0; port < HOST_PORTS; port++) {
		struct addr to = roster_get_address(joiner, port);
		struct channel c;

		if (!host_uses_port(joiner, port))
			continue;
		if (!channel_dial(&c, a->host->cli, to))
			return refuse_join(a, CLI_UNREACHABLE,
					   arena_printf(a->mem, "%s cannot connect to %s: %s",
							a->host->record.name,
							roster_format_address(a->mem, to), c.why));
		/* The joining host notices if the bytes do not arrive. */
		(void)!sock_send(c.fd, NULL, probe.data, size_min(probe.len, JOIN_PROBE_BYTES),
				 cli_now_ms() + CHANNEL_STEP_MS, NULL);
		channel_close(&c);
	}
	return true;
}

static bool sign_issuer(struct admission *a, struct str ca_key)
{
	struct cert_authority *ca = cert_authority_open(host_read_file(a->host, HOST_CA), ca_key);
	Weir__HostRecord *joiner = a->request->join->host;
	const char *key_id = NULL;
	struct str issuer;

	if (!ca)
		return fail_locally(a, "the agent cannot use the CA's key",
				    host_get_path(a->host, HOST_CA_KEY));
	issuer = cert_authority_sign_request(ca, a->mem, str_of(a->request->signing_request),
					     joiner->name, &key_id);
	cert_authority_free(ca);
	if (str_null(issuer))
		return refuse_join(a, CLI_FAILED,
				   STR("the certificate signing request is invalid"));
	joiner->issuer = arena_c_string(a->mem, issuer);
	joiner->key_id = arena_c_string(a->mem, str_of(key_id));
	return true;
}

/* Waits for the other agents, so that the new nodes are not refused at their first attempt. */
static void admit_host(struct admission *a)
{
	struct str ca_key = host_read_file(a->host, HOST_CA_KEY);
	int64_t deadline_ms = cli_now_ms() + SPREAD_MS;

	if (!sign_issuer(a, ca_key) || !submit_join(a, false))
		return;
	log_info("agent", "admitted a host", F_Z("host", a->response.host->name),
		 F_Z("token", a->request->join->token->id));
	if (a->response.host->controller >= 0)
		a->response.ca_key = arena_c_string(a->mem, ca_key);
	while (read_hosts(a) && roster_find_lagging(a->response.hosts, a->response.host->joined) &&
	       cli_now_ms() < deadline_ms)
		cli_sleep_ms(POLL_MS);
}

static void serve_connection(const struct host *host, int fd)
{
	struct admission a = { .host = host,
			       .mem = &host->cli->mem,
			       .controllers = { .host = host },
			       .response = WEIR__JOIN_RESPONSE__INIT };
	struct channel c = { .cli = host->cli, .fd = fd };
	struct tls_conf conf = channel_make_tls_conf();

	conf.keystore = str_of(host_get_path(host, HOST_KEY_STORE));
	conf.truststore = str_of(host_get_path(host, HOST_CA));
	if (!channel_start_tls(&c, &conf, NULL)) {
		log_error("agent", "cannot serve a connection", F_Z("why", c.why));
		return;
	}
	a.request = channel_receive(&c, &weir__join_request__descriptor, REQUEST_BYTES_MAX,
				    CHANNEL_STEP_MS);
	if (!a.request)
		return;
	if (submit_join(&a, true)) {
		if (!a.request->has_probe)
			admit_host(&a);
		else if (probe_ports(&a))
			(void)read_hosts(&a);
	}
	if (a.response.code)
		log_warn("agent", "refused a join", F_Z("host", a.request->join->host->name),
			 F_Z("why", a.response.message));
	a.response.has_wall_ms = true;
	a.response.wall_ms = time_now_ms();
	(void)!channel_send(&c, &a.response.base);
}

void join_server_run(const struct host *host, int listener)
{
	struct pollfd incoming = { .fd = listener, .events = POLLIN };
	int n_handlers = 0;

	for (;;) {
		pid_t pid;
		int fd;

		while (waitpid(-1, NULL, n_handlers < HANDLERS_MAX ? WNOHANG : 0) > 0)
			n_handlers--;
		if (poll(&incoming, 1, n_handlers ? REAP_MS : -1) <= 0)
			continue;
		fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd < 0) {
			cli_sleep_ms(POLL_MS);
			continue;
		}
		pid = child_fork();
		if (pid == 0) {
			close(listener);
			alarm(HANDLER_SECONDS);
			serve_connection(host, fd);
			_exit(0);
		}
		n_handlers += pid > 0;
		close(fd);
	}
}
