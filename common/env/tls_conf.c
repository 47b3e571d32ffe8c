/* tls_conf.c - the rows of ssl.*; names and defaults are Kafka's. */
#include "common/env/tls.h"

#include "common/base/text.h"

#define AT(field) offsetof(struct tls_conf, field)

static enum err check_type(struct str value, struct text *why)
{
	if (str_same(value, STR("JKS")) || str_same(value, STR("PKCS12")) ||
	    str_same(value, STR("PEM")))
		return ERR_OK;
	text_printf(why, "must be PEM, PKCS12 or JKS");
	return ERR_INVALID;
}

static enum err check_identification(struct str value, struct text *why)
{
	if (value.n == 0 || str_same(value, STR("https")))
		return ERR_OK;
	text_printf(why, "must be https, or empty to disable hostname verification");
	return ERR_INVALID;
}

static const struct conf_row rows[] = {
	{ .name = "ssl.keystore.type",
	  .type = CONF_STR,
	  .at = AT(keystore_type),
	  .def = "JKS",
	  .check = check_type,
	  .doc = "PEM, PKCS12 or JKS, as in Kafka; the format is detected from the file" },
	{ .name = "ssl.keystore.location",
	  .type = CONF_STR,
	  .at = AT(keystore),
	  .doc = "file with the private key and its certificates: PEM, PKCS12 or JKS; reloaded "
		 "when it changes" },
	{ .name = "ssl.keystore.password",
	  .type = CONF_STR,
	  .at = AT(keystore_password),
	  .is_secret = true,
	  .doc = "password of the PKCS12 or JKS file" },
	{ .name = "ssl.keystore.key",
	  .type = CONF_STR,
	  .at = AT(key),
	  .is_secret = true,
	  .doc = "the private key itself, PEM, instead of a file" },
	{ .name = "ssl.keystore.certificate.chain",
	  .type = CONF_STR,
	  .at = AT(chain),
	  .doc = "the certificates themselves, PEM, instead of a file" },
	{ .name = "ssl.key.password",
	  .type = CONF_STR,
	  .at = AT(key_password),
	  .is_secret = true,
	  .doc = "password of an encrypted private key" },
	{ .name = "ssl.truststore.type",
	  .type = CONF_STR,
	  .at = AT(truststore_type),
	  .def = "JKS",
	  .check = check_type,
	  .doc = "PEM, PKCS12 or JKS, as in Kafka; the format is detected from the file" },
	{ .name = "ssl.truststore.location",
	  .type = CONF_STR,
	  .at = AT(truststore),
	  .doc = "file with the trusted CAs: PEM, PKCS12 or JKS; without one, those of the "
		 "system" },
	{ .name = "ssl.truststore.password",
	  .type = CONF_STR,
	  .at = AT(truststore_password),
	  .is_secret = true,
	  .doc = "password of the PKCS12 or JKS file" },
	{ .name = "ssl.truststore.certificates",
	  .type = CONF_STR,
	  .at = AT(trusted),
	  .doc = "the trusted CAs themselves, PEM, instead of a file" },
	{ .name = "ssl.crl.location",
	  .type = CONF_STR,
	  .at = AT(crl),
	  .doc = "file with certificate revocation lists, PEM or DER; reloaded when it changes" },
	{ .name = "ssl.enabled.protocols",
	  .type = CONF_LIST,
	  .at = AT(protocols),
	  .def = "TLSv1.2,TLSv1.3",
	  .doc = "TLSv1.2, TLSv1.3 or both" },
	{ .name = "ssl.cipher.suites",
	  .type = CONF_LIST,
	  .at = AT(ciphers),
	  .def = "",
	  .doc = "cipher suites, by their Java or OpenSSL names; empty uses OpenSSL's defaults" },
	{ .name = "ssl.named.groups",
	  .type = CONF_LIST,
	  .at = AT(groups),
	  .def = "",
	  .doc = "key exchange groups, the preferred one first, such as X25519,P-256; empty uses "
		 "OpenSSL's, which prefers X25519 unless the system's configuration says "
		 "otherwise" },
	{ .name = "ssl.client.auth",
	  .type = CONF_ENUM,
	  .at = AT(client_auth),
	  .def = "none",
	  .values = "none,requested,required",
	  .doc = "whether clients present a certificate, whose subject is then their principal" },
	{ .name = "ssl.endpoint.identification.algorithm",
	  .type = CONF_STR,
	  .at = AT(identification),
	  .def = "https",
	  .check = check_identification,
	  .doc = "https: the server's certificate must match the host name connected to; empty: no "
		 "hostname verification" },
	{ .name = "ssl.principal.mapping.rules",
	  .type = CONF_STR,
	  .at = AT(principal_rules),
	  .def = "DEFAULT",
	  .doc = "rules that map a certificate's subject to a principal: DEFAULT keeps the "
		 "subject, RULE:^CN=([^,]+).*$/$1/ takes the CN; L or U after the last slash "
		 "changes the case" },
	{ .name = "ssl.allow.dn.changes",
	  .type = CONF_BOOL,
	  .at = AT(allow_dn_changes),
	  .def = "false",
	  .doc = "whether a reloaded certificate may have a different subject" },
	{ .name = "ssl.allow.san.changes",
	  .type = CONF_BOOL,
	  .at = AT(allow_san_changes),
	  .def = "false",
	  .doc = "whether a reloaded certificate may lack some of the old one's names "
		 "(subjectAltName)" },
	{ .name = "ssl.close.untrusted",
	  .type = CONF_BOOL,
	  .at = AT(closes_untrusted),
	  .def = "false",
	  .doc = "whether connections are closed when their CA is removed from the trust store" },
	{ .name = "ssl.kernel.enable",
	  .type = CONF_BOOL,
	  .at = AT(in_kernel),
	  .def = "false",
	  .doc = "let the kernel encrypt outgoing data where it can (kTLS), so that fetches use "
		 "sendfile" },
};
static_assert(ARRAY_LEN(rows) == TLS_CONF_ROWS, "callers size their arrays by it");

