/* client.c - one connection: frames become requests, requests run in order, replies leave in order.
 *
 *   on_frame -> client_read -> waiting -> pump: start (phase 1: handler) -> started ... req_done
 *   (phase 2) -> reply
 *
 *   pump sends what is done at the head of `started` and starts what may start (may_start): alone,
 *   or together with others that overlap.  A request that waits behind a long poll ends it (hurry).
 *
 *   admit decides whether the connection is read: bytes of requests in flight on the connection and
 *   on the shard, output not yet taken by the kernel, and whether it is ending.
 *
 * A connection that closes lets its running requests go on without a client: their parts may be on
 * other shards, and their memory is theirs until req_done. */
#include "broker/client/client.h"

#include <stdatomic.h>

#include "broker/client/quota/charge.h"
#include "broker/client/client_label.h"
#include "broker/client/client_limits.h"
#include "broker/client/request_audit.h"
#include "broker/client/request_meter.h"
#include "broker/authn/authn.h"
#include "broker/client/authz.h"
#include "broker/shard/serve/pinned_files.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/tls.h"
#include "kafka/apis.h"

/* Unsent output beyond this stops new requests.  The others: what a request may become with its
 * reply; how many finished requests a shard keeps for reuse. */
#define OUTPUT_BYTES_MAX ((int64_t)64 << 20)
#define ARENA_BYTES_MAX ((size_t)1 << 30) /* what a handler makes of a whole request fits */
#define FREE_REQS_MAX 256
#define DRAIN_MS 300        /* what is unanswered then is cut off */
#define BUSY_MS 30          /* since it asked: it will soon ask again */
#define IMAGE_WAIT_MS 1000  /* of a request, for the broker's first metadata */
#define HEAVY_MS 10000      /* after a produce has waited for write-back */
#define REFUSED_MS_MAX 1000 /* a connection too many of an address, before it is closed */

static void on_up(void *arg, struct conn *);
static bool on_large_frame(void *arg, struct conn *, uint32_t bytes);
static void on_frame(void *arg, struct conn *, struct buf *);
static void end_reservation(struct client *);
static void resume_paused(struct clients *, const struct client *except);
static void on_down(void *arg, struct conn *, enum err why);
static void on_drained(void *arg, struct conn *);
static struct req *req_new(struct client *, struct buf *frame);
static void req_free(struct req *);
static bool is_turned_away(const struct req *);
static bool lacks_image(const struct req *);
static void refuse(struct req *);
static void pump(struct client *);
static void hurry(struct req *);
static bool may_start(const struct client *, const struct req *);
static bool is_greeting(int16_t key);
static void start(struct req *);
static void reply(struct client *, struct req *);
static void admit(struct client *);
static void note_throttling(struct client *, const struct req *);
static void client_free(struct client *);
static struct req *first_of(const struct list *);
static void on_drain(void *arg);

static const struct conn_events events = { .up = on_up,
					   .admit = on_large_frame,
					   .frame = on_frame,
					   .down = on_down,
					   .drained = on_drained };

/* By the port that it has come to: it decides which of a broker's addresses this client is told,
 * and what it may say.  Two may have one port, on several addresses of the machine.  Where ports
 * are passed on, the advertised one may be all that a test knows. */
static int32_t listener_of(const struct shard *s, struct conn *conn)
{
	const struct broker_conf *c = s->broker->conf;
	struct peer_addr at;
	int32_t found = -1;

	s->env->peers->local_addr(conn, &at);
	for (int32_t i = 0; i < c->n_listeners; i++) {
		const struct peer_addr *bind = &c->listener[i].bind;

		if (bind->port == at.port && strcmp(bind->host, at.host) == 0)
			return i;
		found = found < 0 && bind->port == at.port ? i : found;
	}
	for (int32_t i = 0; found < 0 && i < c->n_listeners; i++)
		found = c->listener[i].advertised.port == at.port ? i : found;
	return i32_max(found, 0);
}

/* TLS is agreed on.  With SASL_SSL it is the login that says who somebody is. */
static void on_up(void *arg, struct conn *conn)
{
	struct client *c = arg;
	struct shard *s = c->home->shard;

	if (!str_eq(s->broker->conf->listener[c->listener].protocol, STR("SSL")))
		return;
	caller_put(c->caller);
	c->caller = caller_from(s->env, conn, s->env->peers->tls->peer_name(conn));
	request_audit_record_tls_login(c, NULL);
}

