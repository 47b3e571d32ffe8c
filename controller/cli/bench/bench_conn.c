/* bench_conn.c - see bench_conn.h. */
#include "controller/cli/bench/bench_conn.h"

#include "common/base/endian.h"
#include "common/env/tls.h"
#include "controller/cli/client/client_authn.h"

#include <stdio.h>

#define CLIENT_ID "weir-bench"
#define SIZE_BYTES 4 /* the event loop writes a frame's size itself */

/* The ranges end before the versions that identify topics by id. */
static const struct version_range ranges[BENCH_APIS] = {
	[API_PRODUCE] = { 3, 12 },
	[API_FETCH] = { 4, 12 },
	[API_LIST_OFFSETS] = { 1, 9 },
	[API_METADATA] = { 4, 12 },
};
static const int16_t versions_by_id[BENCH_APIS] = { [API_PRODUCE] = 13, [API_FETCH] = 18 };

struct request_header bench_conn_take_header(struct bench_conn *c, int key)
{
	return (struct request_header){ .api_key = (int16_t)key,
					.api_version = c->versions[key],
					.correlation_id =
						(int32_t)(c->n_sent++ % SETUP_CORRELATION_ID),
					.client_id = STR(CLIENT_ID) };
}

static void send_frame(struct bench_conn *c, struct buf *frame)
{
	ASSERT(frame);
	c->env->peers->send(
		c->conn,
		&(struct span){ .buf = frame, .at = SIZE_BYTES, .n = frame->len - SIZE_BYTES }, 1);
}

void bench_conn_send(struct bench_conn *c, int key, const void *request)
{
	struct request_header header = bench_conn_take_header(c, key);

	send_frame(c, request_frame(c->env->bufs, &header, api_find(key)->request, request));
}

void bench_conn_send_large(struct bench_conn *c, int key, const void *request, size_t bytes)
{
	struct request_header header = bench_conn_take_header(c, key);
	struct writer w;

	writer_init(&w, c->env->bufs, bytes);
	request_begin(&w, &header);
	schema_encode(api_find(key)->request, header.api_version, request, &w);
	send_frame(c, writer_take(&w));
	writer_fini(&w);
}

bool bench_conn_decode(struct bench_conn *c, int key, const struct buf *frame, struct arena *mem,
		       void *out)
{
	int version = c->versions[key];
	struct reader r;
	int32_t id;

	reader_init(&r, frame->at, frame->len);
	return !response_header_decode(&r, key, version, &id) &&
	       id == (int32_t)(c->n_received++ % SETUP_CORRELATION_ID) &&
	       !schema_decode(api_find(key)->response, version, &r, mem, out);
}

void bench_conn_close(struct bench_conn *c)
{
	if (c->conn)
		c->env->peers->close(c->conn);
	setup_fini(&c->setup);
	timer_clear(c->env, &c->renewal);
	c->conn = NULL;
	c->is_ready = false;
}

/* ---- setting up ------------------------------------------------------------------------------ */

static void refuse(struct bench_conn *c, const char *event, const char *why)
{
	char text[SETUP_WHY_BYTES + 512];

	snprintf(text, sizeof(text), "%s:%d %s%s", c->to.host, c->to.port, event, why);
	bench_conn_close(c);
	c->on->lost(c, false, text);
}

static void begin_setup(struct bench_conn *c, unsigned steps)
{
	struct setup_conf conf = client_authn_get_setup(c->cli);

	conf.software = CLIENT_ID;
	conf.host = c->to.host;
	setup_begin(&c->setup, conf, &c->session, &c->env->prng, steps);
	send_frame(c, setup_encode_request(&c->setup, c->env->bufs));
}

static void renew_session(void *conn)
{
	struct bench_conn *c = conn;

	c->setup_began_us = env_mono_us(c->env);
	begin_setup(c, SETUP_SASL);
}

bool bench_conn_prepare_send(struct bench_conn *c)
{
	if (!c->is_ready || c->setup.request)
		return false;
	if (!c->session.renew_at_us || !setup_is_expiring(&c->session, env_mono_us(c->env)))
		return true;
	c->env->ops->timer_set(c->env, &c->renewal, c->session.renewable_at_us);
	return false;
}

static bool choose_versions(struct bench_conn *c, struct text *why)
{
	for (int key = 0; key < BENCH_APIS; key++) {
		struct version_range range = ranges[key];

		if (c->has_topic_id && versions_by_id[key])
			range.max = versions_by_id[key];
		c->versions[key] = setup_choose_version(&c->session, key, range);
		if (c->versions[key] < 0) {
			setup_explain_no_version(key, why);
			return false;
		}
	}
	return true;
}

static void continue_setup(struct bench_conn *c, struct str frame)
{
	char sentence[SETUP_WHY_BYTES];
	struct text why;

	text_init(&why, sentence, sizeof(sentence));
	if (setup_take_frame(&c->setup, frame, env_mono_us(c->env), &why) ||
	    !choose_versions(c, &why)) {
		refuse(c, "", sentence);
	} else if (c->setup.request) {
		send_frame(c, setup_encode_request(&c->setup, c->env->bufs));
	} else {
		setup_fini(&c->setup);
		c->is_ready = true;
		c->on->ready(c);
	}
}

/* The responses to earlier requests still arrive during a renewal. */
static bool is_setup_response(const struct bench_conn *c, const struct buf *frame)
{
	return !c->is_ready || (c->setup.request && frame->len >= sizeof(int32_t) &&
				load_be32(frame->at) == SETUP_CORRELATION_ID);
}

/* ---- events ---------------------------------------------------------------------------------- */

static void on_up(void *arg, struct conn *conn)
{
	(void)conn;
	begin_setup(arg, SETUP_VERSIONS | SETUP_SASL);
}

static void on_frame(void *arg, struct conn *conn, struct buf *frame)
{
	struct bench_conn *c = arg;

	(void)conn;
	if (is_setup_response(c, frame))
		continue_setup(c, (struct str){ (const char *)frame->at, frame->len });
	else
		c->on->response(c, frame);
	buf_put(frame);
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct bench_conn *c = arg;
	bool was_ready = c->is_ready;

	(void)conn;
	c->conn = NULL;
	if (why == ERR_NOFILES) {
		refuse(c, "cannot be connected to: ",
		       "this command is out of file descriptors; raise ulimit -n, or use fewer "
		       "clients");
		return;
	}
	if (why == ERR_DENIED && !was_ready) {
		refuse(c, "cannot be connected to: ", err_text(why));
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
	timer_init(&c->renewal, renew_session, c);
	c->session = (struct setup_session){ 0 };
	c->to = *to;
	c->n_sent = c->n_received = 0;
	c->setup_began_us = env_mono_us(c->env);
	c->conn = c->env->peers->dial(c->env, to, &events, c);
	if (c->cli->tls)
		c->env->peers->tls->dial(c->conn, c->cli->tls);
}
