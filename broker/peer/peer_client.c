/* peer_client.c - calls wait in `waiting` for a connection, then their numbers stand in `due` for
 * the answers, oldest first.
 *
 *   RESTING <-> DIALLING -> UP       a failure of any kind leads to RESTING, or to IDLE when
 *      \--- IDLE <---/----/          nothing waits and nobody wants the connection for itself
 *
 * DIALLING lasts until we are logged in, where the other side wants that (setup.h).
 *
 * Callbacks may end the remote: whoever runs one holds it (`n_held`), and it is freed when the last
 * has returned. */
#include "broker/peer/peer_client.h"

#include "common/base/log.h"
#include "common/client/setup.h"
#include "common/env/tls.h"
#include "kafka/apis.h"

#define ASLEEP_US 500000 /* a timer that is later than this: we stood still, not the other side */
#define TICKET_MS 10000
#define NO_TICKET "no ticket: the KDC does not respond"
#define DOUBLINGS_MAX 3

enum state { IDLE, DIALLING, UP, RESTING };
struct due {
	struct peer_call *call; /* NULL: nobody waits any more */
	int16_t key, version;
	int32_t correlation_id;
	int64_t at_us;
};
struct peer_client {
	struct env *env;
	struct peer_conf conf;
	void *arg;
	enum state state;
	struct peer_addr address;
	struct conn *conn;
	struct setup setup;
	struct setup_session session; /* that of the brokers' own user does not expire */
	struct timer rest;
	struct timer patience; /* set while something is due, and looked at when it fires */
	int64_t rest_ms;
	int n_doublings; /* of conf.patience_ms */
	int64_t down_us; /* since when it has not been up */
	int32_t last_id;
	struct list waiting; /* for a connection */
	struct list ending;  /* their connection has ended, and they are being told */
	struct due *due;     /* oldest first */
	int32_t n_due, cap_due;
	const char *tls_refusal, *sasl_refusal; /* the connection's, while its end is reported */
	int n_held;
	bool is_over;
};

static void post(struct peer_client *, struct peer_call *);
static bool dial(struct peer_client *);
static void send_call(struct peer_client *, struct peer_call *);
static void on_up(void *arg, struct conn *);
static void end_setup(struct peer_client *);
static void begin(struct peer_client *);
static void on_frame(void *arg, struct conn *, struct buf *);
static void hear(struct peer_client *, struct buf *);
static enum err take_answer(struct peer_client *, const struct buf *, struct reader *,
			    struct peer_call **);
static void on_down(void *arg, struct conn *, enum err why);
static void on_rest(void *arg);
static void on_patience(void *arg);
static void on_timeout(void *arg);
static void rest(struct peer_client *, enum err why);
static void fail(struct peer_client *, enum err why, bool is_lost);
static void end_all(struct peer_client *, enum err);
static void forget(struct peer_call *);
static void release(struct peer_client *);

static const struct conn_events events = { .up = on_up, .frame = on_frame, .down = on_down };

struct peer_client *peer_client_new(struct env *env, const struct peer_conf *conf, void *arg)
{
	struct peer_client *r = mem_alloc(sizeof(*r));

	r->env = env;
	r->conf = *conf;
	r->arg = arg;
	r->down_us = env_mono_us(env);
	r->rest_ms = PEER_REST_MIN_MS;
	list_init(&r->waiting);
	list_init(&r->ending);
	timer_init(&r->rest, on_rest, r);
	timer_init(&r->patience, on_patience, r);
	if (conf->up && !dial(r))
		rest(r, ERR_NOT_FOUND);
	return r;
}

void peer_client_free(struct peer_client *r)
{
	if (!r)
		return;
	if (r->conn)
		r->env->peers->close(r->conn);
	r->conn = NULL;
	end_setup(r);
	timer_clear(r->env, &r->rest);
	timer_clear(r->env, &r->patience);
	for (int32_t i = 0; i < r->n_due; i++)
		forget(r->due[i].call);
	LIST_FOR (c, &r->waiting, struct peer_call, node)
		forget(c);
	LIST_FOR (c, &r->ending, struct peer_call, node)
		forget(c);
	r->is_over = true;
	r->n_held++;
	release(r);
}

bool peer_is_up(const struct peer_client *r)
{
	return r->state == UP;
}

int64_t peer_get_heard_us(const struct peer_client *r)
{
	return r->conn ? r->env->peers->heard_us(r->conn) : 0;
}

