/* http_client.c - see http_client.h.
 *
 * Credentials go to the configured hosts only: redirects are not followed, and a proxy of the
 * environment is not used where it could read them. */
#include "common/net/http_client.h"

#include "common/net/clock.h"
#include "common/net/curl_setup.h"
#include "common/net/tls.h"

#define URLS_MAX 16

struct base_url {
	const char *text;  /* without a final slash; it may have a password */
	const char *shown; /* without credentials */
	bool avoids_proxy;
};

struct curl_client {
	struct http_client base;
	struct arena mem;
	struct base_url urls[URLS_MAX];
	int n_urls, current;
	int64_t timeout_ms;
	bool (*is_cancelled)(void *arg);
	void *arg;
	CURL *curl; /* keeps its connections between requests */
	struct curl_transfer transfer;
};

static int64_t read_clock_ms(struct http_client *client)
{
	(void)client;
	return clock_read_ms(CLOCK_MONOTONIC);
}

static int abort_if_cancelled(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	const struct curl_client *client = arg;

	(void)a, (void)b, (void)c, (void)d;
	return client->is_cancelled(client->arg);
}

static CURLcode send_request(struct curl_client *c, const struct base_url *url, const char *path,
			     long timeout_ms)
{
	struct arena_mark mark = arena_mark(&c->mem);
	const char *target = arena_printf(&c->mem, "%s%s", url->text, path).at;
	const char *proxy = url->avoids_proxy ? "" : NULL;
	CURLcode code;

	c->transfer.body_bytes = c->transfer.received_bytes = 0;
	if (!(code = curl_easy_setopt(c->curl, CURLOPT_URL, target)) &&
	    !(code = curl_easy_setopt(c->curl, CURLOPT_PROXY, proxy)) &&
	    !(code = curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, timeout_ms)))
		code = curl_easy_perform(c->curl);
	arena_release(&c->mem, mark);
	return code == CURLE_ABORTED_BY_CALLBACK ? CURLE_OPERATION_TIMEDOUT : code;
}

/* The URLs share the timeout, and the one that responded is the first to be tried next time. */
static enum err get_path(struct http_client *client, const char *path, int *status,
			 struct str *body, struct text *why)
{
	struct curl_client *c = CONTAINER_OF(client, struct curl_client, base);
	int64_t deadline_ms = read_clock_ms(client) + c->timeout_ms;
	const struct curl_transfer *t = &c->transfer;
	const struct base_url *url = c->urls;
	CURLcode code = CURLE_OK;

	for (int left = c->n_urls; left > 0; left--) {
		url = &c->urls[c->current];
		code = send_request(c, url, path,
				    i64_max((deadline_ms - read_clock_ms(client)) / left, 1));
		*status = (int)curl_setup_get_number(c->curl, CURLINFO_RESPONSE_CODE);
		if (!code && *status < 500)
			break;
		c->current = (c->current + 1) % c->n_urls;
	}
	*body = (struct str){ t->body ? t->body : "", t->body_bytes };
	if (!code)
		return ERR_OK;
	text_printf(why, "%s: ", url->shown);
	curl_setup_explain_failure(c->curl, t, code, why);
	if (t->received_bytes > t->bytes_max)
		return ERR_LIMIT;
	return code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT : ERR_UNREACHABLE;
}

static void destroy_client(struct http_client *client)
{
	struct curl_client *c = CONTAINER_OF(client, struct curl_client, base);

	curl_easy_cleanup(c->curl);
	tls_context_put(c->transfer.trust);
	mem_free(c->transfer.body);
	arena_fini(&c->mem);
	mem_free(c);
	curl_global_cleanup();
}