int tls_conf_rows(struct conf_row out[TLS_CONF_ROWS], size_t at)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		out[i] = rows[i];
		out[i].at += at;
		out[i].is_scoped = true;
	}
	return (int)ARRAY_LEN(rows);
}

const char *tls_conf_lack(const struct tls_conf *c)
{
	return c->keystore.n + c->key.n > 0 ? NULL
					    : "uses TLS and has no certificate: set "
					      "ssl.keystore.location to a PEM, PKCS12 or JKS file";
}

static struct str *find_field(struct tls_conf *c, const struct conf_row *row)
{
	return (struct str *)(void *)((char *)c + row->at);
}

enum err tls_conf_override(struct tls_conf *c, struct str option, struct str value, char *why,
			   size_t cap)
{
	const struct conf_row *row = conf_find(rows, (int)ARRAY_LEN(rows), option);
	struct str *field;

	ASSERT(row && row->type == CONF_STR);
	if (row->check && conf_check(row, value, why, cap))
		return ERR_INVALID;
	field = find_field(c, row);
	*field = value;
	if (value.n == 0)
		return ERR_OK;
	if (field == &c->keystore)
		c->key = c->chain = (struct str){ 0 };
	else if (field == &c->key || field == &c->chain)
		c->keystore = (struct str){ 0 };
	else if (field == &c->truststore)
		c->trusted = (struct str){ 0 };
	else if (field == &c->trusted)
		c->truststore = (struct str){ 0 };
	return ERR_OK;
}

struct tls_conf tls_conf_copy(struct arena *mem, const struct tls_conf *from)
{
	struct tls_conf c = *from;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (rows[i].type == CONF_STR || rows[i].type == CONF_LIST)
			*find_field(&c, &rows[i]) = arena_str(mem, *find_field(&c, &rows[i]));
	c.host = arena_str(mem, c.host);
	c.advertised = arena_str(mem, c.advertised);
	return c;
}
