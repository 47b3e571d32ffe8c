/* bench_conn.c - see bench_conn.h. */
#include "controller/cli/bench/bench_conn.h"

#include "common/env/tls.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/client_authn.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

#include <stdio.h>

#define SETUP_BYTES_MAX (4 << 20)
#define SIZE_BYTES 4 /* the event loop writes a frame's size itself */

static int get_version(const struct bench_conn *c, int key)
{
	return key == API_API_VERSIONS ? 0 : c->versions.of[key];
}

struct request_header bench_conn_take_header(struct bench_conn *c, int key)
{
	return (struct request_header){ .api_key = (int16_t)key,
					.api_version = (int16_t)get_version(c, key),
					.correlation_id = (int32_t)(c->n_sent++ & INT32_MAX),
					.client_id = STR("weir-bench") };
}

void bench_conn_send(struct bench_conn *c, int key, const void *request)
{
	struct request_header header = bench_conn_take_header(c, key);
	struct buf *frame = request_frame(c->env->bufs, &header, api_find(key)->request, request);

	ASSERT(frame);
	c->env->peers->send(
		c->conn,
		&(struct span){ .buf = frame, .at = SIZE_BYTES, .n = frame->len - SIZE_BYTES }, 1);
}

bool bench_conn_decode(struct bench_conn *c, int key, const struct buf *frame, struct arena *mem,
		       void *out)
{
	int version = get_version(c, key);
	struct reader r;
	int32_t id;

	reader_init(&r, frame->at, frame->len);
	return !response_header_decode(&r, key, version, &id) &&
	       id == (int32_t)(c->n_received++ & INT32_MAX) &&
	       !schema_decode(api_find(key)->response, version, &r, mem, out);
}

void bench_conn_close(struct bench_conn *c)
{
	if (c->conn)
		c->env->peers->close(c->conn);
	arena_fini(&c->setup_mem);
	c->conn = NULL;
	c->is_ready = false;
}

/* ---- setting up ------------------------------------------------------------------------------ */

static void refuse(struct bench_conn *c, const char *what, struct str why)
{
	char text[1024];

	snprintf(text, sizeof(text), "%s:%d: %s: %.*s", c->to.host, c->to.port, what, (int)why.n,
		 why.n ? why.at : "");
	bench_conn_close(c);
	c->on->lost(c, false, text);
}

static void send_setup(struct bench_conn *c, int key, const void *request)
{
	c->setup_key = key;
	if (get_version(c, key) < 0)
		refuse(c, "no supported version", str_of(api_find(key)->name));
	else
		bench_conn_send(c, key, request);
}

static void finish_setup(struct bench_conn *c)
{
	arena_fini(&c->setup_mem);
	c->is_ready = true;
	c->on->ready(c);
}

static void step_sasl(struct bench_conn *c, struct str challenge)
{
	struct sasl_authenticate_request request = { 0 };
	struct str nonce = sasl_nonce(&c->setup_mem, &c->env->prng);
	const char *wrong = sasl_step(&c->sasl, nonce, challenge, &request.auth_bytes);

	if (wrong)
		refuse(c, "authentication failed", str_of(wrong));
	else if (str_null(request.auth_bytes))
		finish_setup(c);
	else
		send_setup(c, API_SASL_AUTHENTICATE, &request);
}

static void on_versions(struct bench_conn *c, const struct api_versions_response *response)
{
	const char *missing = bench_versions_choose(&c->versions, response);

	if (missing) {
		refuse(c, "no supported version", str_of(missing));
	} else if (!c->cli->authn) {
		finish_setup(c);
	} else {
		c->sasl = client_authn_begin(c->cli, &c->setup_mem);
		send_setup(c, API_SASL_HANDSHAKE,
			   &(struct sasl_handshake_request){ sasl_name(c->sasl.mechanism) });
	}
}

static void on_setup_response(struct bench_conn *c, const struct buf *frame)
{
	union {
		struct api_versions_response versions;
		struct sasl_handshake_response handshake;
		struct sasl_authenticate_response token;
	} r;

	if (!bench_conn_decode(c, c->setup_key, frame, &c->setup_mem, &r))
		refuse(c, "malformed response", str_of(api_find(c->setup_key)->name));
	else if (c->setup_key == API_API_VERSIONS)
		on_versions(c, &r.versions);
	else if (c->setup_key == API_SASL_HANDSHAKE && r.handshake.error_code)
		refuse(c, "authentication failed", str_of(kerr_text(r.handshake.error_code)));
	else if (c->setup_key == API_SASL_HANDSHAKE)
		step_sasl(c, (struct str){ 0 });
	else if (r.token.error_code)
		refuse(c, "authentication failed", r.token.error_message);
	else
		step_sasl(c, arena_str(&c->setup_mem, r.token.auth_bytes));
}

/* ---- events ---------------------------------------------------------------------------------- */

static void on_up(void *arg, struct conn *conn)
{
	(void)conn;
	send_setup(arg, API_API_VERSIONS, &(struct api_versions_request){ 0 });
}

static void on_frame(void *arg, struct conn *conn, struct buf *frame)
{
	struct bench_conn *c = arg;

	(void)conn;
	if (c->is_ready)
		c->on->response(c, frame);
	else
		on_setup_response(c, frame);
	buf_put(frame);
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct bench_conn *c = arg;
	bool was_ready = c->is_ready;

	(void)conn;
	c->conn = NULL;
	if (why == ERR_NOFILES || (why == ERR_DENIED && !was_ready)) {
		refuse(c, "cannot connect", str_of(err_text(why)));
		return;
	}
	bench_conn_close(c);
	c->on->lost(c, was_ready, NULL);
}

static void on_drained(void *arg, struct conn *conn)
{
	struct bench_conn *c = arg;

	(void)conn;
	if (c->is_ready && c->on->flushed)
		c->on->flushed(c);
}

void bench_conn_open(struct bench_conn *c, const struct peer_addr *to)
{
	static const struct conn_events events = {
		.up = on_up, .frame = on_frame, .down = on_down, .drained = on_drained
	};

	ASSERT(!c->conn);
	arena_init(&c->setup_mem, SETUP_BYTES_MAX);
	c->to = *to;
	c->n_sent = c->n_received = 0;
	c->opened_us = env_mono_us(c->env);
	c->conn = c->env->peers->dial(c->env, to, &events, c);
	if (c->cli->tls)
		c->env->peers->tls->dial(c->conn, c->cli->tls);
}
