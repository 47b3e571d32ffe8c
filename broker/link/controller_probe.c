/* controller_probe.c - finds the active controller when the link is silent or slow to connect.
 *
 * All controllers are then dialled in parallel, and polled with DescribeQuorum on connections that
 * stay open.  The link takes over the connection of the one that reports itself as active, so a
 * failover costs one lookup and one handshake, however many controllers are unreachable.
 *
 * A broker that closes its connection is fenced.  A registered broker therefore moves only to a
 * later epoch, or when its own controller keeps responding to the probe but not on the link. */
#include "broker/link/link_priv.h"
#include "common/base/log.h"
#include "common/env/address.h"
#include "common/wire/kerr.h"

#define BEATS_UNHEARD 3
#define DEAF_MAX 3
#define VOTERS_MAX 7
#define TICK_MS 100
#define TIMEOUT_MS 1000
#define TRIES_PER_DOUBLING 4 /* after a short cut, a new connection beats TCP's backoff */
#define DOUBLINGS_MAX 3
#define SLOW_DIAL_MS 100 /* the fixed deadlines have room for a faster one */
#define ALLOWANCE_MAX_MS 12000
#define MEASURE_EVERY_US 5000000
#define HINT_FAILED_US 1000000
#define ACTIVE_SEEN_US 10000000

struct controller_probe {
	struct ctllink *link;
	struct peer_addr addr; /* port 0: unused */
	struct rpc *rpc;
	int64_t dialled_us, dial_ms;
	int n_timeouts;
	bool is_waiting;
};
struct controller_search {
	struct timer tick;
	int64_t measured_us;    /* when the link's allowance was set, or a measurement began */
	int64_t active_seen_us; /* when an active controller responded to a probe; 0: none has */
	int n_deaf;             /* responses of our own controller while the link was silent */
	bool is_measuring;
	int n;
	struct controller_probe v[]; /* the link's controllers; the last is for another address */
};

static void on_tick(void *arg);
static void on_response(void *arg, enum err, const ProtobufCMessage *);

void ctllink_init_probes(struct ctllink *l)
{
	int n = l->broker->conf->n_controllers + VOTERS_MAX + 1;
	struct controller_search *s = mem_alloc(sizeof(*s) + (size_t)n * sizeof(s->v[0]));

	l->search = s;
	s->n = n;
	timer_init(&s->tick, on_tick, l);
	for (int i = 0; i < n; i++)
		s->v[i].link = l;
	l->controllers = mem_alloc((size_t)n * sizeof(*l->controllers));
	l->n_controllers = l->broker->conf->n_controllers;
	for (int i = 0; i < l->n_controllers; i++)
		s->v[i].addr = l->controllers[i] = l->broker->conf->controller[i];
}

static void close_probe(struct controller_probe *p)
{
	rpc_close(p->rpc);
	p->rpc = NULL;
	p->is_waiting = false;
}

static bool is_listed(const struct peer_addr *list, int n, const struct peer_addr *addr)
{
	for (int i = 0; i < n; i++)
		if (list[i].port == addr->port && strcmp(list[i].host, addr->host) == 0)
			return true;
	return false;
}

/* The configured controllers may all be replaced while the broker runs.  A sole voter is known
 * already, perhaps by a better address than its own. */
void ctllink_learn_voters(struct ctllink *l, const struct image *im)
{
	struct controller_search *s = l->search;
	int n = l->broker->conf->n_controllers;

	if (im->n_voters < 2)
		return;
	for (int32_t i = 0; i < i32_min(im->n_voters, VOTERS_MAX); i++) {
		struct peer_addr addr = { .port = im->voters[i].port };

		memcpy(addr.host, im->voters[i].host, sizeof(addr.host));
		if (!address_is_any(addr.host) && !is_listed(l->controllers, n, &addr))
			l->controllers[n++] = addr;
	}
	l->n_controllers = n;
	l->controller %= n;
	for (int i = 0; i < s->n - 1; i++) {
		struct peer_addr addr = i < n ? l->controllers[i] : (struct peer_addr){ 0 };

		if (!is_listed(&s->v[i].addr, 1, &addr)) {
			close_probe(&s->v[i]);
			s->v[i].addr = addr;
			s->is_measuring = false;
		}
	}
}

