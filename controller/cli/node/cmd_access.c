/* cmd_access.c - the commands that hand out credentials: weir node token, client and renew. */
#include "common/base/text.h"
#include "common/net/cert_authority.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/view.h"
#include "controller/cli/node/channel.h"
#include "controller/cli/node/client_files.h"
#include "controller/cli/node/cluster_state.h"
#include "controller/cli/node/credentials.h"
#include "controller/cli/node/node_commands.h"
#include "controller/cli/node/token.h"

#include <stdio.h>

#define TTL_MAX_MS (365 * TOKEN_TTL_MS)
#define POLL_MS 250
#define USER_BYTES_MAX 200
#define USER_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@"

static int open_cluster(struct host *h, struct cli *cli, const Weir__Hosts **all)
{
	int code = host_open(h, cli);

	code = code ? code : credentials_connect(h, "");
	return code ? code : cluster_state_load_hosts(cli, all);
}

int cmd_node_token_create(struct cli *cli)
{
	const Weir__Request *request;
	const Weir__Hosts *all;
	Weir__Response *response;
	struct join_token token;
	struct host h;
	int64_t ttl_ms;
	int code;

	if (!cli_age(cli, "ttl", TOKEN_TTL_MS, &ttl_ms))
		return CLI_USAGE;
	if (ttl_ms <= 0 || ttl_ms > TTL_MAX_MS)
		return cli_fail(cli, CLI_USAGE, "--ttl must be above 0 and at most 365d");
	code = open_cluster(&h, cli, &all);
	if (code)
		return code;
	request = token_generate(&cli->mem, host_read_file(&h, HOST_CA), all->wall_ms + ttl_ms,
				 &token);
	if (!token.fingerprint[0])
		return cli_fail(cli, CLI_FAILED,
				"%s is missing or damaged: copy it from another host",
				host_get_path(&h, HOST_CA));
	for (size_t i = 0; i < all->n_hosts && token.n_agents < TOKEN_AGENTS_MAX; i++)
		if (all->hosts[i]->controller >= 0 && roster_is_up(all, all->hosts[i]))
			token.agents[token.n_agents++] =
				roster_get_address(all->hosts[i], PORT_AGENT);
	code = link_call(cli, request, "create the token", &response);
	if (code)
		return code;
	host_report_progress("token %s is valid until %s; on a new host: sudo weir node join TOKEN",
			     token.credential.id, text_of_time(cli, all->wall_ms + ttl_ms));
	printf("%s\n", token_format(&cli->mem, &token));
	return CLI_OK;
}

int cmd_node_token_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "EXPIRES", "expires", OUT_LEFT },
		{ "REVOKED", "revoked", OUT_LEFT },
	};
	const Weir__Hosts *all;
	struct out o;
	int code = cluster_state_load_hosts(cli, &all);

	if (code)
		return code;
	out_begin(&o, cli, "JoinTokenList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < all->n_tokens; i++) {
		const Weir__JoinTokenRecord *t = all->tokens[i];

		out_z(&o, t->id);
		out_z(&o, t->revoked                     ? "revoked"
			  : t->expires_ms > all->wall_ms ? "valid"
							 : "expired");
		out_z(&o, text_of_time(cli, t->expires_ms));
		out_z(&o, t->revoked);
	}
	out_end(&o);
	return CLI_OK;
}

int cmd_node_token_revoke(struct cli *cli)
{
	Weir__Request *request =
		roster_make_change(&cli->mem, WEIR__ALTER_HOSTS__ACTION_REVOKE_TOKEN);
	Weir__Response *response;
	struct join_token token;
	const Weir__Hosts *all;
	const char *id = token_parse(&cli->mem, str_of(cli->args[0]), &token) ? token.credential.id
									      : cli->args[0];
	int code = cluster_state_load_hosts(cli, &all);

	for (size_t i = 0; !code && i < all->n_tokens; i++)
		if (str_same(str_of(all->tokens[i]->id), str_of(id)))
			request->alter_hosts->revoke_token = all->tokens[i]->id;
	if (!code && !request->alter_hosts->revoke_token)
		return cli_fail(cli, CLI_MISSING,
				"there is no token %.20s; see weir node token list", id);
	code = code ? code : link_call(cli, request, "revoke the token", &response);
	if (!code)
		printf("token %s revoked; hosts that have joined with it stay\n", id);
	return code;
}

