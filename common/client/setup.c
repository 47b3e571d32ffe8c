/* setup.c - see setup.h. */
#include "common/client/setup.h"

#include "common/base/version.h"
#include "common/env/sasl_provider.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "kafka/api_versions.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

#define RESPONSE_BYTES_MAX (1 << 20) /* decoded */
#define SESSION_MS_MAX (INT64_C(365) * 86400000)
#define RENEWAL_PERMILLE 850   /* of the session's lifetime, as in Kafka's clients */
#define RENEWAL_MIN_US 1100000 /* brokers refuse to authenticate twice in a second */
#define MARGIN_MIN_US 1500000  /* for a request to reach a busy broker */
#define USE_MIN_US 20000       /* so that even slow renewals leave time for a request */
#define QUOTE_BYTES_MAX 160
#define API_VERSIONS_PREFERRED 3

int16_t setup_choose_version(const struct setup_session *session, int key,
			     struct version_range wanted)
{
	const struct kafka_api *api = api_find(key);
	struct version_range theirs =
		session->has_versions ? session->versions[api - kafka_apis] : wanted;
	int32_t min = i32_max(i32_max(wanted.min, api->min), theirs.min);
	int32_t max = i32_min(i32_min(wanted.max, api->max), theirs.max);

	return (int16_t)(max >= min ? max : -1);
}

void setup_explain_no_version(int key, struct text *why)
{
	text_printf(why,
		    "does not support %s in a suitable version: it must be a broker of Weir, or of "
		    "Apache Kafka 2.8 or later",
		    api_find(key)->name);
}

