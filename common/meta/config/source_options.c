/* source_options.c - see source_options.h. */
#include "common/meta/config/source_options.h"

#include "cluster/records.pb-c.h"
#include "common/base/arena_pb.h"
#include "common/base/text.h"
#include "common/meta/mirrors.h"

#define CREDENTIAL_BYTES_MAX 4096

enum option {
	PROTOCOL,
	MECHANISM,
	USER,
	PASSWORD,
	TOKEN_AUTH,
	SERVICE,
	KEYTAB,
	TOKEN_URL,
	SCOPE,
	EXTENSIONS,
	TOKEN_TRUSTED,
	KEY,
	CHAIN,
	TRUSTED,
	PROTOCOLS,
	CIPHERS,
	IDENTIFICATION,
	OPTIONS
};

static const char *const names[OPTIONS] = {
	[PROTOCOL] = "security.protocol",
	[MECHANISM] = "sasl.mechanism",
	[USER] = "sasl.username",
	[PASSWORD] = "sasl.password",
	[TOKEN_AUTH] = "sasl.tokenauth",
	[SERVICE] = "sasl.kerberos.service.name",
	[KEYTAB] = "sasl.kerberos.keytab.base64",
	[TOKEN_URL] = "sasl.oauthbearer.token.endpoint.url",
	[SCOPE] = "sasl.oauthbearer.scope",
	[EXTENSIONS] = "sasl.oauthbearer.extensions",
	[TOKEN_TRUSTED] = "sasl.oauthbearer.truststore.certificates",
	[KEY] = "ssl.keystore.key",
	[CHAIN] = "ssl.keystore.certificate.chain",
	[TRUSTED] = "ssl.truststore.certificates",
	[PROTOCOLS] = "ssl.enabled.protocols",
	[CIPHERS] = "ssl.cipher.suites",
	[IDENTIFICATION] = "ssl.endpoint.identification.algorithm",
};

static const char *name_protocol(bool has_sasl, bool has_tls)
{
	if (has_sasl)
		return has_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
	return has_tls ? "SSL" : "PLAINTEXT";
}

/* ---- parsing --------------------------------------------------------------------------------- */

/* An unknown option is refused: ignoring it could connect with less security than was asked for. */
static const char *unpack_values(struct str packed, struct arena *mem, struct str values[OPTIONS])
{
	ProtobufCAllocator allocator = arena_pb(mem);
	Weir__SourceOptions *all;

	if (packed.n == 0)
		return NULL;
	if (packed.n > MIRROR_OPTIONS_MAX)
		return "the certificates and keys exceed 512 KiB: keep only the CA of the source "
		       "in the truststore";
	all = weir__source_options__unpack(&allocator, packed.n, (const uint8_t *)packed.at);
	if (!all)
		return "the options are malformed";
	for (size_t i = 0; i < all->n_options; i++) {
		int at = 0;

		while (at < OPTIONS && strcmp(names[at], all->options[i]->name) != 0)
			at++;
		if (at == OPTIONS)
			return "an option is unknown to this version of Weir";
		values[at] = str_of(all->options[i]->value);
	}
	return NULL;
}

static const char *parse_protocol(struct str value, struct source_options *o)
{
	for (int i = 0; i < 4; i++) {
		o->has_sasl = i & 1;
		o->has_tls = i & 2;
		if (str_null(value) ||
		    str_same(value, str_of(name_protocol(o->has_sasl, o->has_tls))))
			return NULL;
	}
	return "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
}

/* Without its own keytab a mirror would use the tickets of the broker's account. */
static const char *parse_kerberos(const struct str values[OPTIONS], struct arena *mem,
				  struct source_options *o)
{
	o->service = values[SERVICE];
	if (o->user.n == 0 || values[KEYTAB].n == 0 ||
	    !base64_read(mem, values[KEYTAB], &o->keytab) || o->keytab.n == 0)
		return "a mirror cannot use a ticket cache: sasl.jaas.config needs useKeyTab=true, "
		       "a keyTab and a principal";
	return o->service.n > 0 ? NULL : "GSSAPI needs sasl.kerberos.service.name";
}

static const char *parse_oauth(const struct str values[OPTIONS], struct source_options *o)
{
	o->token_url = values[TOKEN_URL];
	o->scope = values[SCOPE];
	o->extensions = values[EXTENSIONS];
	o->token_trusted = values[TOKEN_TRUSTED];
	return o->token_url.n > 0 ? NULL : "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url";
}

