/* pulse.c - see pulse.h.
 *
 *   pulse_tell (shard 0) -> arrives -> on_tick, again and again: dial, or beat */
#include "broker/link/pulse.h"

#include "cluster/rpc.pb-c.h"
#include "common/env/secret_watch.h"
#include "common/rpc/rpc.h"

struct pulse {
	struct shard *home;
	struct peer_addr controller;
	int64_t broker_epoch;
	struct rpc *rpc; /* NULL: the next tick dials */
	struct rpc_self self;
	struct secret_watch *secret_watch;
	bool is_up;
	struct timer tick;
};
struct told {
	struct mail mail;
	struct pulse *pulse;
	struct peer_addr controller; /* port 0: none */
	int64_t broker_epoch;
};

static void arrives(struct mail *);
static void hang_up(struct pulse *);
static void on_tick(void *arg);
static void on_up(void *arg, struct rpc *);
static void on_down(void *arg, struct rpc *, enum err why);
static void beat(const struct pulse *);

static const struct rpc_events events = { .up = on_up, .down = on_down };

struct pulse *pulse_new(struct broker *b)
{
	struct pulse *p;

	if (b->n_shards < 2)
		return NULL;
	p = mem_alloc(sizeof(*p));
	p->home = b->shards[b->n_shards - 1];
	p->self = (struct rpc_self){ &p->home->secret, b->conf->node_id, false };
	p->secret_watch = secret_watch_start(p->home->env, &p->home->secret);
	timer_init(&p->tick, on_tick, p);
	return p;
}

void pulse_free(struct pulse *p)
{
	if (!p)
		return;
	hang_up(p);
	secret_watch_free(p->secret_watch);
	mem_free(p);
}

void pulse_tell(struct pulse *p, const struct peer_addr *controller, int64_t broker_epoch)
{
	struct told *t;

	if (!p)
		return;
	t = mem_alloc(sizeof(*t));
	t->mail.fn = arrives;
	t->pulse = p;
	t->broker_epoch = broker_epoch;
	if (controller)
		t->controller = *controller;
	env_post(p->home->env, &t->mail);
}

/* ---- on the last shard ----------------------------------------------------------------------- */

static void arrives(struct mail *mail)
{
	struct told *t = CONTAINER_OF(mail, struct told, mail);
	struct pulse *p = t->pulse;

	hang_up(p);
	p->controller = t->controller;
	p->broker_epoch = t->broker_epoch;
	mem_free(t);
	if (p->controller.port > 0 && !p->home->is_stopping)
		on_tick(p);
}

static void hang_up(struct pulse *p)
{
	timer_clear(p->home->env, &p->tick);
	rpc_close(p->rpc);
	p->rpc = NULL;
	p->is_up = false;
}

static void on_tick(void *arg)
{
	struct pulse *p = arg;
	struct env *env = p->home->env;

	if (!p->rpc) {
		p->rpc = rpc_dial(env, &p->controller, &weir__response__descriptor, &events, p);
		rpc_prove(p->rpc, &p->self);
	} else if (p->is_up) {
		beat(p);
	}
	timer_after_ms(env, &p->tick, p->home->broker->conf->heartbeat_ms);
}

static void on_up(void *arg, struct rpc *rpc)
{
	struct pulse *p = arg;

	(void)rpc;
	p->is_up = true;
	beat(p);
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	struct pulse *p = arg;

	(void)rpc;
	(void)why;
	p->rpc = NULL;
	p->is_up = false;
}

static void beat(const struct pulse *p)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Pulse out = WEIR__PULSE__INIT;

	out.id = p->home->broker->conf->node_id;
	out.broker_epoch = p->broker_epoch;
	request.body_case = WEIR__REQUEST__BODY_PULSE;
	request.pulse = &out;
	(void)rpc_push(p->rpc, &request.base);
}
