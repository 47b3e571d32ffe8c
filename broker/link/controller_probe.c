/* controller_probe.c - when the controller does not respond to heartbeats, checks whether another
 * one has become active.
 *
 * It may have been stopped, cut off or replaced, or only be slow: as long as nobody else is active
 * its connection is kept, because a broker that leaves is a broker that is fenced.  So all of them
 * are asked, one at each heartbeat and each on a connection of its own.  Two answers make us leave:
 * one with a later epoch, and that of our own controller, if it comes again while our connection is
 * still silent: then what is sent on it gets lost. */
#include "broker/link/link_priv.h"
#include "common/base/log.h"
#include "common/wire/kerr.h"

#define BEATS_UNHEARD 3
#define DEAF_MAX 2

static void ask(struct ctllink *);
static void answered(void *arg, enum err, const ProtobufCMessage *);
static void on_down(void *arg, struct rpc *, enum err why);
static void go_there(struct ctllink *, const Weir__Response *);
static bool is_silent(const struct ctllink *);
static bool is_ours(const struct ctllink *, const Weir__Response *);

static const struct rpc_events events = { .down = on_down };

void ctllink_watch(struct ctllink *l)
{
	if (l->state != CTL_REGISTERED)
		return;
	if (!is_silent(l)) {
		l->n_deaf = 0;
		return;
	}
	isolation_start_checks(l->isolation);
	if (l->probe == NULL)
		ask(l);
}

static bool is_silent(const struct ctllink *l)
{
	int64_t patience_us = (int64_t)BEATS_UNHEARD * l->broker->conf->heartbeat_ms * 1000;

	return env_mono_us(l->env) - l->heard_us > patience_us;
}

void ctllink_probe_end(struct ctllink *l)
{
	rpc_close(l->probe);
	l->probe = NULL;
}

static void ask(struct ctllink *l)
{
	Weir__DescribeQuorum in = WEIR__DESCRIBE_QUORUM__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;

	l->probed = (l->probed + 1) % l->broker->conf->n_controllers;
	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
	request.describe_quorum = &in;
	l->probe = rpc_dial(l->env, &l->broker->conf->controller[l->probed],
			    &weir__response__descriptor, &events, l);
	rpc_prove(l->probe, &l->self);
	rpc_call(l->probe, &request.base, l->broker->conf->heartbeat_ms, answered, l);
}

static void answered(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct ctllink *l = arg;
	const Weir__Response *r = (const Weir__Response *)(const void *)m;

	if (e == ERR_CLOSED)
		return; /* down follows */
	ctllink_probe_end(l);
	if (!e && r->status->code == KERR_NONE && r->body_case == WEIR__RESPONSE__BODY_QUORUM)
		go_there(l, r);
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	struct ctllink *l = arg;

	(void)rpc;
	(void)why;
	l->probe = NULL;
}

static void go_there(struct ctllink *l, const Weir__Response *r)
{
	const Weir__Status *s = r->status;
	struct peer_addr there = { .port = 0 };

	if (is_ours(l, r) && is_silent(l) && ++l->n_deaf >= DEAF_MAX) {
		log_warn("controller",
			 "the controller responds, but not on this broker's connection: "
			 "reconnecting",
			 F_Z("controller", l->addr.host), F_I64("port", l->addr.port));
		there = l->addr;
		l->n_deaf = 0;
		ctllink_restart(l);
		l->hint = there;
		timer_after_ms(l->env, &l->retry, 0);
		return;
	}
	if (r->quorum->leader < 0 || !s->active_host || !s->has_active_port ||
	    strlen(s->active_host) >= sizeof(there.host) ||
	    (l->image && r->quorum->epoch <= l->image->controller_epoch))
		return;
	memcpy(there.host, s->active_host, strlen(s->active_host));
	there.port = s->active_port;
	log_warn("controller", "the controller does not respond, and another one is active",
		 F_Z("controller", l->addr.host), F_I64("port", l->addr.port),
		 F_I64("active", r->quorum->leader), F_I64("epoch", r->quorum->epoch));
	ctllink_restart(l);
	l->hint = there;
	timer_after_ms(l->env, &l->retry, 0);
}

/* The very one that we are registered at, in the same epoch. */
static bool is_ours(const struct ctllink *l, const Weir__Response *r)
{
	return r->quorum->leader >= 0 && r->quorum->leader == r->quorum->answered_by && l->image &&
	       r->quorum->epoch == l->image->controller_epoch;
}
