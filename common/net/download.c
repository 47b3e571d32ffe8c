/* download.c - libcurl's blocking interface on a thread of its own.
 *
 * The io pool is not used: a server that hangs would hold a thread that flushes need. */
#include "common/net/download.h"

#include <pthread.h>

#include "common/env/env.h"
#include "common/net/curl_setup.h"

#define REDIRECTS_MAX 5

struct download {
	struct download_conf conf;
	pthread_t thread;
	pthread_mutex_t lock; /* guards the two flags */
	pthread_cond_t wakeup;
	bool is_requested, is_stopped;
	/* The thread owns the rest from begin until it posts the mail. */
	struct mail mail;
	struct curl_transfer transfer;
	char why_text[512];
	struct text why; /* empty after a success */
};

static bool is_stopped(struct download *d)
{
	bool stopped;

	pthread_mutex_lock(&d->lock);
	stopped = d->is_stopped;
	pthread_mutex_unlock(&d->lock);
	return stopped;
}

/* libcurl calls this about once a second while it waits. */
static int abort_if_stopped(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	(void)a, (void)b, (void)c, (void)d;
	return is_stopped(arg);
}

/* ---- one download ---------------------------------------------------------------------------- */

static bool set_options(struct download *d, CURL *curl)
{
	return curl_setup_apply(curl, &d->transfer) &&
	       !curl_easy_setopt(curl, CURLOPT_URL, d->conf.url) &&
	       !curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L) &&
	       !curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, abort_if_stopped) &&
	       !curl_easy_setopt(curl, CURLOPT_XFERINFODATA, d);
}

static bool is_https(const char *url)
{
	return strncasecmp(url, "https://", 8) == 0;
}

/* Points the handle at the target of a redirect.  libcurl's own list of allowed schemes cannot
 * forbid the last step of http -> https -> http. */
static bool follow_redirect(struct download *d, CURL *curl, bool *has_tls)
{
	char *target = NULL;

	if (curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &target) || !target) {
		text_printf(&d->why, "the server responds with status %ld",
			    curl_setup_get_number(curl, CURLINFO_RESPONSE_CODE));
		return false;
	}
	if (!is_https(target) && (*has_tls || strncasecmp(target, "http://", 7) != 0)) {
		text_printf(&d->why, "the server redirects to a URL that is not %s",
			    *has_tls ? "https" : "http or https");
		return false;
	}
	*has_tls = is_https(target);
	if (curl_easy_setopt(curl, CURLOPT_URL, target))
		text_printf(&d->why, "the server redirects to an invalid URL");
	return d->why.n == 0;
}

static void get_body(struct download *d, CURL *curl)
{
	bool has_tls = is_https(d->conf.url);
	long left_ms = d->conf.timeout_ms;

	for (int i = 0; i <= REDIRECTS_MAX; i++) {
		CURLcode code = curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, i64_max(left_ms, 1));
		curl_off_t spent_us = 0;

		d->transfer.body_bytes = 0;
		if (code || (code = curl_easy_perform(curl)) ||
		    (code = curl_easy_getinfo(curl, CURLINFO_TOTAL_TIME_T, &spent_us))) {
			curl_setup_explain_failure(curl, &d->transfer, code, &d->why);
			return;
		}
		if (curl_setup_get_number(curl, CURLINFO_RESPONSE_CODE) == 200 ||
		    !follow_redirect(d, curl, &has_tls))
			return;
		left_ms -= spent_us / 1000;
	}
	text_printf(&d->why, "the server redirects more than %d times", REDIRECTS_MAX);
}

static void run_download(struct download *d)
{
	CURL *curl = curl_easy_init();

	d->transfer.body_bytes = d->transfer.received_bytes = 0;
	text_init(&d->why, d->why_text, sizeof(d->why_text));
	if (curl && set_options(d, curl))
		get_body(d, curl);
	else
		text_printf(&d->why, CURL_SETUP_FAILURE);
	curl_easy_cleanup(curl);
}

/* ---- the thread ------------------------------------------------------------------------------ */

static void deliver_result(struct mail *m)
{
	struct download *d = CONTAINER_OF(m, struct download, mail);
	char *body = d->transfer.body;

	d->transfer.body = NULL;
	if (!is_stopped(d))
		d->conf.done(d->conf.arg, (struct str){ body ? body : "", d->transfer.body_bytes },
			     d->why.n ? d->why_text : NULL);
	mem_free(body);
}

/* The mail is posted under the lock, so none follows download_stop to a loop that has ended. */
static void *serve_requests(void *arg)
{
	struct download *d = arg;

	pthread_setname_np(pthread_self(), "download");
	pthread_mutex_lock(&d->lock);
	while (!d->is_stopped) {
		if (!d->is_requested) {
			pthread_cond_wait(&d->wakeup, &d->lock);
			continue;
		}
		d->is_requested = false;
		pthread_mutex_unlock(&d->lock);
		run_download(d);
		pthread_mutex_lock(&d->lock);
		d->mail = (struct mail){ .fn = deliver_result };
		if (!d->is_stopped)
			env_post(d->conf.env, &d->mail);
	}
	pthread_mutex_unlock(&d->lock);
	return NULL;
}

static void raise_flag(struct download *d, bool *flag)
{
	pthread_mutex_lock(&d->lock);
	*flag = true;
	pthread_cond_signal(&d->wakeup);
	pthread_mutex_unlock(&d->lock);
}

static void download_free(struct download *d)
{
	pthread_cond_destroy(&d->wakeup);
	pthread_mutex_destroy(&d->lock);
	mem_free(d->transfer.body);
	mem_free(d);
	curl_global_cleanup();
}

static enum err download_open(const struct download_conf *conf, struct download **out)
{
	struct download *d;
	int code;

	if (curl_global_init(CURL_GLOBAL_DEFAULT))
		return ERR_UNSUPPORTED;
	d = mem_alloc(sizeof(*d));
	d->conf = *conf;
	d->transfer = (struct curl_transfer){ .trust = conf->trust, .bytes_max = conf->bytes_max };
	pthread_mutex_init(&d->lock, NULL);
	pthread_cond_init(&d->wakeup, NULL);
	code = pthread_create(&d->thread, NULL, serve_requests, d);
	if (code) {
		download_free(d);
		return err_of_errno(code);
	}
	*out = d;
	return ERR_OK;
}

static void download_begin(struct download *d)
{
	raise_flag(d, &d->is_requested);
}

static void download_stop(struct download *d)
{
	raise_flag(d, &d->is_stopped);
}

static void download_close(struct download *d)
{
	download_stop(d);
	pthread_join(d->thread, NULL);
	download_free(d);
}

const struct download_ops net_download = {
	.open = download_open,
	.begin = download_begin,
	.stop = download_stop,
	.close = download_close,
};