void ctllink_end_probes(struct ctllink *l)
{
	struct controller_search *s = l->search;

	timer_clear(l->env, &s->tick);
	for (int i = 0; i < s->n; i++) {
		close_probe(&s->v[i]);
		s->v[i].n_timeouts = 0;
	}
	s->v[s->n - 1].addr.port = 0;
	s->active_seen_us = s->n_deaf = 0;
	s->is_measuring = false;
}

void ctllink_start_search(struct ctllink *l)
{
	l->search->is_measuring = false;
	if (!l->search->tick.set)
		timer_after_ms(l->env, &l->search->tick, TICK_MS);
}

void ctllink_note_dial_time(struct ctllink *l, int64_t ms)
{
	l->allowance_ms = ms < SLOW_DIAL_MS ? 0 : i64_min(2 * ms, ALLOWANCE_MAX_MS);
	l->search->measured_us = env_mono_us(l->env);
	isolation_set_allowance(l->isolation, l->allowance_ms);
}

void ctllink_note_probe(struct ctllink *l, const struct rpc *rpc, bool is_up)
{
	for (int i = 0; i < l->search->n; i++) {
		struct controller_probe *p = &l->search->v[i];

		if (p->rpc == rpc && is_up)
			p->dial_ms = (env_mono_us(l->env) - p->dialled_us) / 1000;
		else if (p->rpc == rpc)
			p->rpc = NULL;
	}
}

static void describe_quorum(struct rpc *rpc, int64_t timeout_ms, rpc_done *done, void *arg)
{
	Weir__DescribeQuorum in = WEIR__DESCRIBE_QUORUM__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
	request.describe_quorum = &in;
	rpc_call(rpc, &request.base, timeout_ms, done, arg);
}

static void send_probe(struct controller_probe *p)
{
	struct ctllink *l = p->link;
	int doublings = i32_min(p->n_timeouts / TRIES_PER_DOUBLING, DOUBLINGS_MAX);

	if (p->is_waiting || p->addr.port == 0)
		return;
	if (!p->rpc) {
		p->dialled_us = env_mono_us(l->env);
		p->rpc = ctllink_dial(l, &p->addr);
	}
	p->is_waiting = true;
	describe_quorum(p->rpc, (TIMEOUT_MS << doublings) + l->allowance_ms, on_response, p);
}

/* The active controller need not be among the configured ones. */
static struct controller_probe *assign_probe(struct controller_search *s,
					     const struct peer_addr *addr)
{
	struct controller_probe *spare = &s->v[s->n - 1];

	for (int i = 0; i < s->n; i++)
		if (s->v[i].addr.port == addr->port && strcmp(s->v[i].addr.host, addr->host) == 0)
			return &s->v[i];
	close_probe(spare);
	spare->addr = *addr;
	return spare;
}

/* On a slow link one message may take many heartbeats, and a new connection would start it over. */
static bool is_silent(const struct ctllink *l)
{
	int64_t timeout_us = (int64_t)BEATS_UNHEARD * l->broker->conf->heartbeat_ms * 1000;

	return l->state == CTL_REGISTERED &&
	       env_mono_us(l->env) - i64_max(l->heard_us, rpc_get_heard_us(l->rpc)) > timeout_us;
}

static bool is_slow_in(const struct ctllink *l, enum ctl_state state)
{
	return l->state == state && env_mono_us(l->env) - l->dialled_us >= SLOW_DIAL_MS * 1000;
}

static bool is_recent(const struct ctllink *l, int64_t at_us, int64_t within_us)
{
	return at_us > 0 && env_mono_us(l->env) - at_us < within_us;
}

static void probe_all(struct controller_search *s)
{
	s->is_measuring = false;
	for (int i = 0; i < s->n; i++)
		send_probe(&s->v[i]);
}