void clients_accept(void *arg, struct env *env, struct conn *conn)
{
	struct broker *b = arg;
	struct shard *s = b->shards[env->id];
	int64_t pause_ms, delay_ms = 0;
	struct client *c;

	if (s->clients->is_stopping) {
		env->peers->close(conn);
		return;
	}
	c = mem_alloc(sizeof(*c));
	c->home = s->clients;
	c->conn = conn;
	c->heard_ms = c->connected_ms = env_mono_ms(env);
	c->port = caller_port(env, conn);
	c->listener = listener_of(s, conn);
	c->caller = caller_from(env, conn, (struct str){ 0 });
	list_init(&c->started);
	list_init(&c->waiting);
	list_init(&c->paused);
	if (!client_limits_enter(b->limits, c, &delay_ms)) {
		env->peers->close(conn);
		caller_put(c->caller);
		mem_free(c);
		return;
	}
	list_push_back(&s->clients->all, &c->node);
	metric_add(&s->counts.connections, 1);
	c->authn = authn_new(c);
	client_bind(c);
	if ((pause_ms = charge_connection(c)) > 0) {
		client_limits_log_rejection(b->limits, c, "the quota connection_creation_rate");
		client_turn(c, CLIENT_ENDING);
		client_throttle(c, i64_min(pause_ms, REFUSED_MS_MAX));
		pump(c);
	} else if (delay_ms > 0) {
		client_throttle(c, delay_ms);
		pump(c);
	}
}

void client_bind(struct client *c)
{
	c->home->shard->env->peers->bind(c->conn, &events, c, authn_frame_max(c));
}

void client_turn(struct client *c, enum client_state to)
{
	ASSERT(to >= c->state || (c->state == CLIENT_MOVING && to == CLIENT_AT_HOME));
	c->state = to;
}

/* ---- frames ---------------------------------------------------------------------------------- */

static void on_frame(void *arg, struct conn *conn, struct buf *frame)
{
	struct client *c = arg;
	int64_t now_us, was_heard_ms = c->heard_ms;
	struct req *q;
	enum err e;

	(void)conn;
	now_us = env_mono_us(c->home->shard->env);
	c->heard_ms = now_us / 1000;
	end_reservation(c);
	if (c->state >= CLIENT_ENDING) {
		buf_put(frame);
		return;
	}
	q = req_new(c, frame);
	q->at_us = now_us;
	if ((e = client_read(q)))
		client_tell_refused(q, e);
	if (e || is_turned_away(q)) {
		refuse(q);
		return;
	}
	/* A client polls for good once it has seen the API; that must not keep an idle connection
	 * open after the last subscription is gone. */
	if (q->head.api_key == API_GET_TELEMETRY_SUBSCRIPTIONS && q->shard->image &&
	    q->shard->image->n_subscriptions == 0)
		c->heard_ms = was_heard_ms;
	if (lacks_image(q) && !c->home->image_wait.set)
		timer_after_ms(q->shard->env, &c->home->image_wait, IMAGE_WAIT_MS);
	if (list_empty(&c->waiting) && !c->is_clogged && may_start(c, q))
		q->timing.started_us = now_us;
	list_push_back(&c->waiting, &q->node);
	pump(c);
}

/* An isolated broker (replication/isolation.h) still serves the probes of other brokers, and
 * `weir`, which must be able to inspect the last broker of a cluster.  It closes the connection,
 * because after an error code clients would request metadata from it again. */
static bool is_turned_away(const struct req *q)
{
	int16_t key = q->head.api_key;

	if (q->shard->clients->is_image_overdue && lacks_image(q))
		return true;
	if (!atomic_load(&q->shard->broker->is_isolated) || is_greeting(key) ||
	    key == API_DESCRIBE_CLUSTER)
		return false;
	return key == API_PRODUCE || !str_eq(q->head.client_id, STR("weir"));
}

/* What was asked before it is still answered; then the connection goes. */
static void refuse(struct req *q)
{
	struct client *c = q->client;

	req_free(q);
	client_turn(c, CLIENT_ENDING);
	pump(c);
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct client *c = arg;

	(void)conn;
	if (why == ERR_DENIED)
		request_audit_record_tls_login(c, "the handshake or the certificate was refused");
	request_meter_end_send(c, true);
	client_free(c);
}