int64_t peer_get_silence_ms(const struct peer_client *r)
{
	int64_t now_us = env_mono_us(r->env);

	if (r->state != UP)
		return (now_us - r->down_us) / 1000;
	return r->n_due > 0 ? (now_us - i64_max(r->due[0].at_us, peer_get_heard_us(r))) / 1000 : 0;
}

static int64_t get_timeout_ms(const struct peer_client *r)
{
	return r->conf.patience_ms << r->n_doublings;
}

const char *peer_get_tls_refusal(const struct peer_client *r)
{
	return r->tls_refusal;
}

const char *peer_get_sasl_refusal(const struct peer_client *r)
{
	return setup_get_awaited(&r->setup) ? NO_TICKET : r->sasl_refusal;
}

void peer_retry_now(struct peer_client *r)
{
	if (r->state != RESTING)
		return;
	r->rest_ms = PEER_REST_MIN_MS;
	timer_after_ms(r->env, &r->rest, 0);
}

void peer_restart(struct peer_client *r, enum err why)
{
	if (!r->conn)
		return;
	r->env->peers->close(r->conn);
	fail(r, why, false);
}

/* ---- calls ----------------------------------------------------------------------------------- */

void peer_send(struct peer_client *r, struct peer_call *c, int key, int version, const void *in)
{
	struct request_header head = { .api_key = (int16_t)key,
				       .api_version = (int16_t)version,
				       .correlation_id = r->last_id,
				       .client_id = r->conf.name,
				       .who = c->who };

	ASSERT(str_null(c->who.principal) || api_flexible(key, version));
	r->last_id = r->last_id == INT32_MAX ? 0 : r->last_id + 1;
	c->frame = request_frame(r->env->bufs, &head, api_find(key)->request, in);
	c->key = head.api_key;
	c->version = head.api_version;
	c->correlation_id = head.correlation_id;
	post(r, c);
}

/* What cannot be sent fails by its timeout, set to now: done never runs inside peer_send. */
static void post(struct peer_client *r, struct peer_call *c)
{
	ASSERT(!c->remote && !r->is_over);
	c->remote = r;
	c->is_due = false;
	c->failure = c->frame ? ERR_TIMEOUT : ERR_LIMIT;
	timer_init(&c->timeout, on_timeout, c);
	if (c->timeout_ms > 0 || !c->frame)
		timer_after_ms(r->env, &c->timeout, c->frame ? c->timeout_ms : 0);
	list_push_back(&r->waiting, &c->node);
	if (!c->frame)
		return;
	if (r->state == UP)
		send_call(r, c);
	else if (r->state == IDLE && !dial(r))
		rest(r, ERR_NOT_FOUND);
}

static void send_frame(struct peer_client *r, struct buf *frame)
{
	struct span out = { .buf = frame,
			    .at = sizeof(int32_t), /* the seam puts the size in front */
			    .n = (int64_t)frame->len - (int64_t)sizeof(int32_t) };

	r->env->peers->send(r->conn, &out, 1);
}

static void send_call(struct peer_client *r, struct peer_call *c)
{
	struct buf *frame = c->frame;

	list_remove(&c->node);
	if (r->n_due == r->cap_due) {
		r->cap_due = r->cap_due ? 2 * r->cap_due : 4;
		r->due = mem_grow(r->due, sizeof(*r->due) * (size_t)r->cap_due);
	}
	r->due[r->n_due++] = (struct due){ .call = c,
					   .key = c->key,
					   .version = c->version,
					   .correlation_id = c->correlation_id,
					   .at_us = env_mono_us(r->env) };
	c->is_due = true;
	c->frame = NULL;
	if (!r->patience.set)
		timer_after_ms(r->env, &r->patience, get_timeout_ms(r));
	send_frame(r, frame);
}

/* No done for this one; its answer will be dropped. */
static void forget(struct peer_call *c)
{
	struct peer_client *r = c ? c->remote : NULL;

	if (!r)
		return;
	for (int32_t i = 0; c->is_due && i < r->n_due; i++)
		if (r->due[i].call == c)
			r->due[i].call = NULL;
	list_remove(&c->node);
	timer_clear(r->env, &c->timeout);
	buf_put(c->frame);
	c->frame = NULL;
	c->remote = NULL;
}

