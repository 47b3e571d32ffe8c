/* consumer_reconcile.c - moves one member towards its target assignment.
 *
 *   what others are to have it gives back first, and says so: UNREVOKED, at its old epoch
 *   then it is at the group's epoch, with all that nobody else still has: UNRELEASED
 *   and when it has everything: STABLE */
#include "broker/core/group/consumer_priv.h"

/* Only its own word counts. */
static bool has_let_go(const struct partition_set *s, const struct consumer_said *said)
{
	return said && said->is_told && !partition_set_meet(s, &said->parts);
}

/* What it was to give back before it has given back. */
static void ask_back(struct consumer_group *g, struct consumer_member *m,
		     struct partition_set *keep, struct partition_set *back,
		     const struct consumer_now *now)
{
	consumer_disown(g, m, &m->revoking);
	partition_set_move(&m->assigned, keep);
	partition_set_move(&m->revoking, back);
	m->state = CONSUMER_UNREVOKED;
	/* It hears this at once, in Kafka with its next heartbeat: that must not cost it time. */
	m->revoke_ms = now->ms + now->conf->heartbeat_ms + i32_max(m->rebalance_ms, 1000);
	consumer_wake_at(g, m->revoke_ms);
	consumer_changed(g, m, CHANGED_CURRENT);
}

static void advance(struct consumer_group *g, struct consumer_member *m, struct partition_set *keep)
{
	struct partition_set add = { NULL, 0 };
	bool is_new = m->epoch != g->target_epoch || m->state == CONSUMER_UNREVOKED;
	int32_t n_missing = 0;

	consumer_disown(g, m, &m->assigned);
	consumer_disown(g, m, &m->revoking);
	for (int32_t i = 0; i < m->target.n; i++) {
		struct part p = m->target.v[i];
		p.epoch = g->target_epoch;
		if (consumer_owner(g, p))
			n_missing++;
		else if (!partition_set_have(keep, p))
			partition_set_add(&add, p);
	}
	is_new |= add.n > 0;
	for (int32_t i = 0; i < add.n; i++)
		partition_set_add(keep, add.v[i]);
	partition_set_sort(keep);
	partition_set_free(&add);
	consumer_own(g, m, keep);
	partition_set_move(&m->assigned, keep);
	partition_set_free(&m->revoking);
	m->revoke_ms = INT64_MAX;
	if (m->epoch != g->target_epoch) {
		m->previous_epoch = m->epoch;
		m->epoch = g->target_epoch;
	}
	if (n_missing == 0) {
		m->settled_epoch = g->target_epoch;
		g->n_settled++;
	}
	m->state = n_missing > 0 ? CONSUMER_UNRELEASED : CONSUMER_STABLE;
	if (is_new || n_missing == 0)
		consumer_changed(g, m, CHANGED_CURRENT);
}

bool consumer_settle(struct consumer_group *g, struct consumer_member *m,
		     const struct consumer_said *said, const struct consumer_now *now)
{
	struct partition_set keep, back, had;
	bool is_other;

	if (m->settled_epoch == g->target_epoch)
		return false;
	if (m->state == CONSUMER_UNREVOKED && !has_let_go(&m->revoking, said))
		return false;
	had = partition_set_copy(&m->assigned);
	keep = partition_set_select(&m->assigned, &m->target, true);
	back = partition_set_select(&m->assigned, &m->target, false);
	if (back.n > 0 && !has_let_go(&back, said))
		ask_back(g, m, &keep, &back, now);
	else
		advance(g, m, &keep);
	is_other = !partition_set_equal(&had, &m->assigned);
	partition_set_free(&had);
	partition_set_free(&keep);
	partition_set_free(&back);
	return is_other;
}

/* Who is merely at an older epoch hears of it with its next heartbeat. */
bool consumer_has_news(const struct consumer_group *g, struct str member)
{
	const struct consumer_member *m = strmap_find(&g->by_id, member);

	if (!m)
		return true;
	if (m->settled_epoch == g->target_epoch || m->state == CONSUMER_UNREVOKED)
		return false;
	for (int32_t i = 0; i < m->assigned.n; i++)
		if (!partition_set_have(&m->target, m->assigned.v[i]))
			return true;
	for (int32_t i = 0; i < m->target.n; i++)
		if (!consumer_owner(g, m->target.v[i]))
			return true;
	return false;
}

bool consumer_awaits_partitions(const struct consumer_group *g, struct str member)
{
	const struct consumer_member *m = strmap_find(&g->by_id, member);

	return m && m->state == CONSUMER_UNRELEASED;
}

/* Would its next heartbeat bring it further? */
bool consumer_can_go_on(const struct consumer_group *g, const struct consumer_member *m)
{
	if (m->settled_epoch == g->target_epoch)
		return false;
	if (m->epoch != g->target_epoch || m->state != CONSUMER_UNRELEASED)
		return true;
	for (int32_t i = 0; i < m->target.n; i++)
		if (!partition_set_have(&m->assigned, m->target.v[i]) &&
		    !consumer_owner(g, m->target.v[i]))
			return true;
	return false;
}
