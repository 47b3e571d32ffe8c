/* rpc.c - one struct for both ends; calls wait in a map by id and in a list by age.
 *
 *   rpc_call -> call_new -> send_message            waits: by_id, calls, its deadline
 *     reply arrives    -> receive_reply -> call_end(ERR_OK)
 *     deadline passes  -> on_deadline   -> call_end(ERR_TIMEOUT); a late reply is dropped
 *     connection ends  -> go_down       -> call_end(ERR_CLOSED), then the down event
 *     owner closes     -> rpc_close     -> call_free, no done
 *
 * Callbacks may close the rpc or call again, so a call leaves every table before its done runs, and
 * whoever runs callbacks holds a reference meanwhile.  A steady state takes nothing from the heap:
 * calls are reused and messages are unpacked into the arena. */
#include "common/base/log.h"
#include "common/env/tls.h"
#include "common/rpc/pb_text.h"
#include "common/rpc/rpc_priv.h"

struct pending_call {
	struct rpc *rpc; /* a reference */
	struct list in_list;
	uint64_t id;
	enum err failure; /* what the deadline tells */
	struct timer deadline;
	rpc_done *done;
	void *arg;
};

static struct rpc *rpc_new(struct env *, const ProtobufCMessageDescriptor *,
			   const struct rpc_events *, void *arg);
static void disown(struct rpc *);
static enum err send_message(struct rpc *, enum rpc_kind, uint64_t id, const ProtobufCMessage *);
static struct pending_call *call_new(struct rpc *, rpc_done *, void *arg);
static void on_deadline(void *);
static void call_end(struct pending_call *, enum err, const ProtobufCMessage *);
static void call_free(struct pending_call *);
static void on_up(void *, struct conn *);
static void on_drained(void *, struct conn *);
static void on_frame(void *, struct conn *, struct buf *);
static enum err receive(struct rpc *, const struct buf *);
static enum err receive_reply(struct rpc *, uint64_t id, const ProtobufCMessage *);
static enum err unpack(struct arena *, const ProtobufCMessageDescriptor *, const uint8_t *,
		       size_t n, ProtobufCMessage **out);
static enum err refuse_large(struct rpc *, enum rpc_kind, uint64_t id);
static void on_down(void *, struct conn *, enum err);
static void go_down(struct rpc *, enum err);

static const struct conn_events events = {
	.up = on_up,
	.frame = on_frame,
	.down = on_down,
	.drained = on_drained,
};

struct rpc *rpc_dial(struct env *env, const struct peer_addr *addr,
		     const ProtobufCMessageDescriptor *receives, const struct rpc_events *on,
		     void *arg)
{
	struct rpc *r = rpc_new(env, receives, on, arg);
	r->conn = env->peers->dial(env, addr, &events, r);
	if (env->to_controllers)
		env->peers->tls->dial(r->conn, env->to_controllers);
	rpc_limit_frames(r, RPC_FRAME_MAX);
	return r;
}

struct rpc *rpc_accept(struct env *env, struct conn *conn,
		       const ProtobufCMessageDescriptor *receives, const struct rpc_events *on,
		       void *arg)
{
	struct rpc *r = rpc_new(env, receives, on, arg);
	r->conn = conn;
	rpc_limit_frames(r, RPC_FRAME_MAX);
	return r;
}

void rpc_limit_frames(struct rpc *r, uint32_t bytes_max)
{
	r->env->peers->bind(r->conn, &events, r, bytes_max);
}

void rpc_pause(struct rpc *r, bool is_paused)
{
	if (r && r->conn)
		r->env->peers->pause(r->conn, is_paused);
}

/* The first reference is the owner's, see rpc.h. */
static struct rpc *rpc_new(struct env *env, const ProtobufCMessageDescriptor *receives,
			   const struct rpc_events *on, void *arg)
{
	ASSERT(on->down);
	struct rpc *r = mem_alloc(sizeof(*r));
	r->env = env;
	r->receives = receives;
	r->on = on;
	r->arg = arg;
	r->refs = 1;
	r->owned = true;
	map_init(&r->by_id, prng_u64(&env->prng));
	list_init(&r->calls);
	list_init(&r->spare);
	arena_init(&r->arena, RPC_UNPACKED_MAX);
	return r;
}

struct rpc *rpc_get(struct rpc *r)
{
	ASSERT(r->refs > 0);
	r->refs++;
	return r;
}