/* An @ that is left after the credentials follows a password with an unescaped slash. */
static bool add_url(struct curl_client *c, struct str text, bool has_credentials)
{
	struct base_url *url = &c->urls[c->n_urls++];
	CURLU *parts = curl_url();
	char *shown = NULL;
	bool is_plaintext, is_valid;

	while (str_has_suffix(text, STR("/")))
		text.n--;
	url->text = arena_c_string(&c->mem, text);
	is_plaintext = strncasecmp(url->text, "http://", 7) == 0;
	is_valid = (is_plaintext || strncasecmp(url->text, "https://", 8) == 0) &&
		   !curl_url_set(parts, CURLUPART_URL, url->text, 0) &&
		   !curl_url_set(parts, CURLUPART_USER, NULL, 0) &&
		   !curl_url_set(parts, CURLUPART_PASSWORD, NULL, 0) &&
		   !curl_url_get(parts, CURLUPART_URL, &shown, 0) && !strpbrk(shown, "@?#");
	url->shown = arena_c_string(&c->mem, str_of(shown));
	url->avoids_proxy = is_plaintext && (has_credentials || strchr(url->text, '@'));
	curl_free(shown);
	curl_url_cleanup(parts);
	return is_valid;
}

static bool set_options(struct curl_client *c, const struct http_client_conf *conf)
{
	long verify_host = !conf->trust || tls_context_look(conf->trust)->checks_host ? 2 : 0;
	unsigned long method = conf->bearer_token ? CURLAUTH_BEARER : CURLAUTH_BASIC;

	return curl_setup_apply(c->curl, &c->transfer) &&
	       !curl_easy_setopt(c->curl, CURLOPT_SSL_VERIFYHOST, verify_host) &&
	       !curl_easy_setopt(c->curl, CURLOPT_NOPROGRESS, (long)!c->is_cancelled) &&
	       !curl_easy_setopt(c->curl, CURLOPT_XFERINFOFUNCTION, abort_if_cancelled) &&
	       !curl_easy_setopt(c->curl, CURLOPT_XFERINFODATA, c) &&
	       !curl_easy_setopt(c->curl, CURLOPT_PATH_AS_IS, 1L) &&
	       !curl_easy_setopt(c->curl, CURLOPT_HTTPAUTH, method) &&
	       !curl_easy_setopt(c->curl, CURLOPT_USERPWD, conf->user_info) &&
	       !curl_easy_setopt(c->curl, CURLOPT_XOAUTH2_BEARER, conf->bearer_token);
}

/* Returns NULL or the problem, which quotes nothing because any value may hold a password. */
static const char *apply_conf(struct curl_client *c, const struct http_client_conf *conf)
{
	struct str rest = str_of(conf->urls ? conf->urls : ""), url;

	while (str_cut(&rest, ',', &url)) {
		if (c->n_urls == URLS_MAX)
			return "there are more than 16 URLs";
		if (!add_url(c, str_trim(url), conf->user_info || conf->bearer_token))
			return "a URL must be like https://HOST:PORT or http://HOST:PORT, and a "
			       "password in it must be percent-encoded";
	}
	if (conf->user_info && conf->bearer_token)
		return "give either a user and password or a bearer token";
	if (conf->user_info && !strchr(conf->user_info, ':'))
		return "the user info must be USER:PASSWORD";
	if (conf->bearer_token && strpbrk(conf->bearer_token, "\r\n"))
		return "the bearer token must be one line";
	c->curl = curl_easy_init();
	return c->curl && set_options(c, conf) ? NULL : CURL_SETUP_FAILURE;
}

enum err net_http_client_create(const struct http_client_conf *conf, struct http_client **out,
				struct text *why)
{
	struct curl_client *c;
	const char *problem;

	if (curl_global_init(CURL_GLOBAL_DEFAULT)) {
		text_printf(why, CURL_SETUP_FAILURE);
		return ERR_UNSUPPORTED;
	}
	c = mem_alloc(sizeof(*c));
	c->base = (struct http_client){ .get = get_path,
					.read_clock_ms = read_clock_ms,
					.destroy = destroy_client };
	c->timeout_ms = conf->timeout_ms;
	c->is_cancelled = conf->is_cancelled;
	c->arg = conf->arg;
	c->transfer.trust = conf->trust ? tls_context_get(conf->trust) : NULL;
	c->transfer.presents_certificate = true;
	c->transfer.bytes_max = conf->bytes_max;
	arena_init(&c->mem, SIZE_MAX / 2);
	if ((problem = apply_conf(c, conf))) {
		text_str(why, str_of(problem));
		destroy_client(&c->base);
		return ERR_INVALID;
	}
	*out = &c->base;
	return ERR_OK;
}
