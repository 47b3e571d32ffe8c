/* http.c - one request, one answer, the end.
 *
 *   on_accept -> on_bytes, until all has arrived -> answer -> asked() ... -> begin -> send_more,
 *   as fast as he takes it -> drop
 *
 * An ask that somebody works on stays in memory, though its connection may be gone.  Who is slow,
 * to ask or to listen, gives way when places or memory run out. */
#include "common/web/http.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/ip.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/tls.h"

#define REQUEST_MS 10000 /* for a request to come */
#define ANSWER_MS 30000  /* for its answer to be made and taken */
#define PIECE_BYTES ((size_t)64 << 10)
#define ARENA_BYTES_MAX ((size_t)256 << 20)
/* Of one actor at a time. */
#define ASKS_MAX 100
#define IN_LINE_MAX 16
#define UNSENT_BYTES_MAX ((size_t)128 << 20)

struct http {
	struct env *env; /* where it was opened */
	struct listener *listener;
	void (*asked)(void *arg, struct http_ask *);
	void *arg;
	int n_actors;
	bool is_local; /* it listens on a loopback address */
	bool has_tls;
	const char *host;
	struct asks {
		struct list all;
		int n, n_in_line;
		bool is_writing; /* a job is under way */
		size_t bytes;    /* of answers that are being sent */
	} of[];
};

static void on_accept(void *arg, struct env *, struct conn *);
static void on_bytes(void *arg, struct conn *, struct buf *);
static void on_down(void *arg, struct conn *, enum err);
static void on_up(void *arg, struct conn *);
static void on_drained(void *arg, struct conn *);
static void hang_up(void *ask);
static void drop(struct http_ask *);
static void answer(struct http_ask *);
static void send_more(void *ask);
static void write_next(struct asks *);

static const struct conn_events events = {
	.up = on_up, .frame = on_bytes, .down = on_down, .drained = on_drained
};

static bool is_loopback(const char *host)
{
	static const char *const ranges[] = { "127.0.0.0/8", "::1" };
	struct ip_range range;
	struct ip ip;

	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (ip_parse(str_of(host), &ip) && ip_range_parse(str_of(ranges[i]), &range) &&
		    ip_range_has(&range, &ip))
			return true;
	return str_same(str_of(host), STR("localhost"));
}

enum err http_open(struct env *env, int n_actors, const struct peer_addr *at, const char *option,
		   void (*asked)(void *arg, struct http_ask *), void *arg, struct http **out,
		   char *why, size_t cap)
{
	const struct peers_ops *peers = env->peers;
	struct http *h;
	int32_t port;
	enum err e;

	*out = NULL;
	if (at->port < 0 || !peers->bind_bytes)
		return ERR_OK;
	h = mem_alloc(sizeof(*h) + (size_t)n_actors * sizeof(h->of[0]));
	h->env = env;
	h->n_actors = n_actors;
	h->host = at->host;
	h->is_local = is_loopback(at->host);
	h->asked = asked;
	h->arg = arg;
	for (int i = 0; i < n_actors; i++)
		list_init(&h->of[i].all);
	if ((e = peers->listen(env, at, on_accept, h, &h->listener, &port))) {
		snprintf(why, cap, "%s: cannot listen on %s:%d: %s", option, at->host, at->port,
			 listen_text(e));
		mem_free(h);
		return e;
	}
	log_info("http", "ready", F_Z("host", at->host), F_I64("port", port));
	*out = h;
	return ERR_OK;
}

void http_secure(struct http *h, struct tls_context *tls)
{
	h->has_tls = true;
	h->env->peers->tls->listen(h->listener, tls);
}

void http_close(struct http *h)
{
	if (h && h->listener)
		h->env->peers->unlisten(h->listener);
	if (h)
		h->listener = NULL;
}

void http_free(struct http *h)
{
	if (!h)
		return;
	for (int i = 0; i < h->n_actors; i++)
		LIST_FOR (a, &h->of[i].all, struct http_ask, node) {
			if (a->conn)
				a->env->peers->close(a->conn);
			drop(a);
		}
	mem_free(h);
}

/* ---- the connection -------------------------------------------------------------------------- */

static struct asks *asks_of(const struct http_ask *a)
{
	return &a->http->of[a->env->id];
}

/* The one who has been in that state for the longest time; false: nobody is. */
static bool make_room(struct asks *of, unsigned state)
{
	LIST_FOR (a, &of->all, struct http_ask, node)
		if (a->state == state) {
			hang_up(a);
			return true;
		}
	return false;
}