void ctllink_watch(struct ctllink *l)
{
	struct controller_search *s = l->search;

	if (is_silent(l)) {
		isolation_start_checks(l->isolation);
		probe_all(s);
	} else if (l->state == CTL_REGISTERED && !s->is_measuring) {
		ctllink_end_probes(l);
		/* One slow dial must not lengthen the deadlines for good. */
		if (l->allowance_ms > 0 && !is_recent(l, s->measured_us, MEASURE_EVERY_US)) {
			s->is_measuring = true;
			s->measured_us = env_mono_us(l->env);
			send_probe(assign_probe(s, &l->addr));
		}
	}
}

static void on_ping_response(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct ctllink *l = arg;

	(void)m;
	l->is_pinging = false;
	if (e == ERR_TIMEOUT && l->state == CTL_REGISTERING) {
		l->ended = e;
		ctllink_restart(l);
	}
}

/* Runs while the broker is not registered.  A registration waits for the controllers' disks and
 * DescribeQuorum does not, which tells a slow controller from a hung one. */
static void on_tick(void *arg)
{
	struct ctllink *l = arg;
	bool has_choice = l->n_controllers > 1;

	timer_after_ms(l->env, &l->search->tick, TICK_MS);
	if (has_choice && is_slow_in(l, CTL_REGISTERING) && !l->is_pinging) {
		l->is_pinging = true;
		describe_quorum(l->rpc, 3 * TIMEOUT_MS / 2 - TICK_MS + l->allowance_ms / 4,
				on_ping_response, l);
	}
	if ((is_slow_in(l, CTL_DIALLING) && (has_choice || l->hint.port > 0)) ||
	    is_recent(l, l->hint_failed_us, HINT_FAILED_US))
		probe_all(l->search);
}

static bool should_move(struct ctllink *l, const Weir__Response *r)
{
	int64_t epoch = l->image ? l->image->controller_epoch : -1;

	if (r->quorum->epoch < epoch)
		return false;
	if (!is_silent(l))
		return is_slow_in(l, CTL_DIALLING);
	if (r->quorum->epoch == epoch && ++l->search->n_deaf < DEAF_MAX)
		return false;
	log_warn("controller",
		 r->quorum->epoch == epoch
			 ? "the controller responds, but not on this broker's connection: "
			   "reconnecting"
			 : "the controller does not respond, and another one is active",
		 F_Z("controller", l->addr.host), F_I64("port", l->addr.port),
		 F_I64("active", r->quorum->leader), F_I64("epoch", r->quorum->epoch));
	return true;
}

/* A pulse without an epoch tells a standby that this broker cannot reach the active controller
 * (controller/server/quorum/quorum_reach.h). */
static void report_unreachable(const struct controller_probe *p)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Pulse pulse = WEIR__PULSE__INIT;

	pulse.id = p->link->broker->conf->node_id;
	pulse.broker_epoch = -1;
	request.body_case = WEIR__REQUEST__BODY_PULSE;
	request.pulse = &pulse;
	(void)rpc_push(p->rpc, &request.base);
}

static void take_quorum(struct controller_probe *p, const Weir__Response *r)
{
	struct ctllink *l = p->link;
	struct peer_addr active = ctllink_read_hint(r->status);
	struct rpc *rpc = p->rpc;

	if (r->quorum->leader != r->quorum->answered_by) {
		if (!is_recent(l, l->search->active_seen_us, ACTIVE_SEEN_US))
			report_unreachable(p);
		if (active.port > 0)
			(void)assign_probe(l->search, &active);
		return;
	}
	l->search->active_seen_us = env_mono_us(l->env);
	if (!should_move(l, r))
		return;
	p->rpc = NULL;
	ctllink_note_dial_time(l, p->dial_ms);
	ctllink_adopt(l, rpc, &p->addr);
}

static void on_response(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct controller_probe *p = arg;
	const Weir__Response *r = (const Weir__Response *)(const void *)m;
	bool was_measuring = p->link->search->is_measuring;

	p->is_waiting = p->link->search->is_measuring = false;
	if (e) {
		p->n_timeouts += e == ERR_TIMEOUT;
		close_probe(p);
	} else if (was_measuring) {
		ctllink_note_dial_time(p->link, p->dial_ms);
	} else if (r->status->code == KERR_NONE && r->body_case == WEIR__RESPONSE__BODY_QUORUM &&
		   r->quorum->leader >= 0) {
		take_quorum(p, r);
	}
}
