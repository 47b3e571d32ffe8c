/* source_cluster.c - see source_cluster.h. */
#include "controller/cli/mirror/source_cluster.h"

#include "common/env/sasl_provider.h"
#include "common/env/whole_file.h"
#include "common/meta/config/source_options.h"
#include "common/net/tls_export.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/client_authn.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_tls.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/profile_store.h"
#include "controller/cli/mirror/mirror_state.h"

#define KEYTAB_BYTES_MAX (64 << 10)

static void give_flag(struct cli *cli, const char *name, const char *value)
{
	cli->given[cli->n_given].name = name;
	cli->given[cli->n_given++].value = value;
}

/* Only what concerns neither the address nor the credentials is inherited. */
static void init_cluster(struct cli *cli, struct source_cluster *s)
{
	*s = (struct source_cluster){ .cli = { .program = cli->program,
					       .cmd = cli->cmd,
					       .format = cli->format,
					       .color = cli->color,
					       .raw_units = cli->raw_units,
					       .timeout_ms = cli->timeout_ms,
					       .wait_ms = cli->wait_ms,
					       .sight = cli->sight,
					       .conf_mem = &s->conf_mem,
					       .connections = connection_pool_new(),
					       .cluster = cluster_open(" of the source"),
					       .bufs = cli->bufs } };
	arena_init(&s->cli.mem, cli->mem.max_bytes);
	arena_init(&s->conf_mem, cli->mem.max_bytes);
	if (cli_switch(cli, "explain"))
		give_flag(&s->cli, "explain", cli_flag(cli, "explain"));
}

int source_cluster_set_bootstrap(struct source_cluster *s, const char *bootstrap)
{
	struct broker_addresses addresses;

	bootstrap = profile_strip_listener_names(&s->cli, bootstrap);
	if (!bootstrap || !*bootstrap)
		return cli_fail(&s->cli, CLI_USAGE,
				"the source has no address: add --from HOST:PORT");
	if (!profile_check_addresses(&s->cli, bootstrap) ||
	    !link_find_brokers(&s->cli, bootstrap, &addresses))
		return CLI_USAGE;
	s->bootstrap = arena_printf(&s->conf_mem, "%s", bootstrap).at;
	give_flag(&s->cli, "bootstrap", s->bootstrap);
	cluster_set_bootstrap(&s->cli, &addresses, 0);
	cluster_negotiate_versions(&s->cli);
	return CLI_OK;
}

int source_cluster_open(struct cli *cli, const char *config_path, struct source_cluster *s)
{
	init_cluster(cli, s);
	return client_conf_use(&s->cli, config_path) ? CLI_OK : CLI_USAGE;
}

static int load_profile(struct source_cluster *s, const char *name)
{
	struct str text;
	int code;

	if (!profile_is_name(name))
		return cli_fail(&s->cli, CLI_USAGE,
				"%s is not the name of a profile: see weir profile list",
				text_of_user(&s->cli, name));
	if ((code = profile_read(&s->cli, name, &text)))
		return code;
	return client_conf_use_text(&s->cli, profile_path(&s->cli, name), text) ? CLI_OK
										: CLI_USAGE;
}

static int load_properties(struct cli *cli, const Weir__MirrorRecord *mirror,
			   struct source_cluster *s)
{
	const char *path = cli_flag(cli, "source-config"), *name = cli_flag(cli, "source-profile");

	if (path && name)
		return cli_fail(cli, CLI_USAGE,
				"give either --source-config or --source-profile, not both");
	if (name)
		return load_profile(s, name);
	if (!path && mirror && mirror->security && strcmp(mirror->security, "PLAINTEXT") != 0)
		return cli_fail(cli, CLI_USAGE,
				"this command connects to the source of mirror %s (%s), and the "
				"cluster never returns the stored credentials: add --source-config "
				"FILE or --source-profile NAME",
				mirror->name, text_of_user(cli, mirror->security));
	return client_conf_use(&s->cli, path) ? CLI_OK : CLI_USAGE;
}

/* A profile's credentials go to its own address, unless the command line names another one. */
int source_cluster_open_by_flags(struct cli *cli, const Weir__MirrorRecord *mirror,
				 struct source_cluster *s)
{
	const char *bootstrap = cli_flag(cli, "from");
	int code;

