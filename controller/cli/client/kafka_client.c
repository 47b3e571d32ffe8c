/* kafka_client.c - blocking requests and responses, on the wire code that the brokers use. */
#include "controller/cli/client/kafka_client.h"
#include "common/env/sasl_provider.h"
#include "common/base/text.h"
#include "common/net/tls_fd.h"
#include "common/wire/header.h"
#include "controller/cli/client/client_authn.h"
#include "kafka/apis.h"

#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#define SLOW_DIAL_MS 20 /* the callers' deadlines have room for a faster one */
#define ROUND_TRIPS 8   /* TLS, SASL, ApiVersions and the request */
#define ALLOWANCE_MAX_MS 12000

struct kafka_response {
	struct kafka_response *next;
	size_t n;
	char bytes[];
};

int64_t kafka_extend_deadline(const struct kafka *k, int64_t deadline_ms)
{
	return i64_min(deadline_ms, INT64_MAX - k->allowance_ms) + k->allowance_ms;
}

static enum err receive_frame(struct kafka *k, struct arena *mem, int64_t deadline_ms,
			      struct str *frame)
{
	return sock_recv_frame(k->fd, k->tls, mem, kafka_extend_deadline(k, deadline_ms),
			       &k->extension, frame);
}

/* --explain: what goes over the wire, one line each. */
static void explain(struct kafka *k, int key, int version, const char *arrow, size_t bytes)
{
	if (cli_switch(k->cli, "explain"))
		fprintf(stderr, "%s %s:%d   %s v%d   %zu bytes\n", arrow, k->to.host, k->to.port,
			api_find(key)->name, version, bytes);
}

static enum err send_frame(struct kafka *k, int key, int version, struct buf *frame,
			   int64_t deadline_ms)
{
	enum err e;

	if (!frame)
		return ERR_LIMIT;
	explain(k, key, version, "->", frame->len);
	k->last_request_bytes = frame->len;
	e = sock_send(k->fd, k->tls, frame->at, frame->len, kafka_extend_deadline(k, deadline_ms),
		      &k->extension);
	buf_put(frame);
	return e;
}

/* Keeps the responses in flight on the heap: the caller may release cli->mem meanwhile. */
static enum err read_ahead(struct kafka *k, struct arena *mem, int64_t deadline_ms)
{
	struct kafka_response **at = &k->unread;
	struct str frame;
	enum err e;

	for (int32_t id = k->answered_id; id < k->correlation_id; id++, at = &(*at)->next) {
		if (*at)
			continue;
		if ((e = receive_frame(k, mem, deadline_ms, &frame)))
			return e;
		*at = mem_alloc(sizeof(**at) + frame.n);
		(*at)->n = frame.n;
		memcpy((*at)->bytes, frame.at, frame.n);
	}
	return ERR_OK;
}

static void drop_oldest_unread(struct kafka *k)
{
	struct kafka_response *oldest = k->unread;

	k->unread = oldest->next;
	mem_free(oldest);
}

static enum err exchange_setup_request(struct kafka *k, struct setup *s, int64_t deadline_ms)
{
	char sentence[SETUP_WHY_BYTES];
	struct str frame;
	struct text why;
	enum err e = send_frame(k, s->key, s->version, setup_encode_request(s, k->cli->bufs),
				deadline_ms);

	if (e || (e = receive_frame(k, &s->mem, deadline_ms, &frame)))
		return e;
	explain(k, s->key, s->version, "<-", frame.n);
	text_init(&why, sentence, sizeof(sentence));
	e = setup_take_frame(s, frame, cli_now_ms() * 1000, &why);
	if (e == ERR_DENIED)
		k->refusal =
			arena_printf(&k->cli->mem, "%s:%d %s", k->to.host, k->to.port, sentence).at;
	return e;
}

/* The wait for a ticket or token does not count towards the broker's deadline. */
static enum err fetch_credentials(struct kafka *k, const struct setup *s, int64_t *deadline_ms)
{
	int64_t began_ms = cli_now_ms();

	if (!s->exchange)
		return ERR_OK;
	if (s->exchange->ops->fetch(s->exchange, k->cli->timeout_ms)) {
		*deadline_ms += i64_min(cli_now_ms() - began_ms, INT64_MAX - *deadline_ms);
		return ERR_OK;
	}
	k->refusal = arena_printf(&k->cli->mem, "%s:%d needs a login, but %s does not respond",
				  k->to.host, k->to.port, setup_get_awaited(s))
			     .at;
	return ERR_DENIED;
}

static enum err run_setup(struct kafka *k, enum setup_step step, int64_t deadline_ms)
{
	struct setup_conf conf = client_authn_get_setup(k->cli);
	struct prng prng; /* not in cli->authn, which threads share */
	struct setup s;
	enum err e;