/* ---- client files ---------------------------------------------------------------------------- */

static int check_new_user(struct cli *cli, const char *user)
{
	struct view v;
	int code = view_load_for_change(cli, &v);

	if (code)
		return code;
	if (users_has(v.image->users, str_of(user)))
		code = cli_fail(
			cli, CLI_UNSAFE,
			"user %s exists already; --new-password replaces its password, which "
			"locks out its present clients",
			user);
	view_fini(&v);
	return code;
}

/* The files come first, so that a password is never set and then lost. */
int cmd_node_client(struct cli *cli)
{
	const char *user = cli->args[0], *dir = cli->args[1];
	const Weir__Request *request;
	const Weir__Hosts *all;
	Weir__Response *r;
	struct host h;
	int code;

	if (!user[0] || !dir[0] || strlen(user) > USER_BYTES_MAX ||
	    user[strspn(user, USER_LETTERS)])
		return cli_fail(cli, CLI_USAGE,
				"give a user name of letters, digits and . _ - @, and a directory; "
				"weir users add takes other names");
	code = open_cluster(&h, cli, &all);
	if (!code && h.record.broker < 0)
		return cli_fail(
			cli, CLI_USAGE,
			"run this command on a host with a broker, which knows the clients' CA");
	if (!code && !cli_switch(cli, "new-password"))
		code = check_new_user(cli, user);
	code = code ? code : client_files_check_absent(cli, dir);
	code = code ? code
		    : client_files_write(&h, dir, user,
					 roster_list_addresses(&cli->mem, all, PORT_CLIENTS, 0),
					 &request);
	code = code ? code : link_call(cli, request, "set the password", &r);
	if (code)
		return code;
	if (r->body_case != WEIR__RESPONSE__BODY_USERS || r->users->n_users == 0)
		return link_fail_unexpected(cli, "set the password");
	if (r->users->users[0]->code)
		return cli_fail_code(cli, r->users->users[0]->code,
				     str_of(r->users->users[0]->message), "user %s", user);
	printf("The client files of the user %s are in %s.\n", user, text_of_user(cli, dir));
	return CLI_OK;
}

/* ---- renewal --------------------------------------------------------------------------------- */

/* The fingerprint of the certificate on a port of this host; NULL: nothing listens there. */
static const char *fetch_fingerprint(const struct host *h, enum host_port port)
{
	struct addr own = roster_get_address(&h->record, port);
	struct str cert = { 0 };
	struct channel c;

	if (!channel_dial(&c, h->cli, own))
		return sock_is_free(own.port) ? NULL : "";
	c.tls = tls_fd_new(h->cli->tls, c.fd, h->record.name);
	if (channel_complete_handshake(&c))
		cert = tls_fd_get_peer_certificate(c.tls, 0, &h->cli->mem);
	channel_close(&c);
	return cert_compute_fingerprint(&h->cli->mem, cert);
}

static int wait_for_reload(const struct host *h, enum host_port port, const char *role)
{
	const char *wanted =
		cert_compute_fingerprint(&h->cli->mem, host_read_file(h, HOST_KEY_STORE));
	int64_t deadline_ms = cli_now_ms() + h->cli->timeout_ms;

	for (; cli_now_ms() < deadline_ms; cli_sleep_ms(POLL_MS)) {
		const char *served = fetch_fingerprint(h, port);

		if (!served || strcmp(served, wanted) == 0) {
			printf("the %s %s\n", role,
			       served ? "uses it" : "is not running, and loads it when it starts");
			return CLI_OK;
		}
	}
	return cli_fail(h->cli, CLI_FAILED,
			"the %s has not presented the new certificate; see weir cluster check",
			role);
}

int cmd_node_renew(struct cli *cli)
{
	struct host h;
	int code = host_open(&h, cli);

	code = code ? code : credentials_renew(&h);
	if (code || !credentials_load(&h))
		return code ? code : CLI_FAILED;
	printf("%s has a new certificate for %d days\n", h.record.name, CREDENTIALS_DAYS);
	if (h.record.controller >= 0)
		code = wait_for_reload(&h, PORT_CONTROLLER, "controller");
	return code || h.record.broker < 0 ? code : wait_for_reload(&h, PORT_BROKERS, "broker");
}
