/* http_pool.c - see http_pool.h. */
#include "common/net/http_pool.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/net/clock.h"
#include "common/net/curl_setup.h"

#define RESPONSE_BYTES_MAX (4 << 20) /* without a sink */
#define RECEIVE_BUFFER_BYTES (128L << 10)
#define SYNCED_BYTES_PER_MS 8192 /* a server may sync an upload before it responds */

struct connection {
	struct connection *next;
	CURLM *multi; /* owns the socket */
};

struct http_pool {
	const char *ca_file;
	int32_t stall_ms;
	int cancel_fd; /* readable once is_cancelled is set */
	_Atomic bool is_cancelled;
	pthread_mutex_t lock;
	struct connection *idle;
};

struct exchange {
	struct http_pool *pool;
	struct http_call *call;
	CURL *curl;
	struct curl_slist *headers;
	struct curl_transfer transfer;
	int64_t sent_bytes, deadline_ms;
	enum err local_error;
};

void http_call_add_header(struct http_call *call, const char *name, const char *value)
{
	ASSERT(call->n_headers < HTTP_CALL_HEADERS);
	if (value)
		call->headers[call->n_headers++] = (struct http_call_header){ name, value };
}

static void extend_deadline(struct exchange *x)
{
	x->deadline_ms = clock_read_ms(CLOCK_MONOTONIC) + x->pool->stall_ms +
			 x->sent_bytes / SYNCED_BYTES_PER_MS;
}

static struct str copy_header(const struct exchange *x, const char *name)
{
	struct curl_header *header;

	if (curl_easy_header(x->curl, name, 0, CURLH_HEADER, -1, &header))
		return STR("");
	return arena_str(x->call->mem, str_of(header->value));
}

static void read_headers(const struct exchange *x)
{
	struct http_call *call = x->call;

	if (call->status)
		return;
	call->status = (int)curl_setup_get_number(x->curl, CURLINFO_RESPONSE_CODE);
	call->etag = copy_header(x, "etag");
	call->content_range = copy_header(x, "content-range");
	call->content_length = copy_header(x, "content-length");
	call->encryption = copy_header(x, "x-amz-server-side-encryption");
	call->bucket_region = copy_header(x, "x-amz-bucket-region");
}

static size_t receive_body(char *at, size_t size, size_t n, void *arg)
{
	struct exchange *x = arg;
	const struct store_sink *sink = &x->call->sink;

	read_headers(x);
	if (!sink->write || x->call->status / 100 != 2)
		n = curl_setup_append_body(at, size, n, &x->transfer);
	else if ((x->local_error = sink->write(sink->arg, (struct str){ at, n })))
		return CURL_WRITEFUNC_ERROR;
	extend_deadline(x);
	return n;
}

static size_t send_body(char *to, size_t size, size_t n, void *arg)
{
	struct exchange *x = arg;
	const struct store_body *body = x->call->upload;

	n = size_min(size * n, (size_t)(body->bytes - x->sent_bytes));
	if (n > 0 && (x->local_error = body->read(body->arg, to, n, x->sent_bytes)))
		return CURL_READFUNC_ABORT;
	x->sent_bytes += (int64_t)n;
	extend_deadline(x);
	return n;
}

/* libcurl starts again if the server had closed an idle connection. */
static int rewind_body(void *arg, curl_off_t offset, int origin)
{
	struct exchange *x = arg;

	x->sent_bytes = 0;
	return offset == 0 && origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL;
}

static bool set_upload_options(struct exchange *x)
{
	return !curl_easy_setopt(x->curl, CURLOPT_UPLOAD, 1L) &&
	       !curl_easy_setopt(x->curl, CURLOPT_INFILESIZE_LARGE, x->call->upload->bytes) &&
	       !curl_easy_setopt(x->curl, CURLOPT_EXPECT_100_TIMEOUT_MS,
				 (long)i32_min(x->pool->stall_ms / 2, 1000)) &&
	       !curl_easy_setopt(x->curl, CURLOPT_READFUNCTION, send_body) &&
	       !curl_easy_setopt(x->curl, CURLOPT_READDATA, x) &&
	       !curl_easy_setopt(x->curl, CURLOPT_SEEKFUNCTION, rewind_body) &&
	       !curl_easy_setopt(x->curl, CURLOPT_SEEKDATA, x);
}

/* Without the cache, each new connection sees a renewed file. */
static bool set_ca_file(CURL *curl, const char *path)
{
	return !curl_easy_setopt(curl, CURLOPT_CAINFO, path) &&
	       !curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) &&
	       !curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
}