void rpc_put(struct rpc *r)
{
	if (!r)
		return;
	ASSERT(r->refs > 0);
	if (--r->refs > 0)
		return;
	ASSERT(!r->conn && r->n_calls == 0);
	LIST_FOR (c, &r->spare, struct pending_call, in_list) {
		mem_free(c);
	}
	map_fini(&r->by_id);
	arena_fini(&r->arena);
	mem_free(r);
}

void rpc_close(struct rpc *r)
{
	if (!r || !r->owned)
		return;
	if (r->conn)
		r->env->peers->close(r->conn);
	disown(r);
}

void rpc_finish(struct rpc *r)
{
	if (!r || !r->owned)
		return;
	if (r->conn)
		r->env->peers->finish(r->conn);
	disown(r);
}

/* The owner's reference ends here; calls still waiting are forgotten without a word. */
static void disown(struct rpc *r)
{
	r->conn = NULL;
	r->owned = false;
	prove_free(r);
	while (!list_empty(&r->calls))
		call_free(LIST_FIRST(&r->calls, struct pending_call, in_list));
	rpc_put(r);
}

/* A call that cannot be sent fails by its deadline, set to now: done never runs inside rpc_call. */
void rpc_call(struct rpc *r, const ProtobufCMessage *m, int64_t timeout_ms, rpc_done *done,
	      void *arg)
{
	struct pending_call *c = call_new(r, done, arg);
	enum err e = r->n_calls > RPC_CALLS_MAX ? ERR_LIMIT : send_message(r, RPC_CALL, c->id, m);
	c->failure = e ? e : ERR_TIMEOUT;
	timer_after_ms(r->env, &c->deadline, e ? 0 : timeout_ms);
}

enum err rpc_reply(struct rpc *r, uint64_t id, const ProtobufCMessage *m)
{
	ASSERT(id > 0);
	if (r->owned && r->on->replied)
		r->on->replied(r->arg, id, m);
	return send_message(r, RPC_REPLY, id, m);
}

enum err rpc_push(struct rpc *r, const ProtobufCMessage *m)
{
	return send_message(r, RPC_PUSH, 0, m);
}

void rpc_send_raw(struct rpc *r, struct buf *b, uint32_t at, uint32_t n)
{
	if (r->conn)
		r->env->peers->send(r->conn, &(struct span){ .buf = b, .at = at, .n = n }, 1);
	else
		buf_put(b);
}

void rpc_flush(struct rpc *r)
{
	if (r->conn && r->env->peers->flush)
		r->env->peers->flush(r->conn);
}

int64_t rpc_pending(const struct rpc *r)
{
	return r->conn ? r->env->peers->pending(r->conn) : 0;
}

int64_t rpc_get_heard_us(const struct rpc *r)
{
	return r->conn ? r->env->peers->heard_us(r->conn) : 0;
}

int64_t rpc_get_partial_us(const struct rpc *r)
{
	int64_t heard_us = rpc_get_heard_us(r);

	return heard_us > r->frame_us ? heard_us : 0;
}

/* "Equal jitter": half of the wait is fixed, half is drawn. */
int64_t rpc_backoff_ms(struct prng *p, int n, int64_t base_ms, int64_t max_ms)
{
	ASSERT(n >= 0 && base_ms > 0 && max_ms >= base_ms);
	int64_t ms = base_ms;
	for (int i = 0; i < n && ms < max_ms; i++)
		ms *= 2;
	ms = i64_min(ms, max_ms);
	return ms - (int64_t)prng_below(p, (uint64_t)ms / 2 + 1);
}

/* ---- sending ------------------------------------------------------------------------------- */

/* What it becomes in the other side's memory is protobuf-c's affair, so it is tried, not reckoned.
 */
static bool is_unpackable(const ProtobufCMessageDescriptor *d, const uint8_t *at, size_t n)
{
	ProtobufCMessage *m;
	struct arena a;
	enum err e;

	arena_init(&a, RPC_UNPACKED_MAX);
	e = unpack(&a, d, at, n, &m);
	arena_fini(&a);
	return e == ERR_OK;
}