static const char *parse_sasl(const struct str values[OPTIONS], struct arena *mem,
			      struct source_options *o)
{
	if (!sasl_find(values[MECHANISM], &o->mechanism))
		return "sasl.mechanism must be SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, GSSAPI or "
		       "OAUTHBEARER";
	o->user = values[USER];
	if (o->mechanism == SASL_GSSAPI)
		return parse_kerberos(values, mem, o);
	o->password = values[PASSWORD];
	if (o->user.n == 0 || o->password.n == 0)
		return "SASL needs a username and a password";
	if (o->user.n > CREDENTIAL_BYTES_MAX || o->password.n > CREDENTIAL_BYTES_MAX)
		return "the username or the password is longer than 4096 bytes";
	if (o->mechanism == SASL_BEARER)
		return parse_oauth(values, o);
	if (values[TOKEN_AUTH].n > 0 && parse_bool(values[TOKEN_AUTH], &o->is_delegated))
		return "tokenauth must be true or false";
	if (o->is_delegated && o->mechanism == SASL_PLAIN)
		return "a delegation token needs a SCRAM mechanism";
	return NULL;
}

static const char *parse_tls(const struct str values[OPTIONS], struct source_options *o)
{
	struct str identification = values[IDENTIFICATION];

	if (identification.n > 0 && !str_same(identification, STR("https")))
		return "ssl.endpoint.identification.algorithm must be https or empty";
	o->skips_host_check = !str_null(identification) && identification.n == 0;
	o->key = values[KEY];
	o->chain = values[CHAIN];
	o->trusted = values[TRUSTED];
	o->protocols = values[PROTOCOLS];
	o->ciphers = values[CIPHERS];
	return NULL;
}

const char *source_options_parse(struct str packed, struct arena *mem, struct source_options *o)
{
	struct str values[OPTIONS] = { 0 };
	const char *why;

	*o = (struct source_options){ 0 };
	if ((why = unpack_values(packed, mem, values)) ||
	    (why = parse_protocol(values[PROTOCOL], o)) ||
	    (o->has_sasl && (why = parse_sasl(values, mem, o))))
		return why;
	return o->has_tls ? parse_tls(values, o) : NULL;
}

/* ---- packing --------------------------------------------------------------------------------- */

static void list_values(const struct source_options *o, struct arena *mem,
			struct str values[OPTIONS])
{
	values[PROTOCOL] = str_of(name_protocol(o->has_sasl, o->has_tls));
	if (o->has_sasl) {
		values[MECHANISM] = sasl_name(o->mechanism);
		values[USER] = o->user;
		values[PASSWORD] = o->password;
		values[TOKEN_AUTH] = str_of(o->is_delegated ? "true" : NULL);
		values[SERVICE] = o->service;
		values[KEYTAB] = o->keytab.n > 0 ? base64_of(mem, o->keytab) : (struct str){ 0 };
		values[TOKEN_URL] = o->token_url;
		values[SCOPE] = o->scope;
		values[EXTENSIONS] = o->extensions;
		values[TOKEN_TRUSTED] = o->token_trusted;
	}
	if (o->has_tls) {
		values[KEY] = o->key;
		values[CHAIN] = o->chain;
		values[TRUSTED] = o->trusted;
		values[PROTOCOLS] = o->protocols;
		values[CIPHERS] = o->ciphers;
		values[IDENTIFICATION] = str_of(o->skips_host_check ? "" : NULL);
	}
}

struct str source_options_pack(const struct source_options *o, struct arena *mem)
{
	Weir__SourceOption options[OPTIONS], *list[OPTIONS];
	Weir__SourceOptions all = WEIR__SOURCE_OPTIONS__INIT;
	struct str values[OPTIONS] = { 0 };
	uint8_t *packed;

	list_values(o, mem, values);
	all.options = list;
	for (int i = 0; i < OPTIONS; i++) {
		if (str_null(values[i]))
			continue;
		weir__source_option__init(&options[i]);
		options[i].name = arena_c_string(mem, str_of(names[i]));
		options[i].value = arena_c_string(mem, values[i]);
		list[all.n_options++] = &options[i];
	}
	packed = arena_must(mem, weir__source_options__get_packed_size(&all));
	return (struct str){ (const char *)packed, weir__source_options__pack(&all, packed) };
}

const char *source_options_describe(const struct source_options *o, struct arena *mem)
{
	return arena_printf(mem, "%s%s%s%s", name_protocol(o->has_sasl, o->has_tls),
			    o->has_sasl ? ", " : "", o->has_sasl ? sasl_name(o->mechanism).at : "",
			    o->has_tls && o->key.n > 0 ? ", client certificate" : "")
		.at;
}
