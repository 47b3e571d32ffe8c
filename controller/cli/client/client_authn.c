#include "controller/cli/client/client_authn.h"

#include "common/crypto/jaas.h"
#include "common/crypto/sasl.h"
#include "common/env/address.h"
#include "common/rpc/node_authn.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/client_conf.h"
#include "kafka/apis.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

#include <sys/random.h>

struct cli_authn {
	enum sasl_mechanism mechanism;
	struct str user, password;
	bool is_delegated; /* they are id and HMAC of a delegation token */
};

/* ---- the file -------------------------------------------------------------------------------- */

static bool refuse(struct cli *cli, const char *what)
{
	cli_fail(cli, CLI_USAGE, "%s: %s", client_conf_path(cli), what);
	return false;
}

static bool read_user(struct cli *cli, struct cli_authn *l)
{
	struct str text = client_conf_get(cli, "sasl.jaas.config");
	const char *wrong;
	struct jaas j;

	l->user = client_conf_get(cli, "sasl.username");
	l->password = client_conf_get(cli, "sasl.password");
	if (text.n > 0) {
		if ((wrong = jaas_read(&cli->mem, text, &j)))
			return refuse(cli,
				      arena_printf(&cli->mem, "sasl.jaas.config %s", wrong).at);
		l->user = jaas_get(&j, STR("username"));
		l->password = jaas_get(&j, STR("password"));
		l->is_delegated = str_same(jaas_get(&j, STR("tokenauth")), STR("true"));
	}
	return (l->user.n > 0 && l->password.n > 0) ||
	       refuse(cli, "sasl.jaas.config must have a username and a password");
}

bool client_authn_load(struct cli *cli)
{
	struct str name = client_conf_get(cli, "sasl.mechanism");
	struct cli_authn *l;

	if (!address_has_sasl(client_conf_get(cli, "security.protocol")))
		return true;
	l = arena_must(&cli->mem, sizeof(*l));
	if (!sasl_find(name.n ? name : STR("SCRAM-SHA-256"), &l->mechanism) ||
	    l->mechanism == SASL_BEARER)
		return refuse(cli, "sasl.mechanism must be SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN");
	cli->authn = l;
	return read_user(cli, l);
}

struct client_login client_authn_get_login(const struct cli *cli)
{
	const struct cli_authn *l = cli->authn;

	return (struct client_login){ sasl_name(l->mechanism), l->user, l->password,
				      l->is_delegated };
}

void client_authn_derive_secret(const struct cli *cli, struct secret *out)
{
	if (cli->authn)
		node_authn_derive(cli->authn->user, cli->authn->password, out);
}

/* ---- a connection ---------------------------------------------------------------------------- */

static enum err deny(struct kafka *k, struct str why)
{
	k->refusal =
		arena_printf(&k->cli->mem, "%s:%d did not authenticate user %.*s: %.*s; see %s",
			     k->to.host, k->to.port, (int)k->cli->authn->user.n,
			     k->cli->authn->user.at, (int)why.n, why.at, client_conf_path(k->cli))
			.at;
	return ERR_DENIED;
}

static enum err choose(struct kafka *k, int64_t deadline_ms)
{
	struct sasl_handshake_request in = { .mechanism = sasl_name(k->cli->authn->mechanism) };
	struct sasl_handshake_response out;
	struct kafka_call call = { API_SASL_HANDSHAKE,
				   1,
				   &sasl_handshake_request_schema,
				   &sasl_handshake_response_schema,
				   &in,
				   &out };
	enum err e = kafka_exchange(k, &call, deadline_ms);

	if (e || !out.error_code)
		return e;
	return deny(k, out.error_code == KERR_UNSUPPORTED_SASL_MECHANISM
			       ? STR("the broker has not enabled this sasl.mechanism")
			       : STR("this listener does not use SASL: check security.protocol"));
}

static enum err send_token(struct kafka *k, struct str token, int64_t deadline_ms,
			   struct str *heard)
{
	struct sasl_authenticate_request in = { .auth_bytes = token };
	struct sasl_authenticate_response out;
	struct kafka_call call = { API_SASL_AUTHENTICATE,
				   2,
				   &sasl_authenticate_request_schema,
				   &sasl_authenticate_response_schema,
				   &in,
				   &out };
	enum err e = kafka_exchange(k, &call, deadline_ms);

	if (e)
		return e;
	*heard = out.auth_bytes;
	return out.error_code ? deny(k, out.error_message) : ERR_OK;
}

struct sasl_client client_authn_begin(const struct cli *cli, struct arena *mem)
{
	return (struct sasl_client){ .mechanism = cli->authn->mechanism,
				     .user = cli->authn->user,
				     .password = cli->authn->password,
				     .scram.is_delegated = cli->authn->is_delegated,
				     .scram.arena = mem };
}

enum err client_authn(struct kafka *k, int64_t deadline_ms)
{
	struct sasl_client c = client_authn_begin(k->cli, &k->cli->mem);
	struct str heard = { 0 }, token;
	struct prng prng; /* not in cli->authn, which threads share */
	enum err e;

	if (getrandom(&prng, sizeof(prng), 0) != sizeof(prng))
		return deny(k, STR("the system's random number generator failed"));
	e = choose(k, deadline_ms);
	while (!e) {
		const char *wrong = sasl_step(&c, sasl_nonce(&k->cli->mem, &prng), heard, &token);

		if (wrong)
			return deny(k, str_of(wrong));
		if (str_null(token))
			return ERR_OK;
		e = send_token(k, token, deadline_ms, &heard);
	}
	return e;
}
