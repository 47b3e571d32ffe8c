/* download.c - see download.h. */
#include "broker/client/download.h"

#include "common/base/text.h"
#include "common/env/tls.h"
#include "common/wire/http_reply.h"

#define ASK_BYTES 128 /* of a request, beside path and host */

void download_cancel(struct download *d)
{
	if (d->conn)
		d->env->peers->close(d->conn);
	timer_clear(d->env, &d->deadline);
	mem_free(d->bytes);
	d->conn = NULL;
	d->bytes = NULL;
	d->n = 0;
}

static void end(struct download *d, struct str body, const char *why)
{
	char *bytes = d->bytes;

	d->bytes = NULL;
	download_cancel(d);
	d->done(d, body, why);
	mem_free(bytes);
}

static void look(struct download *d)
{
	struct http_reply r;
	const char *why = http_reply_read(d->bytes, d->n, !d->conn, &r);
	char words[128];
	struct text t;

	if (r.status != 0 && r.status != 200) {
		text_init(&t, words, sizeof(words));
		text_printf(&t, "the server answers with status %d%s", r.status,
			    r.status / 100 == 3 ? ": name the URL to which it redirects" : "");
		why = words;
	}
	if (why || r.status)
		end(d, r.body, why);
}

static void on_bytes(void *arg, struct conn *c, struct buf *b)
{
	struct download *d = arg;

	(void)c;
	if (b->len > d->bytes_max - d->n) {
		end(d, STR(""), "the answer is too long");
	} else {
		d->bytes = mem_grow(d->bytes, d->n + b->len + 1);
		memcpy(d->bytes + d->n, b->at, b->len);
		d->n += b->len;
		look(d);
	}
	buf_put(b);
}

static void on_down(void *arg, struct conn *c, enum err why)
{
	struct download *d = arg;

	(void)c;
	d->conn = NULL;
	if (d->n > 0)
		look(d);
	else if (why == ERR_DENIED)
		end(d, STR(""), "the TLS handshake failed");
	else
		end(d, STR(""), why == ERR_NOT_FOUND ? "the host has no address" : err_text(why));
}

static void on_deadline(void *arg)
{
	end(arg, STR(""), "the server does not answer in time");
}

void download_begin(struct download *d)
{
	static const struct conn_events events = { .frame = on_bytes, .down = on_down };
	const struct peers_ops *peers = d->env->peers;
	const struct web_address *u = &d->from;
	struct buf *b = buf_new(d->env->bufs, u->path.n + u->authority.n + ASK_BYTES);
	struct text t;

	text_init(&t, (char *)b->at, b->cap);
	text_printf(&t, "GET /%.*s HTTP/1.1\r\nHost: %.*s\r\n", (int)u->path.n, u->path.at,
		    (int)u->authority.n, u->authority.at);
	text_printf(&t, "User-Agent: weir\r\nAccept: */*\r\nConnection: close\r\n\r\n");
	b->len = (uint32_t)t.n;
	d->conn = peers->dial(d->env, &u->at, &events, d);
	if (d->tls)
		peers->tls->dial(d->conn, d->tls);
	peers->bind_bytes(d->conn, &events, d);
	peers->send(d->conn, &(struct span){ .buf = b, .n = b->len }, 1);
	timer_init(&d->deadline, on_deadline, d);
	timer_after_ms(d->env, &d->deadline, DOWNLOAD_MS);
}
