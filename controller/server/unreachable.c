/* unreachable.c - see unreachable.h. */
#include "controller/server/unreachable.h"

#include "common/meta/health/findings.h"

#define HEARTBEAT_LATE_US 300000

bool unreachable_judge_broker(struct link *l, bool is_tick_late)
{
	int64_t now_us = env_mono_us(l->node->env);

	if (is_tick_late || l->session == NULL ||
	    now_us - l->contact_us > l->suspect.beat_us + HEARTBEAT_LATE_US) {
		reach_note_unsteady(&l->reach, now_us);
		return false;
	}
	return reach_take_check(&l->reach, now_us);
}

void unreachable_add_findings(struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	for (int32_t i = 0; i < n->stable->n_brokers; i++) {
		const struct link *l = link_of(n, n->stable->brokers[i]->id);

		if (l != NULL && l->reach.is_unreachable)
			findings_add(
				mem, all, CHECK_REACHABILITY, GRADE_WARNING,
				"broker %d reaches the controller, but no other broker reaches it; "
				"check the network and its advertised.listeners",
				l->id);
	}
}