void peer_cancel(struct peer_call *c)
{
	forget(c);
}

static void end(struct peer_call *c, enum err e, struct reader *answer)
{
	forget(c);
	c->done(c, e, answer);
}

static void on_timeout(void *arg)
{
	struct peer_call *c = arg;
	struct peer_client *r = c->remote;

	r->n_held++;
	end(c, c->failure, NULL);
	release(r);
}

/* ---- the connection -------------------------------------------------------------------------- */

static struct tls_context *get_tls(const struct peer_client *r)
{
	return r->conf.is_foreign ? r->conf.tls : r->env->to_brokers;
}

static bool dial(struct peer_client *r)
{
	struct tls_context *tls = get_tls(r);

	if (!r->conf.find(r->arg, &r->address))
		return false;
	r->state = DIALLING;
	r->conn = r->env->peers->dial(r->env, &r->address, &events, r);
	if (tls)
		r->env->peers->tls->dial(r->conn, tls);
	return true;
}

static void send_setup_request(void *arg)
{
	struct peer_client *r = arg;

	send_frame(r, setup_encode_request(&r->setup, r->env->bufs));
	timer_after_ms(r->env, &r->patience, get_timeout_ms(r));
}

static void on_up(void *arg, struct conn *conn)
{
	struct peer_client *r = arg;
	const struct sasl_peer *as = r->env->as_peer;
	struct setup_conf conf = { .software = "broker",
				   .subject = "this broker",
				   .origin = "the brokers' options",
				   .mechanism_option = "sasl.mechanism.inter.broker.protocol" };

	(void)conn;
	if (r->conf.is_foreign || !as) {
		begin(r);
		return;
	}
	conf.login = (struct setup_login){ as->mechanism, as->user, as->password, false };
	conf.provider = as->provider;
	conf.host = r->address.host;
	setup_begin(&r->setup, conf, &r->session, &r->env->prng, SETUP_SASL);
	if (as->provider)
		timer_after_ms(r->env, &r->patience, TICKET_MS);
	setup_fetch_credentials(&r->setup, r->env, send_setup_request, r);
}

static void end_setup(struct peer_client *r)
{
	if (r->setup.session)
		timer_clear(r->env, &r->patience);
	setup_fini(&r->setup);
}

static void continue_setup(struct peer_client *r, const struct buf *frame)
{
	char sentence[SETUP_WHY_BYTES];
	struct text why;

	text_init(&why, sentence, sizeof(sentence));
	text_printf(&why, "it ");
	if (setup_take_frame(&r->setup, (struct str){ (const char *)frame->at, frame->len },
			     env_mono_us(r->env), &why)) {
		if (!r->conf.is_quiet)
			log_warn(r->conf.area, "authentication to another broker failed",
				 F_I64("broker", r->conf.broker),
				 F_STR("user", r->env->as_peer->user), F_Z("why", sentence));
		r->sasl_refusal = sentence;
		peer_restart(r, ERR_DENIED);
		r->sasl_refusal = NULL;
	} else if (r->setup.request) {
		send_setup_request(r);
	} else {
		end_setup(r);
		begin(r);
	}
}

static void begin(struct peer_client *r)
{
	r->state = UP;
	LIST_FOR (c, &r->waiting, struct peer_call, node)
		if (c->frame)
			send_call(r, c);
	if (r->conf.up)
		r->conf.up(r->arg);
}

static void on_frame(void *arg, struct conn *conn, struct buf *frame)
{
	struct peer_client *r = arg;

	r->n_held++;
	if (r->setup.request)
		continue_setup(r, frame);
	else
		hear(r, frame);
	buf_put(frame);
	if (r->conn == conn && r->state == UP)
		r->rest_ms = PEER_REST_MIN_MS;
	release(r);
}

static void hear(struct peer_client *r, struct buf *frame)
{
	struct peer_call *c;
	struct reader answer;
	enum err e = take_answer(r, frame, &answer, &c);

	if (e) {
		peer_restart(r, e);
	} else if (c) {
		c->answer = frame;
		end(c, ERR_OK, &answer);
	}
}

/* Answers come in the order of the requests; a correlation id out of line ends the connection. */
static enum err take_answer(struct peer_client *r, const struct buf *frame, struct reader *answer,
			    struct peer_call **c)
{
	const struct due *d = r->due;
	int32_t correlation_id;

