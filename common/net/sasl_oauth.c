/* sasl_oauth.c - the client side of OAUTHBEARER, with tokens from the client credentials grant.
 *
 * The secret goes to the configured host only: redirects are not followed, and a proxy is used only
 * with https.  No response is quoted, because whoever creates a mirror chooses the URL. */
#include "common/net/sasl_backend.h"

#include "common/base/json_read.h"
#include "common/env/address.h"
#include "common/net/clock.h"
#include "common/net/curl_setup.h"
#include "common/net/tls_fd.h"

#define TIMEOUT_MS 8000L
#define RESPONSE_BYTES_MAX (128 << 10)
#define LIFETIME_MAX_S 86400

struct oauth {
	const char *url, *client_id, *secret, *scope, *extensions;
	struct tls_context *trust;
	/* Under the lock. */
	struct arena token_mem;
	struct str token;
	int64_t refresh_at_ms;
};

static const char *format_request(const struct oauth *o, CURL *curl, struct arena *mem)
{
	char *scope = o->scope[0] ? curl_easy_escape(curl, o->scope, 0) : NULL;
	struct str form = arena_printf(mem, "grant_type=client_credentials%s%s",
				       scope ? "&scope=" : "", scope ? scope : "");

	curl_free(scope);
	return form.at;
}

static bool set_options(const struct oauth *o, CURL *curl, struct arena *mem)
{
	const char *proxy = strncasecmp(o->url, "https:", 6) == 0 ? NULL : "";

	return !curl_easy_setopt(curl, CURLOPT_URL, o->url) &&
	       !curl_easy_setopt(curl, CURLOPT_PROXY, proxy) &&
	       !curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, TIMEOUT_MS) &&
	       !curl_easy_setopt(curl, CURLOPT_USERNAME, o->client_id) &&
	       !curl_easy_setopt(curl, CURLOPT_PASSWORD, o->secret) &&
	       !curl_easy_setopt(curl, CURLOPT_POSTFIELDS, format_request(o, curl, mem));
}

/* Returns the body of the response; null: see `why`. */
static struct str post_request(const struct oauth *o, struct arena *mem, struct text *why)
{
	struct curl_transfer t = { .trust = o->trust, .bytes_max = RESPONSE_BYTES_MAX };
	CURL *curl = curl_easy_init();
	struct str body = { 0 };
	CURLcode code;
	long status;

	if (!curl || !curl_setup_apply(curl, &t) || !set_options(o, curl, mem)) {
		text_printf(why, CURL_SETUP_FAILURE);
	} else if ((code = curl_easy_perform(curl))) {
		text_printf(why, "the token endpoint cannot be used: ");
		curl_setup_explain_failure(curl, &t, code, why);
	} else if ((status = curl_setup_get_number(curl, CURLINFO_RESPONSE_CODE)) != 200) {
		text_printf(
			why,
			"the token endpoint responds with status %ld: check its URL, the client's "
			"credentials and the scope",
			status);
	} else {
		body = t.body_bytes ? arena_str(mem, (struct str){ t.body, t.body_bytes })
				    : STR("");
	}
	curl_easy_cleanup(curl);
	mem_free(t.body);
	return body;
}

/* A token is reused for half its life, so a session that ends with it is renewed with a new one. */
static void cache_token(struct net_provider *p, struct str token, const struct json_value *lifetime)
{
	struct oauth *o = p->state;

	if (!lifetime || lifetime->kind != JSON_INT || lifetime->number <= 0)
		return;
	pthread_mutex_lock(&p->lock);
	arena_reset(&o->token_mem);
	o->token = arena_str(&o->token_mem, token);
	o->refresh_at_ms =
		clock_read_ms(CLOCK_BOOTTIME) + i64_min(lifetime->number, LIFETIME_MAX_S) * 500;
	pthread_mutex_unlock(&p->lock);
}

static const char *find_cached_token(struct net_provider *p, struct arena *mem)
{
	struct oauth *o = p->state;
	const char *token = NULL;

	pthread_mutex_lock(&p->lock);
	if (atomic_exchange(&p->is_stale, false))
		o->refresh_at_ms = 0;
	if (clock_read_ms(CLOCK_BOOTTIME) < o->refresh_at_ms)
		token = arena_c_string(mem, o->token);
	pthread_mutex_unlock(&p->lock);
	return token;
}

static const char *fetch_token(struct net_exchange *x)
{
	struct str body = post_request(x->provider->state, &x->mem, &x->base.why);
	const struct json_value *token;
	struct json_value *root;
	size_t at;

	if (str_null(body))
		return NULL;
	if (json_read(&x->mem, body, &root, &at) || !(token = json_member(root, "access_token")) ||
	    token->kind != JSON_TEXT || token->text.n == 0) {
		text_printf(&x->base.why,
			    "the token endpoint returns no access_token: check its URL");
		return NULL;
	}
	cache_token(x->provider, token->text, json_member(root, "expires_in"));
	return arena_c_string(&x->mem, token->text);
}

/* A server that refuses the token sends a challenge. */
static void step_oauth(struct net_exchange *x, struct str challenge)
{
	const struct oauth *o = x->provider->state;
	const char *token;

	if (x->base.n_steps > 0) {
		x->base.is_refused = challenge.n > 0;
		if (x->base.is_refused)
			text_printf(&x->base.why,
				    "it refuses the token, and its log has the cause");
	} else if ((token = find_cached_token(x->provider, &x->mem)) || (token = fetch_token(x))) {
		x->base.out =
			arena_printf(&x->mem, "n,,\1auth=Bearer %s\1%s\1", token, o->extensions);
	}
}

static const char *copy_text(struct arena *mem, struct str s)
{
	return s.n > 0 ? arena_c_string(mem, s) : "";
}

static bool open_oauth(struct net_provider *p, const struct sasl_provider_conf *conf,
		       struct text *why)
{
	const struct oauth_login *login = &conf->oauth;
	const char *wrong = address_check_web(login->url);
	struct tls_conf tls = { .trusted = login->trusted,
				.identification = STR("https"),
				.principal_rules = STR("DEFAULT"),
				.is_client_only = true,
				.is_quiet = true };
	char cause[TLS_WHY_MAX];
	struct oauth *o;

	if (wrong) {
		text_printf(why, "sasl.oauthbearer.token.endpoint.url %s", wrong);
		return false;
	}
	if (curl_global_init(CURL_GLOBAL_DEFAULT)) {
		text_printf(why, CURL_SETUP_FAILURE);
		return false;
	}
	o = p->state = arena_must(&p->mem, sizeof(*o));
	arena_init(&o->token_mem, SIZE_MAX);
	o->url = copy_text(&p->mem, login->url);
	o->client_id = copy_text(&p->mem, login->client_id);
	o->secret = copy_text(&p->mem, login->secret);
	o->scope = copy_text(&p->mem, login->scope);
	o->extensions = copy_text(&p->mem, login->extensions);
	if (tls.trusted.n > 0 &&
	    net_tls.open(NULL, "the token endpoint", &tls, &o->trust, cause, sizeof(cause))) {
		text_str(why, str_of(cause));
		return false;
	}
	return true;
}

static void close_oauth(struct net_provider *p)
{
	struct oauth *o = p->state;

	if (!o)
		return;
	net_tls.close(o->trust);
	arena_fini(&o->token_mem);
	curl_global_cleanup();
}

const struct sasl_backend sasl_oauth_backend = {
	.open = open_oauth,
	.step = step_oauth,
	.close = close_oauth,
};
