/* rdkafka_client.c - see rdkafka_client.h. */
#include "controller/cli/client/rdkafka_client.h"

#include "common/base/text.h"
#include "common/net/sasl_provider.h"
#include "common/net/tls_export.h"
#include "controller/cli/client/client_authn.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/link_targets.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define ERROR_BYTES 512
#define CORRECT_SCRAM_SINCE 0x02060100 /* librdkafka 2.6.1 */

/* Not in the configuration's opaque pointer, which belongs to the caller. */
static struct tls_context *verifying_context;

/* ---- addresses ------------------------------------------------------------------------------- */

static const char *format_brokers(struct cli *cli, const struct broker_addresses *brokers)
{
	const char *list = "";

	for (int i = 0; i < brokers->n; i++) {
		struct addr at = brokers->at[i];
		bool is_ipv6 = strchr(at.host, ':') != NULL;

		list = arena_printf(&cli->mem, "%s%s%s%s%s:%d", list, i ? "," : "",
				    is_ipv6 ? "[" : "", at.host, is_ipv6 ? "]" : "", at.port)
			       .at;
	}
	return list;
}

/* ---- credentials ----------------------------------------------------------------------------- */

static int verify_certificate(rd_kafka_t *client, const char *broker, int32_t broker_id,
			      int *verdict, int depth, const char *der, size_t n, char *why,
			      size_t cap, void *opaque)
{
	(void)client, (void)broker, (void)broker_id, (void)depth, (void)opaque;
	*verdict = tls_export_verify(verifying_context, (struct str){ der, n }, *verdict);
	snprintf(why, cap, "X.509 error %d", *verdict);
	return *verdict == 0;
}

/* librdkafka 2.0 reads intermediate certificates only from a file.  The file is in memory,
 * and stays open for the clients that are made later. */
static bool set_chain(struct cli *cli, rd_kafka_conf_t *conf, const char *pem)
{
	int fd = memfd_create("certificates", MFD_CLOEXEC);

	if (fd < 0 || write(fd, pem, strlen(pem)) != (ssize_t)strlen(pem)) {
		cli_fail(cli, CLI_FAILED, "cannot pass the certificate chain to librdkafka: %s",
			 strerror(errno));
		if (fd >= 0)
			close(fd);
		return false;
	}
	return rdkafka_set_property(cli, conf, "ssl.certificate.location",
				    arena_printf(&cli->mem, "/proc/self/fd/%d", fd).at);
}

static bool set_tls(struct cli *cli, rd_kafka_conf_t *conf)
{
	struct tls_export tls = tls_export_context(cli->tls, &cli->mem);
	const char *const properties[][2] = {
		{ "ssl.ca.pem", tls.trusted },
		{ "ssl.key.pem", tls.key },
		{ "ssl.certificate.pem", tls.has_chain ? NULL : tls.certificates },
		{ "ssl.cipher.suites", tls.ciphers },
		{ "ssl.endpoint.identification.algorithm", tls.checks_host ? "https" : "none" },
	};

	for (size_t i = 0; i < ARRAY_LEN(properties); i++)
		if (properties[i][1] &&
		    !rdkafka_set_property(cli, conf, properties[i][0], properties[i][1]))
			return false;
	verifying_context = cli->tls;
	rd_kafka_conf_set_ssl_cert_verify_cb(conf, verify_certificate);
	return !tls.has_chain || set_chain(cli, conf, tls.certificates);
}

/* MIT Kerberos gets the tickets, so librdkafka must not run kinit. */
static bool set_kerberos(struct cli *cli, rd_kafka_conf_t *conf)
{
	struct str service = client_authn_get_provider_conf(cli)->kerberos.service;
	char cause[SASL_WHY_BYTES];
	struct text why;

	text_init(&why, cause, sizeof(cause));
	if (!sasl_kerberos_make_default(client_authn_get_setup(cli).provider, &why)) {
		cli_fail(cli, CLI_DENIED, "%s: %s", client_conf_path(cli), cause);
		return false;
	}
	return rdkafka_set_property(cli, conf, "sasl.mechanism", "GSSAPI") &&
	       rdkafka_set_property(cli, conf, "sasl.kerberos.service.name", cli_z(cli, service)) &&
	       rdkafka_set_property(cli, conf, "sasl.kerberos.min.time.before.relogin", "0");
}

static bool set_sasl(struct cli *cli, rd_kafka_conf_t *conf)
{
	struct setup_login login = client_authn_get_setup(cli).login;

	if (login.mechanism == SASL_GSSAPI)
		return set_kerberos(cli, conf);
	if (login.mechanism == SASL_BEARER) {
		cli_fail(cli, CLI_USAGE,
			 "%s: this command cannot authenticate with OAUTHBEARER: use a password, "
			 "Kerberos or a certificate",
			 client_conf_path(cli));
		return false;
	}
	if (login.is_delegated) {
		cli_fail(cli, CLI_USAGE,
			 "%s: this command uses librdkafka, which cannot authenticate with a "
			 "delegation token: use a password or a certificate",
			 client_conf_path(cli));
		return false;
	}
	if (login.password.n && isspace((unsigned char)login.password.at[0])) {
		cli_fail(cli, CLI_USAGE,
			 "%s: this command uses librdkafka, which drops the blanks at the start of "
			 "a password: change it with weir users password",
			 client_conf_path(cli));
		return false;
	}
	return rdkafka_set_property(cli, conf, "sasl.mechanism", sasl_name(login.mechanism).at) &&
	       rdkafka_set_property(cli, conf, "sasl.username", cli_z(cli, login.user)) &&
	       rdkafka_set_property(cli, conf, "sasl.password", cli_z(cli, login.password));
}

