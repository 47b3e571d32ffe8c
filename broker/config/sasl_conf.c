#include "broker/config/sasl_conf.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/crypto/jaas.h"
#include "common/env/address.h"

#define AT(field) offsetof(struct sasl_options, field)

/* clang-format off */
static const struct conf_row rows[] = {
	{ .name = "sasl.enabled.mechanisms", .type = CONF_LIST, .at = AT(mechanisms),
	  .def = "SCRAM-SHA-256,SCRAM-SHA-512", .is_scoped = true,
	  .doc = "the SASL mechanisms that clients may authenticate with: SCRAM-SHA-256, "
		 "SCRAM-SHA-512, PLAIN, OAUTHBEARER, GSSAPI" },
	{ .name = "sasl.mechanism.inter.broker.protocol", .type = CONF_STR, .at = AT(to_brokers),
	  .def = "SCRAM-SHA-256", .is_scoped = true,
	  .doc = "the SASL mechanism between brokers; it uses the username and password, or the "
		 "keytab, of sasl.jaas.config" },
	{ .name = "sasl.jaas.config", .type = CONF_STR, .at = AT(jaas), .def = "",
	  .is_scoped = true, .is_secret = true,
	  .doc = "MODULE required user_NAME=\"PASSWORD\"; defines PLAIN users in addition to "
		 "those of weir users" },
	{ .name = JAAS_FILE_OPTION, .type = CONF_STR, .at = AT(jaas_path), .def = "",
	  .doc = JAAS_FILE_DOC },
	{ .name = "sasl.mechanism.controller.protocol", .type = CONF_STR, .at = AT(to_controllers),
	  .def = "SCRAM-SHA-256",
	  .doc = "with SASL on the controller listener: the mechanism whose JAAS username and "
		 "password authenticate this broker there" },
	{ .name = "connections.max.reauth.ms", .type = CONF_I64, .at = AT(session_ms), .min = 0,
	  .max = INT64_MAX / 4, .def = "0", .is_scoped = true,
	  .doc = "a client must re-authenticate after this time, or is disconnected; 0 is never" },
	{ .name = "connection.failed.authentication.delay.ms", .type = CONF_I32,
	  .at = AT(refusal_ms), .min = 0, .max = 60000, .def = "100", .is_scoped = true,
	  .doc = "how long the response to a failed authentication is delayed" },
	{ .name = "sasl.server.max.receive.size", .type = CONF_I32, .at = AT(frame_bytes),
	  .min = 1024, .max = INT32_MAX, .def = "524288", .is_scoped = true,
	  .doc = "largest request before authentication; a bigger one closes its connection" },
	{ .name = "sasl.kerberos.service.name", .type = CONF_STR, .at = AT(kerberos_service),
	  .def = "", .is_scoped = true,
	  .doc = "the SERVICE in the other brokers' principals, SERVICE/HOST@REALM; empty takes "
		 "this broker's" },
	{ .name = "sasl.kerberos.principal.to.local.rules", .type = CONF_LIST,
	  .at = AT(kerberos_rules), .def = "DEFAULT", .is_scoped = true, .was_ignored = true,
	  .doc = "how a Kerberos principal becomes a user; the first rule that applies decides" },
	{ .name = "sasl.oauthbearer.jwks.endpoint.url", .type = CONF_STR, .at = AT(bearer.keys),
	  .def = "", .is_scoped = true,
	  .doc = "the keys that sign OAUTHBEARER tokens (a JWKS): https://, http:// or file:///" },
	{ .name = "sasl.oauthbearer.jwks.endpoint.refresh.ms", .type = CONF_I64,
	  .at = AT(bearer.refresh_ms), .min = 1000, .max = INT32_MAX, .def = "3600000",
	  .is_scoped = true,
	  .doc = "how often the JWKS is downloaded; sooner when no key matches a token" },
	{ .name = "sasl.oauthbearer.expected.audience", .type = CONF_LIST,
	  .at = AT(bearer.audiences), .def = "", .is_scoped = true,
	  .doc = "a token's audience (aud) must be one of these" },
	{ .name = "sasl.oauthbearer.expected.issuer", .type = CONF_STR, .at = AT(bearer.issuer),
	  .def = "", .is_scoped = true, .doc = "a token's issuer (iss) must be this one" },
	{ .name = "sasl.oauthbearer.allow.unverified.audience", .type = CONF_BOOL,
	  .at = AT(bearer.any_audience), .def = "false", .is_scoped = true,
	  .doc = "without an expected audience, accept tokens for any audience" },
	{ .name = "sasl.oauthbearer.allow.unverified.issuer", .type = CONF_BOOL,
	  .at = AT(bearer.any_issuer), .def = "false", .is_scoped = true,
	  .doc = "without an expected issuer, accept tokens of any issuer that the keys have "
		 "signed" },
	{ .name = "sasl.oauthbearer.sub.claim.name", .type = CONF_STR, .at = AT(bearer.user_claim),
	  .def = "sub", .is_scoped = true, .doc = "the claim that names the user" },
	{ .name = "sasl.oauthbearer.clock.skew.seconds", .type = CONF_I32, .at = AT(bearer.skew_s),
	  .min = 0, .max = 3600, .def = "30", .is_scoped = true,
	  .doc = "how far the identity provider's clock may differ from the broker's" },
};
/* clang-format on */