bool setup_is_expiring(const struct setup_session *session, int64_t now_us)
{
	return session->renew_at_us && now_us >= session->renew_at_us;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void *prepare_request(struct setup *s, int16_t key, int16_t version)
{
	void *request = schema_new(api_find(key)->request, &s->mem, 1);

	s->key = key;
	s->version = version;
	s->request = request;
	return request;
}

static void request_versions(struct setup *s, int16_t version)
{
	struct api_versions_request *in = prepare_request(s, API_API_VERSIONS, version);

	in->client_software_name = str_of(s->conf.software);
	in->client_software_version = STR(WEIR_VERSION);
}

static void request_mechanism(struct setup *s)
{
	const struct setup_login *login = &s->conf.login;
	struct sasl_handshake_request *in = prepare_request(s, API_SASL_HANDSHAKE, 1);

	in->mechanism = sasl_name(login->mechanism);
	s->sasl = (struct sasl_client){ .mechanism = login->mechanism,
					.user = login->user,
					.password = login->password,
					.scram.is_delegated = login->is_delegated,
					.scram.arena = &s->mem };
}

static void request_metadata(struct setup *s)
{
	int16_t version =
		setup_choose_version(s->session, API_METADATA, (struct version_range){ 4, 12 });
	struct metadata_request *in = prepare_request(s, API_METADATA, version);

	in->n_topics = 0;
	in->allow_auto_topic_creation = false;
}

static bool has_login(const struct setup *s)
{
	return s->conf.provider || s->conf.login.user.n > 0;
}

static bool take_step(struct setup *s, unsigned step)
{
	bool is_wanted = s->steps & step;

	s->steps &= ~step;
	return is_wanted;
}

static void begin_next_step(struct setup *s)
{
	if (take_step(s, SETUP_VERSIONS))
		request_versions(s, API_VERSIONS_PREFERRED);
	else if (take_step(s, SETUP_SASL) && has_login(s))
		request_mechanism(s);
	else if (take_step(s, SETUP_METADATA))
		request_metadata(s);
	else
		s->request = NULL;
}

void setup_begin(struct setup *s, struct setup_conf conf, struct setup_session *session,
		 struct prng *prng, unsigned steps)
{
	*s = (struct setup){ .conf = conf, .session = session, .prng = prng, .steps = steps };
	arena_init(&s->mem, SIZE_MAX);
	if (conf.provider && (steps & SETUP_SASL))
		s->exchange = conf.provider->ops->begin(conf.provider, conf.host);
	begin_next_step(s);
}

void setup_fetch_credentials(struct setup *s, struct env *env, void (*ready)(void *arg), void *arg)
{
	if (s->exchange)
		s->exchange->ops->submit(s->exchange, (struct str){ 0 }, env, ready, arg);
	else
		ready(arg);
}

const char *setup_get_awaited(const struct setup *s)
{
	if (!s->exchange || !s->exchange->is_busy)
		return NULL;
	return s->conf.login.mechanism == SASL_GSSAPI ? "the KDC" : "the token endpoint";
}

void setup_fini(struct setup *s)
{
	if (s->exchange)
		s->exchange->ops->end(s->exchange);
	arena_fini(&s->mem);
	*s = (struct setup){ 0 };
}

struct buf *setup_encode_request(const struct setup *s, struct bufpool *bufs)
{
	struct request_header header = { .api_key = s->key,
					 .api_version = s->version,
					 .correlation_id = SETUP_CORRELATION_ID,
					 .client_id = str_of(s->conf.software) };
	struct buf *frame = request_frame(bufs, &header, api_find(s->key)->request, s->request);

	ASSERT(frame);
	return frame;
}

/* ---- responses ------------------------------------------------------------------------------- */

static void quote_broker(struct text *why, struct str words)
{
	text_shown(why, (struct str){ words.at, size_min(words.n, QUOTE_BYTES_MAX) });
}

static enum err take_versions(struct setup *s, const struct api_versions_response *out,
			      struct text *why)
{
	if (out->error_code) {
		text_printf(why, "answered ApiVersions with %s", kerr_name(out->error_code));
		return ERR_UNSUPPORTED;
	}
	s->session->has_versions = true;
	for (int i = 0; i < KAFKA_APIS; i++)
		s->session->versions[i].max = -1;
	for (int32_t i = 0; i < out->n_api_keys; i++) {
		const struct kafka_api *api = api_find(out->api_keys[i].api_key);

		if (api)
			s->session->versions[api - kafka_apis] =
				(struct version_range){ out->api_keys[i].min_version,
							out->api_keys[i].max_version };
	}
	begin_next_step(s);
	return ERR_OK;
}

static enum err refuse_login(const struct setup *s, struct str cause, struct text *why)
{
	text_printf(why, "did not authenticate %s with %s (", s->conf.subject,
		    sasl_name(s->conf.login.mechanism).at);
	quote_broker(why, cause);
	if (s->exchange) {
		s->exchange->is_refused = true;
		text_printf(why, "): its log has the cause");
	} else {
		text_printf(why, "): check the username and password in %s", s->conf.origin);
	}
	return ERR_DENIED;
}

static enum err ask_provider(struct setup *s, struct str challenge, struct str *token,
			     struct text *why)
{
	struct sasl_exchange *x = s->exchange;

	if (s->sasl.step++ == x->n_steps) /* else setup_fetch_credentials has taken this step */
		x->ops->step(x, challenge);
	*token = x->out;
	if (x->why.n == 0)
		return ERR_OK;
	text_printf(why, "did not authenticate %s with %s: %s", s->conf.subject,
		    sasl_name(s->conf.login.mechanism).at, x->why.at);
	return ERR_DENIED;
}

static enum err answer_challenge(struct setup *s, struct str challenge, struct text *why)
{
	int16_t version = setup_choose_version(s->session, API_SASL_AUTHENTICATE,
					       (struct version_range){ 0, 2 });
	struct sasl_authenticate_request *in = prepare_request(s, API_SASL_AUTHENTICATE, version);
	const char *wrong = NULL;

	if (!s->exchange)
		wrong = sasl_step(&s->sasl, sasl_nonce(&s->mem, s->prng), challenge,
				  &in->auth_bytes);
	else if (ask_provider(s, challenge, &in->auth_bytes, why))
		return ERR_DENIED;
	if (wrong)
		return refuse_login(s, str_of(wrong), why);
	if (str_null(in->auth_bytes))
		begin_next_step(s);
	return ERR_OK;
}

static enum err take_mechanisms(struct setup *s, const struct sasl_handshake_response *out,
				struct text *why)
{
	const char *option = s->conf.mechanism_option;

	if (!out->error_code)
		return answer_challenge(s, (struct str){ 0 }, why);
	if (out->error_code != KERR_UNSUPPORTED_SASL_MECHANISM) {
		text_printf(why,
			    "does not use SASL on this port (%s): check security.protocol in %s",
			    kerr_name(out->error_code), s->conf.origin);
		return ERR_DENIED;
	}
	text_printf(why, "has not enabled %s: set %s in %s to one of",
		    sasl_name(s->conf.login.mechanism).at, option ? option : "sasl.mechanism",
		    s->conf.origin);
	for (int32_t i = 0; i < i32_min(out->n_mechanisms, 8); i++) {
		text_str(why, str_of(i ? ", " : " "));
		quote_broker(why, out->mechanisms[i]);
	}
	return ERR_DENIED;
}

/* A busy client reads the final response late, so the lifetime counts from the one before. */
static int64_t choose_renewal_time(const struct setup *s, int64_t lifetime_ms, int64_t now_us)
{
	int64_t delay_us = i64_min(lifetime_ms * RENEWAL_PERMILLE,
				   i64_max(lifetime_ms * 1000 - MARGIN_MIN_US, RENEWAL_MIN_US));

	return i64_max(s->last_response_us + delay_us, now_us + USE_MIN_US);
}

/* The broker's own words are left out if they repeat the password. */
static enum err take_token(struct setup *s, const struct sasl_authenticate_response *out,
			   int64_t now_us, struct text *why)
{
	int64_t lifetime_ms = i64_min(out->session_lifetime_ms, SESSION_MS_MAX);
	struct str words = out->error_message;

	if (!out->error_code) {
		s->session->renew_at_us =
			lifetime_ms > 0 ? choose_renewal_time(s, lifetime_ms, now_us) : 0;
		s->session->renewable_at_us = now_us + RENEWAL_MIN_US;
		return answer_challenge(s, out->auth_bytes, why);
	}
	if (words.n == 0 || (!s->exchange && str_contains(words, s->conf.login.password)))
		words = str_of(kerr_name(out->error_code));
	return refuse_login(s, words, why);
}

static enum err reject_malformed(const struct setup *s, struct text *why)
{
	text_printf(why, "sent a malformed %s response", api_find(s->key)->name);
	return ERR_CORRUPT;
}

enum err setup_take_response(struct setup *s, struct reader *r, int64_t now_us, struct text *why)
{
	const struct schema *schema = api_find(s->key)->response;
	void *out = schema_new(schema, &s->mem, 1);
	struct reader ahead = *r;
	enum err e;

	if (setup_get_awaited(s)) /* no request was sent */
		return reject_malformed(s, why);
	/* A broker that lacks our version of ApiVersions says so in version 0. */
	if (s->key == API_API_VERSIONS && s->version > 0 &&
	    reader_i16(&ahead) == KERR_UNSUPPORTED_VERSION) {
		request_versions(s, 0);
		return ERR_OK;
	}
	/* Only the decoder is limited: the requests and SCRAM must always find memory. */
	s->mem.max_bytes = s->mem.used_bytes + RESPONSE_BYTES_MAX;
	e = schema_decode(schema, s->version, r, &s->mem, out);
	s->mem.max_bytes = SIZE_MAX;
	if (e)
		return reject_malformed(s, why);
	switch (s->key) {
	case API_API_VERSIONS: e = take_versions(s, out, why); break;
	case API_SASL_HANDSHAKE: e = take_mechanisms(s, out, why); break;
	case API_SASL_AUTHENTICATE: e = take_token(s, out, now_us, why); break;
	default: s->metadata = out; begin_next_step(s);
	}
	s->last_response_us = now_us;
	if (e || s->version >= 0)
		return e;
	setup_explain_no_version(s->key, why);
	return ERR_UNSUPPORTED;
}

enum err setup_take_frame(struct setup *s, struct str frame, int64_t now_us, struct text *why)
{
	struct reader r;
	int32_t id;

	reader_init(&r, frame.at, frame.n);
	if (response_header_decode(&r, s->key, s->version, &id) || id != SETUP_CORRELATION_ID)
		return reject_malformed(s, why);
	return setup_take_response(s, &r, now_us, why);
}

void setup_explain_close(const struct setup *s, bool has_tls, struct text *why)
{
	const char *hint = NULL;

	if (setup_get_awaited(s)) {
		text_printf(why, "closed the connection before %s responded", setup_get_awaited(s));
		return;
	}
	if (s->key == API_API_VERSIONS && !has_tls)
		hint = "if this port uses TLS, set security.protocol to SSL or SASL_SSL";
	else if (s->key == API_API_VERSIONS)
		hint = "if it requires a client certificate, set ssl.keystore.location";
	else if (s->key == API_METADATA && !has_login(s))
		hint = "if this port uses SASL, set security.protocol, sasl.mechanism and "
		       "sasl.jaas.config";
	else if (s->key == API_SASL_AUTHENTICATE && !s->exchange)
		hint = "check the username and password";
	text_printf(why, "closed the connection instead of answering %s: ", api_find(s->key)->name);
	if (hint)
		text_printf(why, "%s in %s", hint, s->conf.origin);
	else
		text_printf(why, "it may be restarting");
}
