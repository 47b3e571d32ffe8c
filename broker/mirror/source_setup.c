/* source_setup.c - see source_setup.h. */
#include "broker/mirror/source_setup.h"

#include "common/base/version.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "kafka/api_versions.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

#define RESPONSE_BYTES_MAX (1 << 20) /* decoded */
#define SESSION_MS_MAX (INT64_C(365) * 86400000)
#define QUOTE_BYTES_MAX 160

enum { API_VERSIONS_PREFERRED = 3 };

int16_t source_setup_choose_version(const struct source_setup *l, int16_t key,
				    struct version_range wanted, struct text *why)
{
	const struct kafka_api *api = api_find(key);
	struct version_range theirs = l->versions[api - kafka_apis];
	int32_t min = i32_max(wanted.min, api->min), max = i32_min(wanted.max, api->max);
	int32_t chosen = i32_min(max, theirs.max);

	if (chosen >= i32_max(min, theirs.min))
		return (int16_t)chosen;
	text_printf(why,
		    "does not support %s in versions %d to %d: the source must be Weir, or "
		    "Apache Kafka 2.8 or later",
		    api->name, min, max);
	return -1;
}

static void *prepare_request(struct source_setup *l, int16_t key, int16_t version)
{
	void *request = schema_new(api_find(key)->request, &l->mem, 1);

	l->key = key;
	l->version = version;
	l->request = request;
	return request;
}

static void ask_versions(struct source_setup *l, int16_t version)
{
	struct api_versions_request *in = prepare_request(l, API_API_VERSIONS, version);

	in->client_software_name = STR("weir-mirror");
	in->client_software_version = STR(WEIR_VERSION);
}

static void ask_mechanism(struct source_setup *l)
{
	struct sasl_handshake_request *in = prepare_request(l, API_SASL_HANDSHAKE, 1);

	in->mechanism = sasl_name(l->options->mechanism);
	l->sasl = (struct sasl_client){ .mechanism = l->options->mechanism,
					.user = l->options->user,
					.password = l->options->password,
					.scram.is_delegated = l->options->is_delegated,
					.scram.arena = &l->mem };
}

static enum err ask_cluster_id(struct source_setup *l, struct text *why)
{
	int16_t version =
		source_setup_choose_version(l, API_METADATA, (struct version_range){ 4, 12 }, why);
	struct metadata_request *in;

	if (version < 0)
		return ERR_UNSUPPORTED;
	in = prepare_request(l, API_METADATA, version);
	in->n_topics = 0;
	in->allow_auto_topic_creation = false;
	return ERR_OK;
}

void source_setup_begin(struct source_setup *l, const struct source_options *options,
			struct prng *prng)
{
	*l = (struct source_setup){ .options = options, .prng = prng };
	arena_init(&l->mem, SIZE_MAX);
	for (int i = 0; i < KAFKA_APIS; i++)
		l->versions[i].max = -1;
	ask_versions(l, API_VERSIONS_PREFERRED);
}

void source_setup_renew(struct source_setup *l)
{
	source_setup_fini(l);
	l->is_renewal = true;
	ask_mechanism(l);
}

void source_setup_fini(struct source_setup *l)
{
	arena_fini(&l->mem);
	arena_init(&l->mem, SIZE_MAX);
	l->request = l->metadata = NULL;
}

/* ---- responses ------------------------------------------------------------------------------- */

static void quote_source(struct text *why, struct str words)
{
	text_shown(why, (struct str){ words.at, size_min(words.n, QUOTE_BYTES_MAX) });
}

static enum err take_versions(struct source_setup *l, const struct api_versions_response *out,
			      struct text *why)
{
	if (out->error_code) {
		text_printf(why, "answered ApiVersions with %s", kerr_name(out->error_code));
		return ERR_UNSUPPORTED;
	}
	for (int32_t i = 0; i < out->n_api_keys; i++) {
		const struct kafka_api *api = api_find(out->api_keys[i].api_key);

		if (api)
			l->versions[api - kafka_apis] =
				(struct version_range){ out->api_keys[i].min_version,
							out->api_keys[i].max_version };
	}
	if (!l->options->has_sasl)
		return ask_cluster_id(l, why);
	ask_mechanism(l);
	return ERR_OK;
}

static enum err refuse_user(const struct source_setup *l, struct str cause, struct text *why)
{
	text_printf(why, "did not accept the mirror's %s credentials (",
		    sasl_name(l->options->mechanism).at);
	quote_source(why, cause);
	text_printf(why, "): check the username and password in --source-config");
	return ERR_DENIED;
}