/* Packed straight into the buf that leaves. */
static enum err send_message(struct rpc *r, enum rpc_kind kind, uint64_t id,
			     const ProtobufCMessage *m)
{
	if (!r->conn)
		return ERR_CLOSED;
	size_t n = protobuf_c_message_get_packed_size(m);
	if (n > RPC_FRAME_MAX - RPC_HEAD_BYTES) {
		log_error("rpc", "a message is too large to send", F_I64("bytes", n),
			  F_I64("max", RPC_FRAME_MAX - RPC_HEAD_BYTES),
			  F_Z("type", m->descriptor->name));
		return ERR_LIMIT;
	}
	struct buf *b = buf_new(r->env->bufs, RPC_HEAD_BYTES + n);
	rpc_head_put(b->at, kind, id);
	size_t packed = protobuf_c_message_pack(m, b->at + RPC_HEAD_BYTES);
	ASSERT(packed == n);
	b->len = (uint32_t)(RPC_HEAD_BYTES + n);
	if (n > RPC_SURE_BYTES && !is_unpackable(m->descriptor, b->at + RPC_HEAD_BYTES, n)) {
		log_error("rpc", "a message is too large for its receiver", F_I64("bytes", n),
			  F_I64("unpacked_max", RPC_UNPACKED_MAX),
			  F_Z("type", m->descriptor->name));
		buf_put(b);
		return ERR_LIMIT;
	}
	if (!prove_hold(r, b))
		rpc_send_buf(r, b);
	return ERR_OK;
}

void rpc_send_buf(struct rpc *r, struct buf *b)
{
	r->env->peers->send(r->conn, &(struct span){ .buf = b, .n = b->len }, 1);
}

static struct pending_call *call_new(struct rpc *r, rpc_done *done, void *arg)
{
	struct pending_call *c = LIST_FIRST(&r->spare, struct pending_call, in_list);
	if (c)
		list_remove(&c->in_list);
	else
		c = mem_alloc(sizeof(*c));
	c->rpc = rpc_get(r);
	c->id = ++r->last_id;
	c->done = done;
	c->arg = arg;
	timer_init(&c->deadline, on_deadline, c);
	list_push_back(&r->calls, &c->in_list);
	map_put(&r->by_id, c->id, c);
	r->n_calls++;
	return c;
}

static void on_deadline(void *arg)
{
	struct pending_call *c = arg;
	call_end(c, c->failure, NULL);
}

/* The call is out of every table before its owner hears of it, and may call again. */
static void call_end(struct pending_call *c, enum err e, const ProtobufCMessage *reply)
{
	struct rpc *r = rpc_get(c->rpc);
	rpc_done *done = c->done;
	void *arg = c->arg;
	call_free(c);
	done(arg, e, reply);
	rpc_put(r);
}

static void call_free(struct pending_call *c)
{
	struct rpc *r = c->rpc;
	timer_clear(r->env, &c->deadline);
	map_remove(&r->by_id, c->id);
	list_remove(&c->in_list);
	list_push_back(&r->spare, &c->in_list);
	r->n_calls--;
	rpc_put(r);
}

/* ---- receiving ----------------------------------------------------------------------------- */

static void on_up(void *arg, struct conn *conn)
{
	struct rpc *r = arg;
	(void)conn;
	if (!prove_begin(r))
		rpc_tell_up(r);
}

void rpc_tell_up(struct rpc *r)
{
	if (r->on->up)
		r->on->up(r->arg, r);
}

static void on_drained(void *arg, struct conn *conn)
{
	struct rpc *r = arg;
	(void)conn;
	if (r->on->drained)
		r->on->drained(r->arg, r);
}

/* The arena is reset when the event is over: messages are only lent. */
static void on_frame(void *arg, struct conn *conn, struct buf *b)
{
	struct rpc *r = rpc_get(arg);
	r->frame_us = rpc_get_heard_us(r);
	enum err e = receive(r, b);
	arena_reset(&r->arena);
	buf_put(b);
	if (e && r->conn) {
		char peer[80];
		r->env->peers->name(conn, peer, sizeof(peer));
		log_warn("rpc", "closing a connection that sent a malformed message",
			 F_Z("peer", peer), F_Z("error", err_text(e)));
		r->env->peers->close(conn);
		go_down(r, e);
	}
	rpc_put(r);
}

