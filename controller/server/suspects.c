/* suspects.c - the failure detector at work (controller/core/suspect.h): it judges every broker in
 * service, asks others to look at those that are silent, and has the lost ones fenced.
 *
 *   on_tick -> suspect_judge -> ask_others -> LookAt: peer_check.c -> Looked
 *                            -> give_up -> link_give_up
 *
 * The connection of one that was given up stays open for the rest of its session: should it go on,
 * it finds there at once who leads now. */
#include "controller/server/suspects.h"

#include <stdio.h>

#include "common/base/log.h"
#include "controller/core/ctl_bypass.h"
#include "controller/server/broker_disks.h"
#include "controller/server/link.h"
#include "controller/server/unreachable.h"

#define TICK_US 100000
#define LATE_US 100000    /* a tick so late: this process stood still */
#define LOOKERS_MAX 5     /* of many brokers a few are enough */
#define USUAL_BEAT_MS 200 /* of brokers that have not told us yet */

static void on_tick(void *arg);
static bool is_judged(const struct link *);
static void ask_others(const struct link *);
static void give_up(struct link *);

static void submit_demotion(struct node *n, const struct ctl_cmd *cmd)
{
	(void)node_submit(n, cmd, &(struct asked_by){ 0 });
}

/* A controller that has just become active waits for brokers that may have gone with the last. */
void suspects_begin(struct node *n)
{
	int64_t now_us = env_mono_us(n->env);

	MAP_FOR (slot, &n->links)
		suspect_init(&((struct link *)slot->value)->suspect, USUAL_BEAT_MS * 1000,
			     n->options->stall_max_ms * 1000, now_us);
	broker_disks_start(n, submit_demotion);
	timer_init(&n->suspects, on_tick, n);
	n->env->ops->timer_set(n->env, &n->suspects, now_us + TICK_US);
}

void suspects_end(struct node *n)
{
	timer_clear(n->env, &n->suspects);
	broker_disks_stop(n);
}

/* An older broker does not say; only its session timeout ends it. */
void suspects_beat(struct link *l, const Weir__Heartbeat *m)
{
	l->suspect.stall_us = l->node->options->stall_max_ms * 1000;
	l->suspect.beat_us = m->has_interval_ms ? i64_max(m->interval_ms, 0) * 1000 : 0;
}

/* Its process runs, whatever keeps its heartbeats: see broker/link/pulse.h. */
void suspects_pulse(struct node *n, const Weir__Pulse *m)
{
	struct link *l = link_of(n, m->id);

	if (l != NULL && l->epoch == m->broker_epoch)
		suspect_heard(&l->suspect, env_mono_us(n->env));
}

/* The bypass is repeated, because new topics and failovers may make the broker a leader again. */
static void bypass_broker(const struct link *l, int64_t now_us)
{
	struct node *n = l->node;
	int32_t *reached = mem_alloc(n->links.n * sizeof(*reached));
	struct bypass b = { l->id, reach_is_cut_off(&l->reach, now_us), reached, 0 };
	struct ctl_cmd cmd = { .kind = CTL_BYPASS, .bypass = &b };
	struct asked_by nobody = { 0 };

	MAP_FOR (slot, &n->links) {
		const struct link *other = slot->value;

		if (reach_is_better(&other->reach, &l->reach, now_us))
			reached[b.n_reached++] = other->id;
	}
	if (b.n_reached > 0)
		(void)node_submit(n, &cmd, &nobody);
	mem_free(reached);
}

/* Sockets are read before timers run: whatever arrived while we stood still has been heard. */
static void on_tick(void *arg)
{
	struct node *n = arg;
	int64_t now_us = env_mono_us(n->env), late_us = now_us - n->suspects.at_us;
	int64_t next_us = now_us + TICK_US;

	MAP_FOR (slot, &n->links) {
		struct link *l = slot->value;

		link_note_partial_request(l);
		if (late_us > LATE_US)
			suspect_excuse(&l->suspect, now_us, late_us);
		if (!is_judged(l)) {
			l->reach = (struct reach){ .unsteady_us = now_us };
			continue;
		}
		if (unreachable_judge_broker(l, late_us > LATE_US)) {
			ask_others(l);
			if (l->reach.is_unreachable)
				bypass_broker(l, now_us);
		}
		switch (suspect_judge(&l->suspect, now_us)) {
		case SUSPECT_NOTHING: break;
		case SUSPECT_LOOK: ask_others(l); break;
		case SUSPECT_GIVE_UP: give_up(l); break;
		}
		next_us = i64_min(next_us, suspect_due_us(&l->suspect));
	}
	broker_disks_judge_all(n);
	n->env->ops->timer_set(n->env, &n->suspects, i64_max(next_us, now_us + 1000));
}

/* One whose connection closed has its grace instead. */
static bool is_judged(const struct link *l)
{
	const struct image_broker *b = image_broker(l->node->ctl.image, l->id);

	return b != NULL && b->epoch == l->epoch && !b->is_fenced && !l->grace.set;
}

/* Heard lately, and new enough to know the question. */
static bool can_look(const struct link *l, int64_t now_us)
{
	return l != NULL && l->session != NULL && l->is_streaming && l->suspect.beat_us > 0 &&
	       l->suspect.looked_us == 0 && now_us - l->suspect.heard_us < 2 * l->suspect.beat_us;
}

/* Those behind it in the list of brokers: who looks at whom is spread. */
static void ask_others(const struct link *at)
{
	struct node *n = at->node;
	const struct image *im = n->ctl.image;
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	Weir__LookAt look = WEIR__LOOK_AT__INIT;
	int32_t first = 0, n_asked = 0;

	look.id = at->id;
	look.broker_epoch = at->epoch;
	out.status = &status;
	out.body_case = WEIR__RESPONSE__BODY_LOOK_AT;
	out.look_at = &look;
	while (im->brokers[first]->id != at->id)
		first++;
	for (int32_t i = 1; i < im->n_brokers && n_asked < LOOKERS_MAX; i++) {
		const struct link *l = link_of(n, im->brokers[(first + i) % im->n_brokers]->id);

		if (!can_look(l, env_mono_us(n->env)))
			continue;
		(void)rpc_push(l->session->rpc, &out.base);
		n_asked++;
	}
}

void suspects_looked(struct session *s, const Weir__Looked *m)
{
	struct link *at = link_of(s->node, m->id);

	if (s->link == NULL || at == NULL || at->epoch != m->broker_epoch)
		return;
	log_debug("controller", "a broker probed a silent broker", F_I64("broker", s->link->id),
		  F_I64("silent", m->id), F_I64("answered", m->has_answered));
	if (m->has_answered) {
		suspect_heard(&at->suspect, env_mono_us(s->node->env));
		reach_note_success(&at->reach, &s->link->reach, env_mono_us(s->node->env));
	} else {
		suspect_missed(&at->suspect, s->link->id);
		reach_note_miss(&at->reach, &s->link->reach, env_mono_us(s->node->env));
	}
}

static void give_up(struct link *l)
{
	int64_t silent_us = env_mono_us(l->node->env) - l->suspect.heard_us;
	char reason[96];

	(void)snprintf(reason, sizeof(reason), "silent for %lld ms, to broker %d as well",
		       (long long)(silent_us / 1000), l->suspect.missed_by);
	link_give_up(l, reason);
}