static enum err send_token(struct source_setup *l, struct str heard, struct text *why)
{
	int16_t version = source_setup_choose_version(l, API_SASL_AUTHENTICATE,
						      (struct version_range){ 0, 2 }, why);
	struct sasl_authenticate_request *in;
	const char *wrong;
	struct str token;

	if (version < 0)
		return ERR_UNSUPPORTED;
	if ((wrong = sasl_step(&l->sasl, sasl_nonce(&l->mem, l->prng), heard, &token)))
		return refuse_user(l, str_of(wrong), why);
	if (str_null(token)) {
		l->request = NULL;
		return l->is_renewal ? ERR_OK : ask_cluster_id(l, why);
	}
	in = prepare_request(l, API_SASL_AUTHENTICATE, version);
	in->auth_bytes = token;
	return ERR_OK;
}

static enum err take_mechanisms(struct source_setup *l, const struct sasl_handshake_response *out,
				struct text *why)
{
	if (!out->error_code)
		return send_token(l, (struct str){ 0 }, why);
	if (out->error_code != KERR_UNSUPPORTED_SASL_MECHANISM) {
		text_printf(why,
			    "does not use SASL on this port (%s): check security.protocol in "
			    "--source-config",
			    kerr_name(out->error_code));
		return ERR_DENIED;
	}
	text_printf(why, "has not enabled %s: set sasl.mechanism in --source-config to one of",
		    sasl_name(l->options->mechanism).at);
	for (int32_t i = 0; i < i32_min(out->n_mechanisms, 8); i++) {
		text_str(why, str_of(i ? ", " : " "));
		quote_source(why, out->mechanisms[i]);
	}
	return ERR_DENIED;
}

/* The source's own words are left out if they repeat the password. */
static enum err take_token(struct source_setup *l, const struct sasl_authenticate_response *out,
			   struct text *why)
{
	struct str words = out->error_message, password = l->options->password;

	if (!out->error_code) {
		l->session_ms = i64_min(i64_max(out->session_lifetime_ms, 0), SESSION_MS_MAX);
		return send_token(l, out->auth_bytes, why);
	}
	if (words.n == 0 || memmem(words.at, words.n, password.at, password.n))
		words = str_of(kerr_name(out->error_code));
	return refuse_user(l, words, why);
}

/* Only the decoder is limited: the requests and SCRAM must always find memory. */
static enum err decode_response(struct source_setup *l, struct reader *r, void *out)
{
	enum err e;

	l->mem.max_bytes = l->mem.used_bytes + RESPONSE_BYTES_MAX;
	e = schema_decode(api_find(l->key)->response, l->version, r, &l->mem, out);
	l->mem.max_bytes = SIZE_MAX;
	return e;
}

enum err source_setup_step(struct source_setup *l, struct reader *r, struct text *why)
{
	void *out = schema_new(api_find(l->key)->response, &l->mem, 1);
	struct reader ahead = *r;

	/* A broker that lacks our version of ApiVersions says so in version 0. */
	if (l->key == API_API_VERSIONS && l->version > 0 &&
	    reader_i16(&ahead) == KERR_UNSUPPORTED_VERSION) {
		ask_versions(l, 0);
		return ERR_OK;
	}
	if (decode_response(l, r, out)) {
		text_printf(why, "sent a malformed %s response", api_find(l->key)->name);
		return ERR_CORRUPT;
	}
	switch (l->key) {
	case API_API_VERSIONS: return take_versions(l, out, why);
	case API_SASL_HANDSHAKE: return take_mechanisms(l, out, why);
	case API_SASL_AUTHENTICATE: return take_token(l, out, why);
	default:
		l->metadata = out;
		l->request = NULL;
		return ERR_OK;
	}
}

void source_setup_explain_close(const struct source_setup *l, struct text *why)
{
	const char *hint = "it may be restarting";

	if (l->key == API_API_VERSIONS && !l->options->has_tls)
		hint = "if this port uses TLS, set security.protocol in --source-config to SSL or "
		       "SASL_SSL";
	else if (l->key == API_API_VERSIONS)
		hint = "if it requires a client certificate, set ssl.keystore.location in "
		       "--source-config";
	else if (l->key == API_METADATA && !l->options->has_sasl)
		hint = "if this port uses SASL, set security.protocol, sasl.mechanism and "
		       "sasl.jaas.config in --source-config";
	else if (l->key == API_SASL_AUTHENTICATE)
		hint = "check the username and password in --source-config";
	text_printf(why, "closed the connection instead of answering %s: %s",
		    api_find(l->key)->name, hint);
}