static bool set_options(struct exchange *x)
{
	const struct http_call *call = x->call;
	const char *proxy = strncasecmp(call->url, "https:", 6) == 0 ? NULL : "";

	for (int i = 0; i < call->n_headers; i++) {
		const struct http_call_header *h = &call->headers[i];

		x->headers = curl_slist_append(
			x->headers, arena_printf(call->mem, "%s: %s", h->name, h->value).at);
		ASSERT(x->headers);
	}
	return x->curl && curl_setup_apply(x->curl, &x->transfer) &&
	       !curl_easy_setopt(x->curl, CURLOPT_URL, call->url) &&
	       !curl_easy_setopt(x->curl, CURLOPT_CUSTOMREQUEST, call->method) &&
	       !curl_easy_setopt(x->curl, CURLOPT_HTTPHEADER, x->headers) &&
	       !curl_easy_setopt(x->curl, CURLOPT_PROXY, proxy) &&
	       !curl_easy_setopt(x->curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	       !curl_easy_setopt(x->curl, CURLOPT_BUFFERSIZE, RECEIVE_BUFFER_BYTES) &&
	       !curl_easy_setopt(x->curl, CURLOPT_WRITEFUNCTION, receive_body) &&
	       !curl_easy_setopt(x->curl, CURLOPT_WRITEDATA, x) &&
	       (!call->upload || set_upload_options(x)) &&
	       (!x->pool->ca_file || set_ca_file(x->curl, x->pool->ca_file));
}

/* curl_easy_perform would notice a cancellation or a stall only once a second. */
static CURLcode run_exchange(struct exchange *x, CURLM *multi)
{
	struct curl_waitfd cancel = { .fd = x->pool->cancel_fd, .events = CURL_WAIT_POLLIN };
	int n;

	extend_deadline(x);
	while (!x->pool->is_cancelled && !curl_multi_perform(multi, &n)) {
		const CURLMsg *done = curl_multi_info_read(multi, &n);
		int64_t left_ms = x->deadline_ms - clock_read_ms(CLOCK_MONOTONIC);

		if (done)
			return done->data.result;
		if (left_ms <= 0)
			return CURLE_OPERATION_TIMEDOUT;
		if (curl_multi_poll(multi, &cancel, 1, (int)left_ms, NULL))
			break;
	}
	return CURLE_ABORTED_BY_CALLBACK;
}

static enum err explain_failure(const struct exchange *x, CURLcode code, struct text *why)
{
	if (x->local_error) {
		text_printf(why, "on this machine: %s", err_text(x->local_error));
		return x->local_error;
	}
	if (x->pool->is_cancelled) {
		text_printf(why, "cancelled");
		return ERR_CLOSED;
	}
	curl_setup_explain_failure(x->curl, &x->transfer, code, why);
	if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
		text_printf(why, "; check remote.storage.s3.ca.file and the endpoint's host name");
		return ERR_DENIED;
	}
	x->call->is_transient = true;
	return code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT : ERR_UNREACHABLE;
}

static struct connection *take_connection(struct http_pool *pool)
{
	struct connection *c;

	pthread_mutex_lock(&pool->lock);
	if ((c = pool->idle))
		pool->idle = c->next;
	pthread_mutex_unlock(&pool->lock);
	if (!c)
		c = mem_alloc(sizeof(*c));
	if (!c->multi)
		c->multi = curl_multi_init();
	return c;
}

static void return_connection(struct http_pool *pool, struct connection *c)
{
	pthread_mutex_lock(&pool->lock);
	c->next = pool->idle;
	pool->idle = c;
	pthread_mutex_unlock(&pool->lock);
}

enum err http_pool_send(struct http_pool *pool, struct http_call *call, struct text *why)
{
	struct exchange x = { pool, call, curl_easy_init(),
			      .transfer.bytes_max = RESPONSE_BYTES_MAX };
	struct connection *c = take_connection(pool);
	CURLcode code = CURLE_FAILED_INIT;
	enum err e;

	if (set_options(&x) && !curl_multi_add_handle(c->multi, x.curl)) {
		code = run_exchange(&x, c->multi);
		read_headers(&x);
		curl_multi_remove_handle(c->multi, x.curl);
	}
	call->body = arena_str(call->mem, (struct str){ x.transfer.body ? x.transfer.body : "",
							x.transfer.body_bytes });
	e = code ? explain_failure(&x, code, why) : ERR_OK;
	curl_easy_cleanup(x.curl);
	curl_slist_free_all(x.headers);
	mem_free(x.transfer.body);
	return_connection(pool, c);
	return e;
}

void http_pool_cancel(struct http_pool *pool)
{
	pool->is_cancelled = true;
	(void)eventfd_write(pool->cancel_fd, 1);
}

void http_pool_pause(struct http_pool *pool, int ms)
{
	(void)poll(&(struct pollfd){ .fd = pool->cancel_fd, .events = POLLIN }, 1, ms);
}

enum err http_pool_create(const char *ca_file, int32_t stall_ms, struct http_pool **out,
			  struct text *why)
{
	int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0) {
		text_printf(why, "cannot create an eventfd: %s", strerror(errno));
		return ERR_NOFILES;
	}
	if (curl_global_init(CURL_GLOBAL_DEFAULT)) {
		close(fd);
		text_printf(why, CURL_SETUP_FAILURE);
		return ERR_UNSUPPORTED;
	}
	*out = mem_alloc(sizeof(**out));
	**out = (struct http_pool){ ca_file, stall_ms, fd, .lock = PTHREAD_MUTEX_INITIALIZER };
	return ERR_OK;
}

void http_pool_destroy(struct http_pool *pool)
{
	if (!pool)
		return;
	for (struct connection *c; (c = pool->idle); mem_free(c)) {
		pool->idle = c->next;
		curl_multi_cleanup(c->multi);
	}
	close(pool->cancel_fd);
	mem_free(pool);
	curl_global_cleanup();
}
