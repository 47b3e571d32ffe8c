#include "controller/cli/client/client_provider.h"

#include "common/client/kerberos_login.h"
#include "common/net/sasl_provider.h"
#include "common/net/tls_export.h"
#include "common/net/tls_fd.h"
#include "controller/cli/client/client_conf.h"

#include <errno.h>
#include <unistd.h>

/* A run may load the same properties many times, and keeps its tickets and tokens meanwhile. */
static struct opened {
	struct opened *next;
	uint8_t properties_hash[HASH_SIZE_MAX];
	struct sasl_provider *provider;
} *opened;

static const char *read_kerberos(struct cli *cli, const struct jaas *j, struct kerberos_login *out)
{
	const char *why =
		kerberos_login_read(j, client_conf_get(cli, "sasl.kerberos.service.name"), out);
	struct str keytab = client_conf_get(cli, "sasl.kerberos.keytab");

	if (why)
		return why;
	if (out->service.n == 0)
		return "GSSAPI needs sasl.kerberos.service.name, which is usually kafka";
	if (str_null(j->module) && keytab.n > 0) { /* librdkafka's names */
		out->keytab_path = keytab;
		out->principal = client_conf_get(cli, "sasl.kerberos.principal");
	}
	keytab = out->keytab_path;
	if (keytab.n > 0 && access(cli_z(cli, keytab), R_OK) != 0)
		return arena_printf(&cli->mem, "the keytab %.*s cannot be read: %s", (int)keytab.n,
				    keytab.at, strerror(errno))
			.at;
	return NULL;
}

/* As in Kafka, the token endpoint has its own truststore, in the JAAS entry. */
static const char *read_truststore(struct cli *cli, const struct jaas *j, struct str *pem)
{
	struct tls_conf conf = { .truststore = jaas_get(j, STR("ssl.truststore.location")),
				 .truststore_password = jaas_get(j, STR("ssl.truststore.password")),
				 .principal_rules = STR("DEFAULT"),
				 .is_client_only = true };
	char *why = arena_must(&cli->mem, TLS_WHY_MAX);
	struct tls_context *context;

	if (conf.truststore.n == 0)
		return NULL;
	if (net_tls.open(NULL, "sasl.jaas.config", &conf, &context, why, TLS_WHY_MAX))
		return why;
	*pem = str_of(tls_export_context(context, &cli->mem).trusted);
	net_tls.close(context);
	return NULL;
}

static struct str read_extensions(struct cli *cli, const struct jaas *j)
{
	struct str all = STR("");

	for (int32_t i = 0; i < j->n; i++) {
		struct jaas_option o = j->options[i];

		if (str_skip_prefix(&o.name, STR("extension_")))
			all = arena_printf(&cli->mem, "%s%s=%s\1", all.at, cli_z(cli, o.name),
					   cli_z(cli, o.value));
	}
	return all;
}

static struct str get_option(struct cli *cli, const char *property, const struct jaas *j,
			     const char *in_jaas)
{
	struct str value = client_conf_get(cli, property);

	return value.n > 0 ? value : jaas_get(j, str_of(in_jaas));
}

static const char *read_oauth(struct cli *cli, const struct jaas *j, struct oauth_login *out)
{
	out->url = client_conf_get(cli, "sasl.oauthbearer.token.endpoint.url");
	out->client_id =
		get_option(cli, "sasl.oauthbearer.client.credentials.client.id", j, "clientId");
	out->secret = get_option(cli, "sasl.oauthbearer.client.credentials.client.secret", j,
				 "clientSecret");
	out->scope = get_option(cli, "sasl.oauthbearer.scope", j, "scope");
	out->extensions = read_extensions(cli, j);
	if (out->url.n == 0 || out->client_id.n == 0 || out->secret.n == 0)
		return "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url, and a clientId and "
		       "a clientSecret in sasl.jaas.config";
	return read_truststore(cli, j, &out->trusted);
}

const char *client_provider_open(struct cli *cli, enum sasl_mechanism mechanism,
				 const struct jaas *j, struct sasl_provider_conf *conf,
				 struct sasl_provider **out)
{
	struct opened entry = { .next = opened };
	const char *wrong;
	struct text why;

	*conf = (struct sasl_provider_conf){ .is_oauth = mechanism == SASL_BEARER };
	wrong = conf->is_oauth ? read_oauth(cli, j, &conf->oauth)
			       : read_kerberos(cli, j, &conf->kerberos);
	if (wrong)
		return wrong;
	hash_of(HASH_SHA512, cli->conf, entry.properties_hash);
	for (const struct opened *o = opened; o; o = o->next)
		if (memcmp(o->properties_hash, entry.properties_hash, HASH_SIZE_MAX) == 0) {
			*out = o->provider;
			return NULL;
		}
	text_init(&why, arena_must(&cli->mem, SASL_WHY_BYTES), SASL_WHY_BYTES);
	if (!(*out = entry.provider = net_sasl_providers.open(conf, &why)))
		return why.at;
	opened = memcpy(mem_alloc(sizeof(entry)), &entry, sizeof(entry));
	return NULL;
}