	init_cluster(cli, s);
	if ((code = load_properties(cli, mirror, s)))
		return code;
	if (!bootstrap && cli_flag(cli, "source-profile"))
		bootstrap = profile_get_addresses(&s->cli, s->cli.conf, PROFILE_BROKERS);
	else if (!bootstrap && mirror)
		bootstrap = mirror_join_addresses(cli, mirror);
	return source_cluster_set_bootstrap(s, bootstrap);
}

void source_cluster_close(struct source_cluster *s)
{
	if (!s->cli.conf_mem)
		return;
	link_close(s->cli.link);
	cluster_close(s->cli.cluster);
	connection_pool_free(s->cli.connections);
	client_tls_free(&s->cli);
	arena_fini(&s->cli.mem);
	arena_fini(&s->conf_mem);
	s->cli.conf_mem = NULL;
}

/* ---- packing --------------------------------------------------------------------------------- */

static const char *export_kerberos(struct cli *cli, const struct kerberos_login *login,
				   struct source_options *o)
{
	o->user = login->principal;
	o->service = login->service;
	if (login->keytab_path.n > 0 && whole_file_read(&cli->mem, cli_z(cli, login->keytab_path),
							KEYTAB_BYTES_MAX, &o->keytab))
		return "the keyTab cannot be read, or exceeds 64 KiB: export only the mirror's "
		       "principal";
	return NULL;
}

static void export_oauth(const struct oauth_login *login, struct source_options *o)
{
	o->user = login->client_id;
	o->password = login->secret;
	o->token_url = login->url;
	o->scope = login->scope;
	o->extensions = login->extensions;
	o->token_trusted = login->trusted;
}

static const char *export_login(struct cli *cli, struct source_options *o)
{
	const struct sasl_provider_conf *provider = client_authn_get_provider_conf(cli);
	struct setup_login login = client_authn_get_setup(cli).login;

	o->has_sasl = true;
	o->mechanism = login.mechanism;
	o->user = login.user;
	o->password = login.password;
	o->is_delegated = login.is_delegated;
	if (login.mechanism == SASL_BEARER)
		export_oauth(&provider->oauth, o);
	return login.mechanism == SASL_GSSAPI ? export_kerberos(cli, &provider->kerberos, o) : NULL;
}

static const char *export_tls(struct cli *cli, struct source_options *o)
{
	struct tls_export stores = tls_export_context(cli->tls, &cli->mem);

	o->has_tls = true;
	o->key = str_of(stores.key);
	o->chain = str_of(stores.certificates);
	o->trusted = str_of(stores.trusted);
	o->protocols = client_conf_get(cli, "ssl.enabled.protocols");
	o->ciphers = client_conf_get(cli, "ssl.cipher.suites");
	o->skips_host_check = !stores.checks_host;
	if (stores.revocation_lists && !stores.trusted)
		return "a mirror uses ssl.crl.location only together with a truststore: set "
		       "ssl.truststore.location";
	if (stores.revocation_lists)
		o->trusted =
			arena_printf(&cli->mem, "%s%s", stores.trusted, stores.revocation_lists);
	return NULL;
}

/* The brokers' parser has the last word, so that they never get what they cannot use. */
int source_cluster_pack_options(struct source_cluster *s, ProtobufCBinaryData *packed,
				const char **security)
{
	struct source_options options = { 0 }, parsed;
	struct cli *cli = &s->cli;
	const char *why = cli->tls ? export_tls(cli, &options) : NULL;
	struct str bytes;

	if (!why && cli->authn)
		why = export_login(cli, &options);
	bytes = source_options_pack(&options, &s->conf_mem);
	if (why || (why = source_options_parse(bytes, &cli->mem, &parsed)))
		return cli_fail(cli, CLI_USAGE, "%s: %s", client_conf_path(cli), why);
	if (str_cmp(parsed.user, options.user) || str_cmp(parsed.password, options.password))
		return cli_fail(cli, CLI_USAGE, "%s: the username or the password has a NUL byte",
				client_conf_path(cli));
	*packed = (ProtobufCBinaryData){ bytes.n, (uint8_t *)(uintptr_t)bytes.at };
	*security = source_options_describe(&options, &s->conf_mem);
	return CLI_OK;
}