int sasl_conf_rows(struct conf_row *out, size_t at)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		out[i] = rows[i];
		out[i].at += at;
	}
	return ARRAY_LEN(rows);
}

static enum err read_mechanisms(struct str list, struct str listener, struct sasl_conf *out,
				char *why, size_t cap)
{
	bool has_any = false;
	struct str one;

	while (str_cut(&list, ',', &one)) {
		enum sasl_mechanism m;

		one = str_trim(one);
		if (one.n == 0)
			continue;
		if (str_same(one, sasl_name(SASL_GSSAPI))) {
			m = SASL_GSSAPI;
		} else if (!sasl_find(one, &m)) {
			snprintf(why, cap,
				 "sasl.enabled.mechanisms of listener %.*s: %.*s is not supported; "
				 "use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
				 (int)listener.n, listener.at, (int)one.n, one.at);
			return ERR_UNSUPPORTED;
		}
		out->has[m] = has_any = true;
	}
	if (has_any)
		return ERR_OK;
	snprintf(why, cap,
		 "sasl.enabled.mechanisms is empty: no client could authenticate on listener %.*s",
		 (int)listener.n, listener.at);
	return ERR_INVALID;
}

/* As Kafka since 4.4: whoever has a token of the same provider for something else stays out. */
static enum err check_bearer(const struct oauth_conf *c, struct str listener, char *why, size_t cap)
{
	const char *wrong = str_null(address_file(c->keys)) ? address_check_web(c->keys) : NULL;

	if (wrong) {
		snprintf(why, cap,
			 "OAUTHBEARER on listener %.*s: sasl.oauthbearer.jwks.endpoint.url %s; it "
			 "names the provider's keys, as https://HOST/PATH or "
			 "file:///etc/weir/jwks.json",
			 (int)listener.n, listener.at, wrong);
		return ERR_INVALID;
	}
	if (c->audiences.n == 0 && !c->any_audience)
		wrong = "sasl.oauthbearer.expected.audience is needed, or tokens for any audience "
			"would be accepted; sasl.oauthbearer.allow.unverified.audience=true allows "
			"that";
	else if (c->issuer.n == 0 && !c->any_issuer)
		wrong = "sasl.oauthbearer.expected.issuer is needed; "
			"sasl.oauthbearer.allow.unverified.issuer=true accepts any issuer";
	if (wrong)
		snprintf(why, cap, "OAUTHBEARER on listener %.*s: %s", (int)listener.n, listener.at,
			 wrong);
	return wrong ? ERR_INVALID : ERR_OK;
}

static enum err check_jaas(struct str text, struct str listener, char *why, size_t cap)
{
	const char *wrong = NULL;
	struct arena a;
	struct jaas j;

	arena_init(&a, JAAS_ARENA_BYTES);
	if (text.n > 0)
		wrong = jaas_read(&a, text, &j);
	arena_fini(&a);
	if (wrong)
		snprintf(why, cap, "sasl.jaas.config of listener %.*s %s", (int)listener.n,
			 listener.at, wrong);
	return wrong ? ERR_INVALID : ERR_OK;
}