static void on_accept(void *arg, struct env *env, struct conn *conn)
{
	struct http *h = arg;
	struct asks *of = &h->of[env->id];
	struct http_ask *a;

	if (of->n >= ASKS_MAX && !make_room(of, HTTP_READING) && !make_room(of, HTTP_SENDING)) {
		env->peers->close(conn);
		return;
	}
	a = mem_alloc(sizeof(*a));
	a->http = h;
	a->env = env;
	a->conn = conn;
	a->needs_certificate = h->has_tls && env->peers->tls->make_certificate_optional(conn);
	arena_init(&a->mem, ARENA_BYTES_MAX);
	list_push_back(&of->all, &a->node);
	of->n++;
	timer_init(&a->patience, hang_up, a);
	timer_init(&a->more, send_more, a);
	timer_after_ms(env, &a->patience, REQUEST_MS);
	env->peers->bind_bytes(conn, &events, a);
}

static void on_up(void *arg, struct conn *conn)
{
	(void)arg;
	(void)conn;
}

static void append_content(struct http_ask *a, struct str bytes)
{
	size_t n = size_min(bytes.n, a->request.content_bytes - a->content.n);

	if (n > 0)
		memcpy(a->received + a->content.n, bytes.at, n);
	a->content.n += n;
}

/* Returns 0, or the status that refuses the request. */
static int append_head(struct http_ask *a, struct str bytes, const char **why)
{
	size_t n = size_min(bytes.n, sizeof(a->head) - a->n);
	int code;

	memcpy(a->head + a->n, bytes.at, n);
	a->n += n;
	if (!http_is_whole((struct str){ a->head, a->n }, a->n - n))
		return a->n < sizeof(a->head) ? 0 : 431;
	if ((code = http_parse((struct str){ a->head, a->n }, &a->request, why)))
		return code;
	a->content.at = a->received = arena_must(&a->mem, a->request.content_bytes + 1);
	append_content(a, a->request.rest);
	append_content(a, (struct str){ bytes.at + n, bytes.n - n });
	return 0;
}

static void on_bytes(void *arg, struct conn *conn, struct buf *b)
{
	struct http_ask *a = arg;
	struct str bytes = { (const char *)b->at, b->len };
	const char *why = "";
	int code = 0;

	if (a->received)
		append_content(a, bytes);
	else
		code = append_head(a, bytes, &why);
	buf_put(b);
	if (!code && (!a->received || a->content.n < a->request.content_bytes))
		return;
	/* Reading on would take a client that closes its sending side for gone (RFC 9112, 9.6). */
	a->env->peers->pause(conn, true);
	if (code == 431)
		http_say(a, code, "the request is longer than %d bytes", HTTP_HEAD_BYTES_MAX);
	else if (code)
		http_say(a, code, "%s", why);
	else
		answer(a);
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct http_ask *a = arg;

	(void)conn;
	(void)why;
	a->conn = NULL;
	timer_clear(a->env, &a->patience);
	if (a->state != HTTP_WORKING)
		drop(a);
}

static void hang_up(void *ask)
{
	struct http_ask *a = ask;

	a->env->peers->close(a->conn);
	on_down(a, NULL, ERR_TIMEOUT);
}

static void release(struct http_ask *a)
{
	if (a->release)
		a->release(a);
	a->release = NULL;
	arena_reset(&a->mem);
}

static void drop(struct http_ask *a)
{
	struct asks *of = asks_of(a);

	timer_clear(a->env, &a->patience);
	timer_clear(a->env, &a->more);
	release(a);
	list_remove(&a->node);
	of->n--;
	of->n_in_line -= a->state == HTTP_IN_LINE;
	of->bytes -= a->state == HTTP_SENDING ? a->body.text->len : 0;
	job_text_fini(&a->body);
	arena_fini(&a->mem);
	mem_free(a);
}

/* Probes, such as those of Kubernetes, cannot present a certificate. */
static bool lacks_certificate(const struct http_ask *a)
{
	return a->needs_certificate && str_null(a->env->peers->tls->peer_name(a->conn)) &&
	       !str_eq(a->request.path, STR("/livez")) && !str_eq(a->request.path, STR("/readyz"));
}

static void answer(struct http_ask *a)
{
	struct peer_addr at;

	a->state = HTTP_WORKING;
	a->env->peers->local_addr(a->conn, &at);
	a->is_local = is_loopback(at.host);
	timer_after_ms(a->env, &a->patience, ANSWER_MS);
	if (lacks_certificate(a))
		http_say(a, 403, "a client certificate is required, except for /livez and /readyz");
	else if (a->http->is_local && !http_host_is_plain(a->request.host))
		http_say(a, 403,
			 "this port serves only its own machine: the Host header must be localhost "
			 "or %s",
			 a->http->host);
	else
		a->http->asked(a->http->arg, a);
}

/* ---- the answer ------------------------------------------------------------------------------ */

/* With the headers that belong to it. */
static const char *reason(int code)
{
	switch (code) {
	case 200: return "OK";
	case 400: return "Bad Request";
	case 401:
		return "Unauthorized\r\nWWW-Authenticate: Basic realm=\"Weir\", charset=\"UTF-8\"";
	case 403: return "Forbidden";
	case 404: return "Not Found";
	case 405: return "Method Not Allowed\r\nAllow: GET, HEAD";
	case 409: return "Conflict";
	case 413: return "Content Too Large";
	case 429: return "Too Many Requests\r\nRetry-After: 1";
	case 431: return "Request Header Fields Too Large";
	default: return "Service Unavailable";
	}
}

