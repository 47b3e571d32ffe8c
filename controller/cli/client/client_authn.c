#include "controller/cli/client/client_authn.h"

#include "common/crypto/jaas.h"
#include "common/env/address.h"
#include "common/rpc/node_authn.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_provider.h"

struct cli_authn {
	struct setup_conf setup;
	struct sasl_provider_conf provider;
};

static bool refuse(struct cli *cli, const char *what)
{
	cli_fail(cli, CLI_USAGE, "%s: %s", client_conf_path(cli), what);
	return false;
}

static const char *read_user(struct cli *cli, const struct jaas *j, struct setup_conf *setup)
{
	struct setup_login *l = &setup->login;

	l->user = client_conf_get(cli, "sasl.username");
	l->password = client_conf_get(cli, "sasl.password");
	if (!str_null(j->module)) {
		l->user = jaas_get(j, STR("username"));
		l->password = jaas_get(j, STR("password"));
		l->is_delegated = str_same(jaas_get(j, STR("tokenauth")), STR("true"));
	}
	if (l->user.n == 0 || l->password.n == 0)
		return "sasl.jaas.config must have a username and a password";
	setup->subject = arena_printf(&cli->mem, "user %s", cli_z(cli, l->user)).at;
	return NULL;
}

/* Files for Kerberos often name no mechanism, because GSSAPI is Kafka's default. */
static bool choose_mechanism(struct cli *cli, const struct jaas *j, enum sasl_mechanism *out)
{
	struct str name = client_conf_get(cli, "sasl.mechanism");
	bool is_kerberos = str_null(j->module)
				   ? client_conf_get(cli, "sasl.kerberos.service.name").n > 0 &&
					     client_conf_get(cli, "sasl.username").n == 0
				   : str_has_suffix(j->module, STR("Krb5LoginModule"));

	*out = is_kerberos ? SASL_GSSAPI : SASL_SCRAM_256;
	return name.n == 0 || sasl_find(name, out);
}

bool client_authn_load(struct cli *cli)
{
	struct str entry = client_conf_get(cli, "sasl.jaas.config");
	struct cli_authn a = { .setup = { .subject = "this client",
					  .origin = client_conf_path(cli) } };
	enum sasl_mechanism *mechanism = &a.setup.login.mechanism;
	struct jaas j = { 0 };
	const char *wrong;

	if (!address_has_sasl(client_conf_get(cli, "security.protocol")))
		return true;
	if (entry.n > 0 && (wrong = jaas_read(&cli->mem, entry, &j)))
		return refuse(cli, arena_printf(&cli->mem, "sasl.jaas.config %s", wrong).at);
	if (!choose_mechanism(cli, &j, mechanism))
		return refuse(cli, "sasl.mechanism must be SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, "
				   "GSSAPI or OAUTHBEARER");
	wrong = sasl_uses_password(*mechanism)
			? read_user(cli, &j, &a.setup)
			: client_provider_open(cli, *mechanism, &j, &a.provider, &a.setup.provider);
	if (wrong)
		return refuse(cli, wrong);
	cli->authn = arena_must(&cli->mem, sizeof(a));
	*cli->authn = a;
	return true;
}

const struct sasl_provider_conf *client_authn_get_provider_conf(const struct cli *cli)
{
	return cli->authn && cli->authn->setup.provider ? &cli->authn->provider : NULL;
}

struct setup_conf client_authn_get_setup(const struct cli *cli)
{
	struct setup_conf setup = cli->authn ? cli->authn->setup : (struct setup_conf){ 0 };

	setup.software = "weir";
	return setup;
}

void client_authn_derive_secret(const struct cli *cli, struct secret *out)
{
	if (cli->authn && !cli->authn->setup.provider)
		node_authn_derive(cli->authn->setup.login.user, cli->authn->setup.login.password,
				  out);
}