/* What the other side may not do ends the connection: see rpc_events. */
static enum err receive(struct rpc *r, const struct buf *b)
{
	ProtobufCMessage *m = NULL;
	if (b->len < RPC_HEAD_BYTES)
		return ERR_CORRUPT;
	uint8_t kind = b->at[0];
	if (kind == RPC_KAFKA && prove_refuse_kafka(r))
		return ERR_OK;
	if (kind == RPC_KAFKA && r->on->kafka)
		return r->on->kafka(r->arg, r, (struct str){ (const char *)b->at, b->len })
			       ? ERR_OK
			       : ERR_UNSUPPORTED;
	uint64_t id = rpc_head_id(b->at);
	enum err e =
		unpack(&r->arena, r->receives, b->at + RPC_HEAD_BYTES, b->len - RPC_HEAD_BYTES, &m);
	if (e == ERR_LIMIT)
		return refuse_large(r, kind, id);
	if (e)
		return e;
	if (prove_take(r, kind, id, m))
		return ERR_OK;
	if (kind == RPC_REPLY)
		return receive_reply(r, id, m);
	if (kind == RPC_CALL &&
	    !pb_text_is_whole(r->receives, b->at + RPC_HEAD_BYTES, b->len - RPC_HEAD_BYTES))
		return ERR_CORRUPT;
	if (kind == RPC_CALL && id > 0 && r->on->call)
		r->on->call(r->arg, r, id, m);
	else if (kind == RPC_PUSH && id == 0 && r->on->push)
		r->on->push(r->arg, r, m);
	else
		return ERR_UNSUPPORTED;
	return ERR_OK;
}

static enum err receive_reply(struct rpc *r, uint64_t id, const ProtobufCMessage *m)
{
	struct pending_call *c = map_find(&r->by_id, id);
	if (id == 0 || id > r->last_id)
		return ERR_CORRUPT; /* an answer to what was never asked */
	if (c)                      /* otherwise its deadline has passed */
		call_end(c, ERR_OK, m);
	return ERR_OK;
}

/* Whoever asked hears of it and lives; an answer ends its call alone.  A push is part of a stream,
 * which is broken without it. */
static enum err refuse_large(struct rpc *r, enum rpc_kind kind, uint64_t id)
{
	struct pending_call *c = kind == RPC_REPLY ? map_find(&r->by_id, id) : NULL;

	if (kind == RPC_CALL && id > 0 && r->on->too_large)
		r->on->too_large(r->arg, r, id);
	else if (c)
		call_end(c, ERR_LIMIT, NULL);
	else if (kind != RPC_REPLY || id == 0 || id > r->last_id)
		return ERR_LIMIT;
	return ERR_OK;
}

struct room {
	struct arena *arena;
	bool is_over;
};

static void *take_room(void *arg, size_t n)
{
	struct room *room = arg;
	void *at = arena_alloc(room->arena, n);

	room->is_over |= at == NULL;
	return at;
}

/* The arena's reset does. */
static void leave_room(void *room, void *at)
{
	(void)room;
	(void)at;
}

/* ERR_LIMIT: larger in memory than the arena's maximum, else ERR_CORRUPT. */
static enum err unpack(struct arena *a, const ProtobufCMessageDescriptor *d, const uint8_t *at,
		       size_t n, ProtobufCMessage **out)
{
	struct room room = { a, false };
	ProtobufCAllocator from = { take_room, leave_room, &room };

	*out = protobuf_c_message_unpack(d, &from, n, at);
	return *out ? ERR_OK : room.is_over ? ERR_LIMIT : ERR_CORRUPT;
}

void rpc_end(struct rpc *r, enum err why, bool is_answered)
{
	if (is_answered)
		r->env->peers->finish(r->conn);
	else
		r->env->peers->close(r->conn);
	go_down(r, why);
}

static void on_down(void *arg, struct conn *conn, enum err why)
{
	(void)conn;
	go_down(arg, why);
}

/* Calls made from inside a done fail by their own deadline: only those up to `last` end here. */
static void go_down(struct rpc *r, enum err why)
{
	uint64_t last = r->last_id;
	r->conn = NULL;
	rpc_get(r);
	prove_free(r);
	while (!list_empty(&r->calls)) {
		struct pending_call *c = LIST_FIRST(&r->calls, struct pending_call, in_list);
		if (c->id > last)
			break;
		call_end(c, ERR_CLOSED, NULL);
	}
	if (r->owned) {
		r->owned = false;
		r->on->down(r->arg, r, why);
		rpc_put(r);
	}
	rpc_put(r);
}