	if (getrandom(&prng, sizeof(prng), 0) != sizeof(prng))
		return ERR_IO;
	conf.host = k->to.host;
	setup_begin(&s, conf, &k->session, &prng, step);
	if (!(e = fetch_credentials(k, &s, &deadline_ms)))
		e = read_ahead(k, &s.mem, deadline_ms);
	while (!e && s.request)
		e = exchange_setup_request(k, &s, deadline_ms);
	setup_fini(&s);
	if (e) /* a connection that lacks a response is never reused */
		k->correlation_id++;
	return e;
}

static enum err renew_session(struct kafka *k, int64_t deadline_ms)
{
	int64_t now_ms = cli_now_ms(), wait_ms = k->session.renewable_at_us / 1000 - now_ms;

	if (!setup_is_expiring(&k->session, now_ms * 1000))
		return ERR_OK;
	if (wait_ms > 0)
		cli_sleep_ms(wait_ms);
	return run_setup(k, SETUP_SASL, deadline_ms);
}

enum err kafka_choose_version(struct kafka *k, int key, struct version_range wanted,
			      int64_t deadline_ms, int *version)
{
	enum err e;

	if (!k->session.has_versions && ((e = renew_session(k, deadline_ms)) ||
					 (e = run_setup(k, SETUP_VERSIONS, deadline_ms))))
		return e;
	*version = setup_choose_version(&k->session, key, wanted);
	return *version < 0 ? ERR_UNSUPPORTED : ERR_OK;
}

enum err kafka_dial(struct kafka *k, struct cli *cli, struct addr to, int64_t deadline_ms)
{
	int64_t dial_ms;
	enum err e;

	*k = (struct kafka){ .cli = cli, .fd = -1, .to = to, .opened_ms = cli_now_ms() };
	e = sock_dial(to, deadline_ms, &k->fd);
	dial_ms = cli_now_ms() - k->opened_ms;
	if (!e && dial_ms >= SLOW_DIAL_MS)
		k->allowance_ms = i64_min(dial_ms + ROUND_TRIPS * sock_get_round_trip_ms(k->fd),
					  ALLOWANCE_MAX_MS);
	if (!e && cli->tls)
		k->tls = tls_fd_new(cli->tls, k->fd, to.host);
	return e;
}

enum err kafka_open(struct kafka *k, struct cli *cli, struct addr to, int64_t deadline_ms)
{
	enum err e = kafka_dial(k, cli, to, deadline_ms);

	if (!e && cli->authn && (e = run_setup(k, SETUP_SASL, deadline_ms))) {
		k->refusal = kafka_refusal(k); /* that of TLS would be gone after the close */
		kafka_close(k);
	}
	return e;
}

const char *kafka_refusal(const struct kafka *k)
{
	const char *why = k->tls ? tls_fd_why(k->tls) : NULL;

	if (k->refusal)
		return k->refusal;
	return why ? arena_printf(&k->cli->mem, "%s:%d: %s", k->to.host, k->to.port, why).at : NULL;
}

void kafka_close(struct kafka *k)
{
	if (k->fd >= 0)
		close(k->fd);
	while (k->unread)
		drop_oldest_unread(k);
	tls_free(k->tls);
	k->tls = NULL;
	k->fd = -1;
}

enum err kafka_exchange(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	enum err e = kafka_send(k, c, deadline_ms);

	return e ? e : kafka_receive(k, c, deadline_ms);
}

enum err kafka_receive(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	struct str frame;
	struct reader r;
	int32_t id;
	enum err e;

	ASSERT(k->fd >= 0 && k->answered_id < k->correlation_id);
	if (k->unread) {
		frame = arena_str(&k->cli->mem, (struct str){ k->unread->bytes, k->unread->n });
		drop_oldest_unread(k);
	} else if ((e = receive_frame(k, &k->cli->mem, deadline_ms, &frame))) {
		return e;
	}
	explain(k, c->key, c->version, "<-", frame.n);
	reader_init(&r, frame.at, frame.n);
	if ((e = response_header_decode(&r, c->key, c->version, &id)))
		return e;
	/* Kafka answers a connection's requests in order, so two can be under way without a table
	 * of them. */
	if (id != ++k->answered_id)
		return ERR_CORRUPT;
	return schema_decode(c->out_schema, c->version, &r, &k->cli->mem, c->out);
}

enum err kafka_send(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	struct request_header h = { .api_key = (int16_t)c->key,
				    .api_version = (int16_t)c->version,
				    .client_id = STR("weir") };
	enum err e;

	ASSERT(k->fd >= 0);
	if ((e = renew_session(k, deadline_ms)))
		return e;
	h.correlation_id = ++k->correlation_id;
	return send_frame(k, c->key, c->version,
			  request_frame(k->cli->bufs, &h, c->in_schema, c->in), deadline_ms);
}