/* ---- clients --------------------------------------------------------------------------------- */

/* librdkafka retries a refused login in silence, and the command would end with a transport error.
 * SCRAM's nonce cannot be corrected from outside, because the proof signs it. */
static void warn_of_failed_login(const rd_kafka_t *client, int level, const char *facility,
				 const char *line)
{
	static atomic_bool has_warned;

	(void)client, (void)level, (void)facility;
	if (strstr(line, "No worthy mechs") && !atomic_exchange(&has_warned, true))
		fprintf(stderr, "warning: this command uses librdkafka, which needs a plugin for "
				"GSSAPI: install libsasl2-modules-gssapi-mit\n");
	if (rd_kafka_version() >= CORRECT_SCRAM_SINCE ||
	    !strstr(line, "SASL authentication error") || !strstr(line, "SCRAM") ||
	    atomic_exchange(&has_warned, true))
		return;
	fprintf(stderr,
		"warning: a broker refused the SCRAM authentication of librdkafka %s, which this "
		"command uses. "
		"Unless the password has just changed, the cause is a wrong nonce, which Apache "
		"Kafka 4 rejects: "
		"install librdkafka 2.6.1 or later (Debian 13 has it), or authenticate with PLAIN "
		"or a certificate\n",
		rd_kafka_version_str());
}

rd_kafka_conf_t *rdkafka_new_conf(struct cli *cli, const char *bootstrap)
{
	static const char *const protocols[2][2] = { { "PLAINTEXT", "SSL" },
						     { "SASL_PLAINTEXT", "SASL_SSL" } };
	struct broker_addresses brokers;
	rd_kafka_conf_t *conf;

	if (!link_find_brokers(cli, bootstrap, &brokers))
		return NULL;
	conf = rd_kafka_conf_new();
	if (!cli_switch(cli, "explain"))
		rd_kafka_conf_set_log_cb(conf, warn_of_failed_login);
	if (rdkafka_set_property(cli, conf, "bootstrap.servers", format_brokers(cli, &brokers)) &&
	    rdkafka_set_property(cli, conf, "client.id", "weir") &&
	    rdkafka_set_property(cli, conf, "security.protocol",
				 protocols[cli->authn != NULL][cli->tls != NULL]) &&
	    (!cli_switch(cli, "explain") || rdkafka_set_property(cli, conf, "debug", "protocol")) &&
	    (!cli->tls || set_tls(cli, conf)) && (!cli->authn || set_sasl(cli, conf)))
		return conf;
	rd_kafka_conf_destroy(conf);
	return NULL;
}

bool rdkafka_set_property(struct cli *cli, rd_kafka_conf_t *conf, const char *name,
			  const char *value)
{
	char why[ERROR_BYTES];

	if (rd_kafka_conf_set(conf, name, value, why, sizeof(why)) == RD_KAFKA_CONF_OK)
		return true;
	cli_fail(cli, CLI_USAGE, "client property %s: %s", name, why);
	return false;
}

rd_kafka_t *rdkafka_new_client(struct cli *cli, rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
	char why[ERROR_BYTES];
	rd_kafka_t *client = rd_kafka_new(type, conf, why, sizeof(why));

	if (!client) {
		rd_kafka_conf_destroy(conf);
		cli_fail(cli, CLI_USAGE, "cannot create a client: %s", why);
	}
	return client;
}

static enum cli_exit choose_exit_code(rd_kafka_resp_err_t e)
{
	static const struct {
		rd_kafka_resp_err_t error;
		enum cli_exit code;
	} codes[] = {
		{ RD_KAFKA_RESP_ERR__TRANSPORT, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__RESOLVE, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__TIMED_OUT, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__MSG_TIMED_OUT, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__WAIT_COORD, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__SSL, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__AUTHENTICATION, CLI_UNREACHABLE },
		{ RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC, CLI_MISSING },
		{ RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION, CLI_MISSING },
		{ RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, CLI_DENIED },
	};

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (codes[i].error == e)
			return codes[i].code;
	return CLI_FAILED;
}

int rdkafka_fail(struct cli *cli, rd_kafka_resp_err_t e, const char *fmt, ...)
{
	enum cli_exit code = choose_exit_code(e);
	struct str cause = str_of(rd_kafka_err2str(e));
	char what[ERROR_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	(void)(str_skip_prefix(&cause, STR("Broker: ")) || str_skip_prefix(&cause, STR("Local: ")));
	if (e > 0 && code == CLI_FAILED) /* one of Kafka's codes */
		return cli_fail_code(cli, e, cause, "%s", what);
	return cli_fail(cli, code, "%s: %s", what, cause.at);
}
