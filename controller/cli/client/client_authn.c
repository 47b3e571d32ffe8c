#include "controller/cli/client/client_authn.h"

#include "common/crypto/jaas.h"
#include "common/env/address.h"
#include "common/rpc/node_authn.h"
#include "controller/cli/client/client_conf.h"

struct cli_authn {
	struct setup_conf setup;
};

static bool refuse(struct cli *cli, const char *what)
{
	cli_fail(cli, CLI_USAGE, "%s: %s", client_conf_path(cli), what);
	return false;
}

static bool read_user(struct cli *cli, struct setup_login *l)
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
	struct setup_conf setup = { .origin = client_conf_path(cli) };

	if (!address_has_sasl(client_conf_get(cli, "security.protocol")))
		return true;
	if (!sasl_find(name.n ? name : STR("SCRAM-SHA-256"), &setup.login.mechanism) ||
	    setup.login.mechanism == SASL_BEARER)
		return refuse(cli, "sasl.mechanism must be SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN");
	if (!read_user(cli, &setup.login))
		return false;
	setup.subject = arena_printf(&cli->mem, "user %s", cli_z(cli, setup.login.user)).at;
	cli->authn = arena_must(&cli->mem, sizeof(*cli->authn));
	cli->authn->setup = setup;
	return true;
}

struct setup_conf client_authn_get_setup(const struct cli *cli)
{
	struct setup_conf setup = cli->authn ? cli->authn->setup : (struct setup_conf){ 0 };

	setup.software = "weir";
	return setup;
}

void client_authn_derive_secret(const struct cli *cli, struct secret *out)
{
	if (cli->authn)
		node_authn_derive(cli->authn->setup.login.user, cli->authn->setup.login.password,
				  out);
}