static void send_copy(struct http_ask *a, const void *at, size_t n)
{
	struct buf *b = job_text_copy(a->env->bufs, at, n);

	a->env->peers->send(a->conn, &(struct span){ .buf = b, .n = b->len }, 1);
}

/* A page may load nothing but from here, and be shown in no other one. */
static void send_head(struct http_ask *a, int code)
{
	char head[1024];
	int n = snprintf(head, sizeof(head),
			 "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %u\r\n"
			 "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
			 "Content-Security-Policy: default-src 'none'; script-src 'self'; "
			 "style-src 'self'; connect-src 'self'; img-src data:; "
			 "frame-ancestors 'none'; base-uri 'none'; form-action 'none'\r\n"
			 "Referrer-Policy: no-referrer\r\nConnection: close\r\n\r\n",
			 code, reason(code), a->type, a->body.text->len);

	ASSERT(n > 0 && n < (int)sizeof(head));
	send_copy(a, head, (size_t)n);
}

static void send_more(void *ask)
{
	struct http_ask *a = ask;
	const struct buf *text = a->body.text;
	size_t n = size_min(text->len - a->n_sent, PIECE_BYTES);

	if (n > 0)
		send_copy(a, text->at + a->n_sent, n);
	a->n_sent += n;
	if (a->n_sent < text->len)
		return;
	a->env->peers->finish(a->conn);
	drop(a);
}

/* After the others had their turn. */
static void on_drained(void *arg, struct conn *conn)
{
	struct http_ask *a = arg;

	(void)conn;
	if (a->state == HTTP_SENDING)
		timer_after_ms(a->env, &a->more, 0);
}

static void begin(struct http_ask *a, int code)
{
	struct asks *of = asks_of(a);

	a->status = code;
	if (!a->conn) {
		drop(a);
		return;
	}
	release(a);
	of->bytes += a->body.text->len;
	while (of->bytes > UNSENT_BYTES_MAX && make_room(of, HTTP_SENDING))
		continue;
	a->state = HTTP_SENDING;
	a->n_sent = a->request.method == HTTP_HEAD ? a->body.text->len : 0;
	send_head(a, code);
	send_more(a);
}

void http_say(struct http_ask *a, int code, const char *fmt, ...)
{
	char line[2048];
	va_list args;
	size_t n;

	va_start(args, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	n = strlen(line);
	line[n] = '\n';
	job_text_fini(&a->body);
	a->body.text = job_text_copy(a->env->bufs, line, n + 1);
	a->type = "text/plain; charset=utf-8";
	begin(a, code);
}

static void reply_body(struct http_ask *a)
{
	if (a->body.text)
		begin(a, 200);
	else
		http_say(a, 503, "the response would be larger than %u bytes", BUF_BYTES_MAX);
}

bool http_refuses_numbers(struct http_ask *a, const char *const *names)
{
	while (*names && !http_is_no_number(a->request.query, *names))
		names++;
	if (*names)
		http_say(a, 400, "The parameter %s takes a whole number.", *names);
	return *names != NULL;
}

void http_reply(struct http_ask *a, const char *type, struct writer *w)
{
	a->type = type;
	a->body.text = writer_take(w);
	writer_fini(w);
	reply_body(a);
}

/* ---- long answers ---------------------------------------------------------------------------- */

void http_reply_text(struct http_ask *a, const char *type, struct job_text text)
{
	a->type = type;
	a->body = text;
	reply_body(a);
}

static void write_long(struct job *job)
{
	struct http_ask *a = CONTAINER_OF(job, struct http_ask, job);

	job_text_write(&a->body, a->fill, a->fill_arg);
}

static void written(struct job *job)
{
	struct http_ask *a = CONTAINER_OF(job, struct http_ask, job);
	struct asks *of = asks_of(a);

	of->is_writing = false;
	reply_body(a);
	write_next(of);
}

static void write_next(struct asks *of)
{
	LIST_FOR (a, &of->all, struct http_ask, node)
		if (a->state == HTTP_IN_LINE && !of->is_writing) {
			a->state = HTTP_WORKING;
			of->n_in_line--;
			of->is_writing = true;
			a->job = (struct job){ .work = write_long, .done = written };
			env_submit(a->env, &a->job);
			return;
		}
}

void http_reply_long(struct http_ask *a, const char *type, void (*fill)(void *arg, struct writer *),
		     void *arg)
{
	struct asks *of = asks_of(a);

	if (!a->conn || of->n_in_line >= IN_LINE_MAX) {
		http_say(a, 429, "too many large responses are in progress: retry in a moment");
		return;
	}
	a->type = type;
	a->fill = fill;
	a->fill_arg = arg;
	a->state = HTTP_IN_LINE;
	of->n_in_line++;
	write_next(of);
}