static void release_pinned_files(struct client *c)
{
	pinned_files_add(c->home->shard->broker, -c->n_pinned_files);
	c->n_pinned_files = 0;
}

/* The connection is gone already.  Running requests go on without a client. */
static void client_free(struct client *c)
{
	struct req *q;

	request_meter_end_send(c, false);
	release_pinned_files(c);
	if (c->farewell)
		c->farewell(c, c->farewell_arg);
	client_limits_leave(c->home->shard->broker->limits, c);
	metric_add(&c->home->shard->counts.connections, -1);
	if (c->throttled_until_ms)
		timer_clear(c->home->shard->env, &c->throttle);
	charge_leave(c);
	list_remove(&c->node);
	list_remove(&c->paused);
	while ((q = first_of(&c->started)) || (q = first_of(&c->waiting))) {
		list_remove(&q->node);
		if (q->state == REQ_RUNNING) {
			c->home->bytes -= q->frame->len;
			q->client = NULL;
			hurry(q);
		} else {
			request_meter_note_abandoned(q);
			req_free(q);
		}
	}
	if (c->home->table->close)
		c->home->table->close(c);
	end_reservation(c);
	resume_paused(c->home, c);
	authn_free(c->authn);
	mem_free(c->label);
	caller_put(c->caller);
	mem_free(c);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* From the shard's free list: a steady state makes no request from the heap. */
static struct req *req_take(struct clients *a)
{
	struct req *q = LIST_FIRST(&a->free_reqs, struct req, node);

	if (q) {
		list_remove(&q->node);
		a->n_free--;
	} else {
		q = mem_alloc(sizeof(*q));
		arena_init(&q->arena, ARENA_BYTES_MAX);
	}
	list_init(&q->node);
	q->client = NULL;
	q->shard = a->shard;
	q->frame = NULL;
	q->head = (struct request_header){ .api_key = -1 };
	q->timing = (struct request_timing){ 0 };
	q->state = REQ_QUEUED;
	q->answer = ANSWER_WITH_REPLY;
	q->is_lapped = q->has_partitions = false;
	atomic_init(&q->is_throttled, false);
	q->busy_us = q->n_fetched = 0;
	q->in = q->out = q->work = NULL;
	q->image = NULL;
	q->withheld = NULL;
	q->audit = NULL;
	q->n_denials = q->n_denied_checks = 0;
	q->hurry = q->release = NULL;
	return q;
}

static struct req *req_new(struct client *c, struct buf *frame)
{
	struct req *q = req_take(c->home);

	q->client = c;
	q->caller = caller_get(c->caller);
	q->port = c->port;
	q->frame = frame;
	c->home->bytes += frame->len;
	c->bytes += frame->len;
	return q;
}

struct req *req_own(struct shard *s, void (*release)(struct req *))
{
	struct req *q = req_take(s->clients);

	q->caller = caller_new((struct who){ STR("the broker itself"), STR("") });
	q->caller->is_broker = true;
	q->release = release;
	q->state = REQ_RUNNING;
	req_new_image(q);
	list_push_back(&s->clients->own, &q->node);
	return q;
}

static void req_free(struct req *q)
{
	struct clients *a = q->shard->clients;

	list_remove(&q->node);
	request_audit_end(q);
	if (q->release)
		q->release(q);
	if (q->client) {
		q->client->bytes -= q->frame->len;
		a->bytes -= q->frame->len;
	}
	caller_put(q->caller);
	buf_put(q->frame);
	image_put(q->image);
	arena_reset(&q->arena);
	if (a->n_free < FREE_REQS_MAX) {
		list_push_front(&a->free_reqs, &q->node);
		a->n_free++;
		return;
	}
	arena_fini(&q->arena);
	mem_free(q);
}

/* Reads the clock only if the response cannot leave at once. */
static void mark_done(struct req *q)
{
	const struct client *c = q->client;

	q->state = REQ_DONE;
	if (c && (c->is_clogged || first_of(&c->started) != q))
		q->timing.done_us = env_mono_us(q->shard->env);
}

/* A request without a client has nobody to answer. */
void req_done(struct req *q)
{
	struct client *c = q->client;

	ASSERT(q->state == REQ_RUNNING);
	mark_done(q);
	if (!c && q->frame)
		request_meter_note_abandoned(q);
	if (!c)
		req_free(q);
	else
		pump(c);
}

/* Starts what may start and sends what may leave, until neither moves.  Handlers that answer at
 * once come back here through their return value, never by recursion. */
static void pump(struct client *c)
{
	struct req *head, *q;

	if (c->is_pumping)
		return;
	c->is_pumping = true;
	for (bool moved = true; moved && !c->is_clogged;) {
		moved = false;
		while ((head = first_of(&c->started)) && head->state == REQ_DONE) {
			list_remove(&head->node);
			note_throttling(c, head);
			reply(c, head);
			moved = true;
		}
		while ((q = first_of(&c->waiting)) && may_start(c, q)) {
			list_remove(&q->node);
			list_push_back(&c->started, &q->node);
			start(q);
			moved = true;
		}
		if (q && (head = first_of(&c->started))) {
			hurry(head);
			moved |= head->state == REQ_DONE;
		}
		c->is_clogged = c->home->shard->env->peers->pending(c->conn) > OUTPUT_BYTES_MAX;
	}
	c->is_pumping = false;
	if (c->state >= CLIENT_ENDING && !c->throttled_until_ms && !first_of(&c->started) &&
	    !first_of(&c->waiting)) {
		c->home->shard->env->peers->finish(c->conn);
		client_free(c);
		return;
	}
	if (c->state == CLIENT_MOVING && !c->is_clogged && !c->throttled_until_ms &&
	    list_empty(&c->started)) {
		client_move(c);
		return;
	}
	note_throttling(c, first_of(&c->started));
	admit(c);
}

void client_arrived(struct client *c)
{
	if (!c->home->is_stopping && !atomic_load(&c->home->shard->broker->is_isolated)) {
		client_resume(c);
		return;
	}
	client_close(c);
}

void client_resume(struct client *c)
{
	charge_rest(c->home);
	pump(c);
}

/* Until the first image nobody knows anything here; clients wait for it rather than be told that
 * the cluster is empty. */
static void image_adopted(struct shard *s)
{
	timer_clear(s->env, &s->clients->image_wait);
	LIST_FOR (c, &s->clients->all, struct client, node)
		client_resume(c);
}

/* The controller refuses this broker or cannot be reached, perhaps for good.  A closed connection
 * sends a client to its next bootstrap server at once. */
static void on_image_overdue(void *arg)
{
	struct clients *a = arg;

	log_info("client", "no metadata from a controller yet: closing client connections");
	a->is_image_overdue = true;
	LIST_FOR (c, &a->all, struct client, node)
		if (!list_empty(&c->waiting))
			client_close(c);
}

/* A long poll holds up what its client sent after it: end it, as far as it can be. */
static void hurry(struct req *q)
{
	void (*fn)(struct req *) = q->hurry;

	q->hurry = NULL;
	if (fn && q->state == REQ_RUNNING)
		fn(q);
}

/* ApiVersions 5 asks "are you of my cluster?" (KIP-1242), which is known by the first image.  Told
 * no by the coordinator of its transaction, the Java client sleeps for request.timeout.ms. */
static bool lacks_image(const struct req *q)
{
	if (q->shard->image)
		return false;
	/* No image will come before a recovery, and `weir` needs this broker's help for that. */
	if (q->head.api_key == API_WEIR_CONTROL)
		return !atomic_load(&q->shard->broker->has_refused_metadata);
	return q->head.api_key != API_API_VERSIONS || q->head.api_version >= 5;
}

/* Kafka runs one request of a connection at a time.  Produces may overlap, because their batches
 * keep their order by themselves (call.h); nothing runs while the connection is moving. */
static bool may_start(const struct client *c, const struct req *q)
{
	const struct req *before = first_of(&c->started);

	if (c->state == CLIENT_MOVING || c->throttled_until_ms || lacks_image(q))
		return false;
	/* One that does not overlap runs alone, so the first that runs speaks for all. */
	return !before || (q->api->flags == API_OVERLAPS && before->api->flags == API_OVERLAPS);
}

static struct req *first_of(const struct list *l)
{
	return LIST_FIRST(l, struct req, node);
}

static bool is_greeting(int16_t key)
{
	return key == API_API_VERSIONS || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE;
}

/* The image is taken here, so one request sees one state of the cluster from beginning to end. */
static void start(struct req *q)
{
	struct client *c = q->client;

	if (!q->timing.started_us)
		q->timing.started_us = env_mono_us(q->shard->env);
	q->state = REQ_RUNNING;
	req_new_image(q);
	request_audit_begin(q);
	if ((authz_applies(q) && !c->home->table->admit(q)) || q->api->handle(q) == API_DONE)
		mark_done(q);
	else
		charge_wait(q);
	if (c->state != CLIENT_NEW)
		return;
	client_label_set_id(c, q->head.client_id);
	if (!is_greeting(q->head.api_key))
		client_turn(c, CLIENT_AT_HOME);
}

void req_new_image(struct req *q)
{
	image_put(q->image);
	q->image = q->shard->image ? image_get(q->shard->image) : NULL;
}

/* acks=0 leaves in silence; a refused one closes the connection, as in Kafka. */
static void reply(struct client *c, struct req *q)
{
	struct shard *s = c->home->shard;
	int64_t now_us = env_mono_us(s->env), pause_ms = charge_reply(q, now_us), added_ms = 0;
	struct writer w;

	metric_time(&s->counts.requests[q->wire - kafka_apis], now_us - q->at_us);
	if (authz_applies(q))
		c->home->table->complete(q);
	if (pause_ms > 0 && c->state < CLIENT_ENDING) {
		client_tell_throttled(q, pause_ms);
		added_ms = client_throttle(c, pause_ms);
	}
	if (q->answer == ANSWER_BY_CLOSING) {
		client_turn(c, CLIENT_MUTE);
	} else if (q->answer == ANSWER_BARE) {
		authn_reply_bare(q);
	} else if (q->answer == ANSWER_WITH_REPLY && c->state != CLIENT_MUTE) {
		writer_init(&w, c->home->shard->env->bufs, 256);
		response_begin(&w, q->head.api_key, q->head.api_version, q->head.correlation_id);
		schema_encode(q->wire->response, q->head.api_version, q->out, &w);
		client_send(q, &w);
		writer_fini(&w);
	}
	request_meter_note_response(q, now_us, added_ms);
	req_free(q);
}

/* ---- admission ------------------------------------------------------------------------------- */

static bool is_heavy(const struct client *c)
{
	return c->heavy_until_ms > 0 && env_mono_ms(c->home->shard->env) < c->heavy_until_ms;
}

/* Clients that write faster than a disk leave half of the bytes to the others. */
static bool is_shard_full(const struct client *c)
{
	const struct broker *b = c->home->shard->broker;

	return c->home->bytes > b->conf->queued_bytes_max / b->n_shards / (is_heavy(c) ? 2 : 1);
}

static void note_throttling(struct client *c, const struct req *q)
{
	if (!q || !atomic_load(&q->is_throttled))
		return;
	if (!is_heavy(c))
		list_remove(&c->paused);
	c->heavy_until_ms = env_mono_ms(c->home->shard->env) + HEAVY_MS;
}

static bool on_large_frame(void *arg, struct conn *conn, uint32_t bytes)
{
	struct client *c = arg;

	(void)conn;
	if (is_shard_full(c)) {
		c->awaits_memory = true;
		admit(c);
		return false;
	}
	c->reserved_bytes = bytes;
	c->home->bytes += bytes;
	return true;
}

static void end_reservation(struct client *c)
{
	c->home->bytes -= c->reserved_bytes;
	c->reserved_bytes = 0;
}

static void resume_list(struct list *paused, const struct client *except)
{
	struct client *other;

	while ((other = LIST_FIRST(paused, struct client, paused)) && !is_shard_full(other)) {
		list_remove(&other->paused);
		if (other != except)
			admit(other);
	}
}

static void resume_paused(struct clients *a, const struct client *except)
{
	resume_list(&a->paused, except);
	resume_list(&a->paused_heavy, except);
}

/* Bytes are counted when a frame is admitted or read, and given back when its request is freed.
 * A full shard still reads the frames that it has admitted, and one small request of each idle
 * connection: the produces that fill it may be waiting for the fetches of followers. */
static void admit(struct client *c)
{
	const struct broker_conf *conf = c->home->shard->broker->conf;
	bool waits =
		is_shard_full(c) && c->reserved_bytes == 0 && (c->bytes > 0 || c->awaits_memory);
	bool pause = waits || c->bytes > conf->conn_bytes_max || c->is_clogged ||
		     c->state >= CLIENT_ENDING || c->throttled_until_ms;

	c->awaits_memory &= waits;
	resume_paused(c->home, c);
	if (waits && list_empty(&c->paused))
		list_push_back(is_heavy(c) ? &c->home->paused_heavy : &c->home->paused, &c->paused);
	if (pause != c->is_paused) {
		c->is_paused = pause;
		c->home->shard->env->peers->pause(c->conn, pause);
	}
}

static void on_drained(void *arg, struct conn *conn)
{
	struct client *c = arg;

	(void)conn;
	request_meter_end_send(c, false);
	release_pinned_files(c);
	if (!c->is_clogged)
		return;
	c->is_clogged = false;
	client_resume(c);
}

/* ---- the shard's part ------------------------------------------------------------------------ */

static void close_clients(struct shard *s)
{
	while (!list_empty(&s->clients->all))
		client_close(CONTAINER_OF(s->clients->all.next, struct client, node));
}

struct clients *clients_new(struct shard *s, const struct api_table *table)
{
	struct clients *a = mem_alloc(sizeof(*a));

	a->shard = s;
	a->table = table;
	a->slow_log = mem_alloc(sizeof(*a->slow_log));
	a->started_ms = env_mono_ms(s->env);
	list_init(&a->all);
	list_init(&a->paused);
	list_init(&a->paused_heavy);
	list_init(&a->free_reqs);
	list_init(&a->own);
	list_init(&a->authenticating);
	timer_init(&a->drain, on_drain, a);
	timer_init(&a->image_wait, on_image_overdue, a);
	s->image_adopted = image_adopted;
	s->users_changed = authn_review;
	s->close_clients = close_clients;
	client_idle_start(a);
	charges_start(a);
	return a;
}

/* Not at once: a client that is busy has perhaps sent already what it would lose.  The best moment
 * is right behind an answer, so its next question is waited for; and not in the turn that brought
 * the answer, which may have begun before the client sent more: a timer runs when all that had
 * arrived has been read. */
void clients_drain(struct clients *a, void (*done)(void *arg), void *arg)
{
	a->drained = done;
	a->drained_arg = arg;
	a->drain_from_ms = env_mono_ms(a->shard->env);
	timer_after_ms(a->shard->env, &a->drain, list_empty(&a->all) ? 0 : 1);
}

static void on_drain(void *arg)
{
	struct clients *a = arg;
	int64_t waited_ms = env_mono_ms(a->shard->env) - a->drain_from_ms;

	LIST_FOR (c, &a->all, struct client, node) {
		struct req *head = first_of(&c->started);
		bool is_answered = c->heard_ms >= a->drain_from_ms;
		bool is_busy = c->heard_ms >= a->drain_from_ms - BUSY_MS && !is_answered;

		if (head)
			hurry(head);
		else if (list_empty(&c->waiting) && (!is_busy || waited_ms > BUSY_MS))
			client_close(c);
	}
	if (!list_empty(&a->all) && waited_ms < DRAIN_MS)
		timer_after_ms(a->shard->env, &a->drain, 1);
	else
		a->drained(a->drained_arg);
}

void clients_stop(struct clients *a)
{
	a->is_stopping = true;
	timer_clear(a->shard->env, &a->drain);
	timer_clear(a->shard->env, &a->image_wait);
	client_idle_stop(a);
	close_clients(a->shard);
	LIST_FOR (q, &a->own, struct req, node)
		hurry(q);
}

void client_end(struct client *c)
{
	struct req *head = first_of(&c->started);

	if (c->state < CLIENT_ENDING)
		client_turn(c, CLIENT_ENDING);
	c->is_pumping = true; /* its last answer would free it */
	if (head)
		hurry(head);
	c->is_pumping = false;
	pump(c);
}

void client_close(struct client *c)
{
	c->home->shard->env->peers->finish(c->conn);
	client_free(c);
}

void clients_free(struct clients *a)
{
	struct req *q;

	ASSERT(list_empty(&a->all));
	charges_stop(a);
	while ((q = LIST_FIRST(&a->free_reqs, struct req, node))) {
		list_remove(&q->node);
		arena_fini(&q->arena);
		mem_free(q);
	}
	mem_free(a->slow_log);
	mem_free(a);
}
