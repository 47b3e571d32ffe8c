/* peer_check.c - checks whether this broker can reach another broker that the controller has not
 * heard from, or that does not respond to fetches.
 *
 * Asked on a connection of its own, so that no lost one counts, and for what only its process can
 * answer: the kernel of one that is stopped takes connections and acknowledges bytes.
 *
 *   ctllink_look -> dial -> on_up -> ApiVersions -> on_frame: it answered
 *                                on_tick, five times: it did not
 *
 * A late response is still reported, so that a distant broker does not count as unreachable.
 *
 * Time in which we stood still ourselves is no time that it had.  On a slow network the count
 * starts below zero: by the link's allowance at first, and by the dial's time once connected. */
#include "broker/link/link_priv.h"

#include "common/wire/header.h"
#include "common/wire/writer.h"
#include "kafka/api_versions.h"
#include "kafka/apis.h"

#define TICK_MS 100
#define TICKS 5
#define LATE_US 100000   /* such a tick does not count */
#define ASLEEP_US 300000 /* after such a one we begin anew */
#define LOOKS_MAX 16
#define OVERDUE_MS 4000 /* the wait for a late response */

struct look {
	struct list node;
	struct ctllink *link;
	int32_t broker;
	int64_t epoch;
	struct conn *conn; /* NULL: it went; whether it was there is not known */
	struct timer tick;
	int64_t dialled_ms;
	int n_ticks;
	bool is_overdue; /* the failure has been reported */
};

static void begin(struct look *);
static void on_up(void *arg, struct conn *);
static void on_frame(void *arg, struct conn *, struct buf *);
static void on_down(void *arg, struct conn *, enum err why);
static void on_tick(void *arg);
static void tell(struct look *, bool has_answered);
static void end(struct look *);

static const struct conn_events events = { .up = on_up, .frame = on_frame, .down = on_down };

void ctllink_look(struct ctllink *l, const Weir__LookAt *m)
{
	struct look *k;
	int n = 0;

	LIST_FOR (other, &l->looks, struct look, node)
		if (!other->is_overdue && (++n == LOOKS_MAX || other->broker == m->id))
			return;
	k = mem_alloc(sizeof(*k));
	k->link = l;
	k->broker = m->id;
	k->epoch = m->broker_epoch;
	timer_init(&k->tick, on_tick, k);
	list_push_back(&l->looks, &k->node);
	begin(k);
}

void ctllink_check_broker(struct ctl_line *ctl, const Weir__LookAt *m)
{
	struct ctllink *l = CONTAINER_OF(ctl, struct ctllink, ctl);

	if (l->state == CTL_REGISTERED && !l->is_stopped)
		ctllink_look(l, m);
}

void ctllink_look_end(struct ctllink *l)
{
	LIST_FOR (k, &l->looks, struct look, node)
		end(k);
}

static void begin(struct look *k)
{
	struct ctllink *l = k->link;
	struct peer_addr at;

	if (!l->image || !broker_addr(l->broker, l->image, k->broker, &at)) {
		end(k);
		return;
	}
	k->n_ticks = -(int)(l->allowance_ms / TICK_MS);
	k->dialled_ms = env_mono_ms(l->env);
	k->conn = l->env->peers->dial(l->env, &at, &events, k);
	if (l->env->to_brokers)
		l->env->peers->tls->dial(k->conn, l->env->to_brokers);
	timer_after_ms(l->env, &k->tick, TICK_MS);
}

static void on_up(void *arg, struct conn *conn)
{
	struct look *k = arg;
	struct env *env = k->link->env;
	struct request_header h = { .api_key = API_API_VERSIONS, .client_id = STR("broker") };
	struct api_versions_request in;
	struct writer w;
	struct span out = { .at = sizeof(int32_t) };

	k->n_ticks = -(int)i64_min((env_mono_ms(env) - k->dialled_ms) / TICK_MS, 2 * TICKS);
	schema_init(&api_versions_request_schema, &in);
	writer_init(&w, env->bufs, 64);
	request_begin(&w, &h);
	schema_encode(&api_versions_request_schema, 0, &in, &w);
	out.n = (int64_t)writer_at(&w) - out.at;
	out.buf = writer_take(&w);
	ASSERT(out.buf);
	env->peers->send(conn, &out, 1);
	writer_fini(&w);
}

static void on_frame(void *arg, struct conn *conn, struct buf *frame)
{
	struct look *k = arg;

	(void)conn;
	buf_put(frame);
	tell(k, true);
	end(k);
}

/* Nobody listens: its process has ended.  Closed: it may be out of descriptors, or ending; the next
 * look will tell. */
static void on_down(void *arg, struct conn *conn, enum err why)
{
	struct look *k = arg;

	(void)conn;
	k->conn = NULL;
	if (why == ERR_REFUSED || why == ERR_UNREACHABLE)
		tell(k, false);
	end(k);
}

static void on_tick(void *arg)
{
	struct look *k = arg;
	struct env *env = k->link->env;
	int64_t late_us = env_mono_us(env) - k->tick.at_us;

	if (k->is_overdue) {
		end(k);
		return;
	}
	if (late_us >= ASLEEP_US) {
		env->peers->close(k->conn);
		begin(k);
		return;
	}
	k->n_ticks += late_us < LATE_US;
	if (k->n_ticks < TICKS) {
		timer_after_ms(env, &k->tick, TICK_MS);
		return;
	}
	tell(k, false);
	k->is_overdue = true;
	timer_after_ms(env, &k->tick, OVERDUE_MS);
}

static void tell(struct look *k, bool has_answered)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Looked out = WEIR__LOOKED__INIT;

	if (k->link->state != CTL_REGISTERED)
		return;
	out.id = k->broker;
	out.broker_epoch = k->epoch;
	out.has_answered = has_answered;
	request.body_case = WEIR__REQUEST__BODY_LOOKED;
	request.looked = &out;
	(void)rpc_push(k->link->rpc, &request.base);
}

static void end(struct look *k)
{
	struct env *env = k->link->env;

	if (k->conn)
		env->peers->close(k->conn);
	timer_clear(env, &k->tick);
	list_remove(&k->node);
	mem_free(k);
}
