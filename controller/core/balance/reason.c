/* reason.c - the reason of a move in words, for `weir events` and the plan. */
#include "common/base/words.h"
#include "controller/core/balance/executor.h"

const char *balance_explain_goal(enum balance_goal goal)
{
	switch (goal) {
	case BALANCE_REPLICATION: return "a replica is lost, or on a drained broker";
	case BALANCE_RACKS: return "the partition is in fewer racks than it could be";
	case BALANCE_CAPACITY: return "a disk would exceed its limit";
	case BALANCE_BYTES: return "the brokers are unevenly filled";
	case BALANCE_DISKS: return "the broker's disks are unevenly filled";
	case BALANCE_LEADERS: return "leader traffic is uneven";
	}
	return "a later release began it";
}

static const char *explain_repair(const struct balance_facts *f, const struct balance_broker *from,
				  struct arena *a)
{
	const struct balance_presence *p = balance_roster_find(f->roster, from->id);

	if (p == NULL)
		return arena_printf(a, "broker %d is no longer registered", from->id).at;
	if (from->state == BALANCE_BROKER_LOST && !p->is_active)
		return arena_printf(a, "broker %d has been away for %s", from->id,
				    words_of_duration(a, f->now_ms - p->since_ms))
			.at;
	if (from->state == BALANCE_BROKER_LEAVING)
		return arena_printf(a, "broker %d is %s", from->id,
				    p->is_drained ? "drained" : "to be removed")
			.at;
	return NULL;
}

const char *balance_explain_move(const struct balance_facts *f, const struct balance_agenda *g,
				 const struct balance_move *m, struct arena *a)
{
	const struct balance_partition *part = &g->model.partitions[m->partition];
	int32_t source = balance_locate_broker(&g->model, m->from);
	const struct balance_load *from = &g->plan.before[source];
	const struct balance_load *to = &g->plan.before[balance_locate_broker(&g->model, m->to)];
	const char *reason = NULL;

	if (m->goal == BALANCE_REPLICATION)
		reason = explain_repair(f, &g->model.brokers[source], a);
	for (int32_t i = 0; m->goal == BALANCE_REPLICATION && i < part->n_replicas; i++)
		if (part->replicas[i].broker == m->from && part->replicas[i].is_offline)
			reason = arena_printf(a, "a disk of broker %d failed", m->from).at;
		else if (part->replicas[i].broker == m->from && part->replicas[i].is_stalled)
			reason = arena_printf(a, "the copy to broker %d stalled", m->from).at;
	if (m->goal == BALANCE_CAPACITY)
		reason = arena_printf(a, "a disk of broker %d would be more than %d%% full",
				      m->from, g->model.limits.disk_percent)
				 .at;
	if (m->goal == BALANCE_BYTES && m->from != m->to)
		reason = arena_printf(a, "broker %d uses %s of %s, broker %d uses %s of %s",
				      m->from, words_of_bytes(a, from->bytes),
				      words_of_bytes(a, from->capacity_bytes), m->to,
				      words_of_bytes(a, to->bytes),
				      words_of_bytes(a, to->capacity_bytes))
				 .at;
	if (m->goal == BALANCE_LEADERS)
		reason = arena_printf(a, "broker %d leads %s/s, broker %d leads %s/s", m->from,
				      words_of_bytes(a, from->leader_rate), m->to,
				      words_of_bytes(a, to->leader_rate))
				 .at;
	return reason != NULL ? reason : balance_explain_goal(m->goal);
}