static enum err take_jaas_file(struct sasl_options *o, struct str listener, enum sasl_mechanism m,
			       char *why, size_t cap)
{
	const struct jaas_file *f = &o->jaas_file;
	struct text t;

	text_init(&t, why, cap);
	if (!jaas_find_module(f->path, (struct str){ f->text, f->n }, listener, m, &o->jaas, &t))
		return ERR_INVALID;
	if (t.n > 0 && m == SASL_PLAIN)
		log_warn("conf", "the JAAS file gives this listener no PLAIN users",
			 F_STR("listener", listener), F_Z("why", why));
	why[0] = '\0';
	return ERR_OK;
}

static enum err refuse_peer(const struct sasl_options *o, struct str listener,
			    enum sasl_mechanism m, char *why, size_t cap)
{
	const struct jaas_file *f = &o->jaas_file;
	struct str module;
	struct text t;

	text_init(&t, why, cap);
	text_printf(&t,
		    "listener %.*s is the inter-broker listener and requires authentication: "
		    "sasl.jaas.config or the JAAS file needs a username and a password, the "
		    "same for every broker",
		    (int)listener.n, listener.at);
	if (o->jaas.n == 0 && f->path) {
		text_str(&t, STR("; "));
		ASSERT(jaas_find_module(f->path, (struct str){ f->text, f->n }, listener, m,
					&module, &t));
	}
	return ERR_INVALID;
}

enum err sasl_conf_peer(struct arena *a, const struct sasl_conf *c, struct str listener,
			struct sasl_peer *out, char *why, size_t cap)
{
	struct str name = c->by[0].to_brokers;
	struct jaas j = { 0 };

	if (str_eq(name, sasl_name(SASL_BEARER))) {
		snprintf(why, cap,
			 "brokers authenticate to each other with a password or Kerberos: set "
			 "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256");
		return ERR_UNSUPPORTED;
	}
	if (!sasl_find(name, &out->mechanism) || !c->has[out->mechanism]) {
		snprintf(why, cap,
			 "sasl.mechanism.inter.broker.protocol is %.*s, which listener %.*s does "
			 "not "
			 "have: name it in sasl.enabled.mechanisms, or no broker could reach "
			 "another",
			 (int)name.n, name.at, (int)listener.n, listener.at);
		return ERR_INVALID;
	}
	if (out->mechanism == SASL_GSSAPI)
		return ERR_OK;
	name = c->by[out->mechanism].jaas;
	if (name.n == 0 || jaas_read(a, name, &j) ||
	    (out->user = jaas_get(&j, STR("username"))).n == 0 ||
	    (out->password = jaas_get(&j, STR("password"))).n == 0)
		return refuse_peer(&c->by[out->mechanism], listener, out->mechanism, why, cap);
	if (out->mechanism == SASL_PLAIN)
		jaas_check_own_entry(&j, listener);
	return ERR_OK;
}

/* Of one mechanism: the scope is NAME.MECHANISM. */
static void read_scope(const struct conf_store *store, struct str listener, struct str mechanism,
		       void *options)
{
	char scope[256];
	struct text t;

	text_init(&t, scope, sizeof(scope));
	text_printf(&t, "%.*s.%.*s", (int)listener.n, listener.at, (int)mechanism.n, mechanism.at);
	conf_scoped(store, (struct str){ scope, t.n }, options);
}

enum err sasl_conf_of(const struct conf_store *store, const void *options, size_t size, size_t at,
		      struct str listener, struct sasl_conf *out, char *why, size_t cap)
{
	uint8_t *own = mem_alloc(2 * size), *of_one = own + size;
	const struct sasl_options *o = (const void *)(own + at);
	enum err e;

	memcpy(own, options, size);
	conf_scoped(store, listener, own);
	e = read_mechanisms(o->mechanisms, listener, out, why, cap);
	for (int m = 0; !e && m < SASL_MECHANISMS; m++) {
		memcpy(of_one, own, size);
		read_scope(store, listener, sasl_name((enum sasl_mechanism)m), of_one);
		memcpy(&out->by[m], of_one + at, sizeof(out->by[m]));
		if (m == SASL_GSSAPI) /* boot_authn.c decides whether a mistake is fatal */
			continue;
		if (out->has[m] && out->by[m].jaas.n == 0)
			e = take_jaas_file(&out->by[m], listener, (enum sasl_mechanism)m, why, cap);
		else if (out->has[m])
			e = check_jaas(out->by[m].jaas, listener, why, cap);
		if (!e && m == SASL_BEARER && out->has[m])
			e = check_bearer(&out->by[m].bearer, listener, why, cap);
	}
	mem_free(own);
	return e;
}