	if (r->n_due == 0)
		return ERR_CORRUPT;
	reader_init(answer, frame->at, frame->len);
	if (response_header_decode(answer, d->key, d->version, &correlation_id) ||
	    correlation_id != d->correlation_id)
		return ERR_CORRUPT;
	if (r->n_doublings > 0 && env_mono_us(r->env) - d->at_us < r->conf.patience_ms * 1000) {
		r->n_doublings = 0;
		timer_after_ms(r->env, &r->patience, get_timeout_ms(r));
	}
	*c = d->call;
	memmove(r->due, r->due + 1, sizeof(*d) * (size_t)--r->n_due);
	if (*c)
		(*c)->is_due = false;
	return ERR_OK;
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct peer_client *r = arg;

	r->n_held++;
	r->tls_refusal = get_tls(r) ? r->env->peers->tls->get_refusal(conn) : NULL;
	fail(r, why, r->state == UP);
	r->tls_refusal = NULL;
	release(r);
}

static void on_rest(void *arg)
{
	struct peer_client *r = arg;

	if (!r->conf.up && list_empty(&r->waiting)) {
		r->state = IDLE;
		return;
	}
	if (dial(r))
		return;
	r->n_held++;
	rest(r, ERR_NOT_FOUND);
	end_all(r, ERR_NOT_FOUND);
	release(r);
}

static void time_out_connection(struct peer_client *r)
{
	r->n_doublings = i32_min(r->n_doublings + 1, DOUBLINGS_MAX);
	peer_restart(r, ERR_TIMEOUT);
}

static void on_patience(void *arg)
{
	struct peer_client *r = arg;
	int64_t now_us = env_mono_us(r->env), since_us = now_us;
	int64_t patience_us = get_timeout_ms(r) * 1000;

	if (setup_get_awaited(&r->setup) && !r->conf.is_quiet)
		log_warn(r->conf.area, "no ticket for another broker: the KDC does not respond",
			 F_I64("broker", r->conf.broker));
	if (r->setup.request) {
		time_out_connection(r);
		return;
	}
	if (r->state != UP || r->n_due == 0)
		return;
	if (now_us - r->patience.at_us < ASLEEP_US)
		since_us = i64_max(r->due[0].at_us, r->env->peers->heard_us(r->conn));
	if (now_us - since_us < patience_us) {
		r->env->ops->timer_set(r->env, &r->patience, since_us + patience_us);
		return;
	}
	if (r->rest_ms == PEER_REST_MIN_MS)
		log_warn(r->conf.area, "the broker does not answer, connecting again",
			 F_I64("broker", r->conf.broker), F_I64("ms", (now_us - since_us) / 1000));
	time_out_connection(r);
}

/* ---- ends ------------------------------------------------------------------------------------ */

static void rest(struct peer_client *r, enum err why)
{
	log_debug(r->conf.area, "resting", F_I64("broker", r->conf.broker),
		  F_Z("why", err_text(why)), F_I64("ms", r->rest_ms));
	end_setup(r);
	if (r->state == UP)
		r->down_us = env_mono_us(r->env);
	r->state = RESTING;
	r->conn = NULL;
	timer_after_ms(r->env, &r->rest, r->rest_ms);
	r->rest_ms = i64_min(2 * r->rest_ms, PEER_REST_MAX_MS);
}

static void fail(struct peer_client *r, enum err why, bool is_lost)
{
	r->n_held++;
	rest(r, why);
	end_all(r, why);
	if (!r->is_over && r->conf.down)
		r->conf.down(r->arg, why, is_lost);
	release(r);
}

/* Only those of now: who is told may ask again, and that waits for the next connection. */
static void end_all(struct peer_client *r, enum err why)
{
	struct peer_call *c;

	for (int32_t i = 0; i < r->n_due; i++)
		if (r->due[i].call) {
			r->due[i].call->is_due = false;
			list_push_back(&r->ending, &r->due[i].call->node);
		}
	r->n_due = 0;
	LIST_FOR (w, &r->waiting, struct peer_call, node) {
		list_remove(&w->node);
		list_push_back(&r->ending, &w->node);
	}
	while ((c = LIST_FIRST(&r->ending, struct peer_call, node)))
		end(c, why, NULL);
}

static void release(struct peer_client *r)
{
	if (--r->n_held > 0 || !r->is_over)
		return;
	mem_free(r->due);
	mem_free(r);
}
