/* consumer_reconcile.c - one member on its way from what it has to what it is to have.
 *
 *   what others are to have it gives back first, and says so: UNREVOKED, at its old epoch
 *   then it is at the group's epoch, with all that nobody else still has: UNRELEASED
 *   and when it has everything: STABLE */
#include "broker/core/group/consumer_priv.h"

static bool has_let_go(const struct parts *, const struct cgroup_said *);
static void ask_back(struct cgroup *, struct cgroup_member *, struct parts *keep,
		     struct parts *back, const struct cgroup_now *);
static void advance(struct cgroup *, struct cgroup_member *, struct parts *keep);

bool cgroup_settle(struct cgroup *g, struct cgroup_member *m, const struct cgroup_said *said,
		   const struct cgroup_now *now)
{
	struct parts keep, back, had;
	bool is_other;

	if (m->settled_epoch == g->target_epoch)
		return false;
	if (m->state == CGROUP_UNREVOKED && !has_let_go(&m->revoking, said))
		return false;
	had = parts_copy(&m->assigned);
	keep = parts_select(&m->assigned, &m->target, true);
	back = parts_select(&m->assigned, &m->target, false);
	if (back.n > 0 && !has_let_go(&back, said))
		ask_back(g, m, &keep, &back, now);
	else
		advance(g, m, &keep);
	is_other = !parts_equal(&had, &m->assigned);
	parts_free(&had);
	parts_free(&keep);
	parts_free(&back);
	return is_other;
}

/* Only its own word counts. */
static bool has_let_go(const struct parts *s, const struct cgroup_said *said)
{
	return said && said->is_told && !parts_meet(s, &said->parts);
}

/* What it was to give back before it has given back. */
static void ask_back(struct cgroup *g, struct cgroup_member *m, struct parts *keep,
		     struct parts *back, const struct cgroup_now *now)
{
	cgroup_disown(g, m, &m->revoking);
	parts_move(&m->assigned, keep);
	parts_move(&m->revoking, back);
	m->state = CGROUP_UNREVOKED;
	/* It hears this at once, in Kafka with its next heartbeat: that must not cost it time. */
	m->revoke_ms = now->ms + now->conf->heartbeat_ms + i32_max(m->rebalance_ms, 1000);
	cgroup_wake_at(g, m->revoke_ms);
	cgroup_changed(g, m, CHANGED_CURRENT);
}

static void advance(struct cgroup *g, struct cgroup_member *m, struct parts *keep)
{
	struct parts add = { NULL, 0 };
	bool is_new = m->epoch != g->target_epoch || m->state == CGROUP_UNREVOKED;
	int32_t n_missing = 0;

	cgroup_disown(g, m, &m->assigned);
	cgroup_disown(g, m, &m->revoking);
	for (int32_t i = 0; i < m->target.n; i++) {
		struct part p = m->target.v[i];
		p.epoch = g->target_epoch;
		if (cgroup_owner(g, p))
			n_missing++;
		else if (!parts_have(keep, p))
			parts_add(&add, p);
	}
	is_new |= add.n > 0;
	for (int32_t i = 0; i < add.n; i++)
		parts_add(keep, add.v[i]);
	parts_sort(keep);
	parts_free(&add);
	cgroup_own(g, m, keep);
	parts_move(&m->assigned, keep);
	parts_free(&m->revoking);
	m->revoke_ms = INT64_MAX;
	if (m->epoch != g->target_epoch) {
		m->previous_epoch = m->epoch;
		m->epoch = g->target_epoch;
	}
	if (n_missing == 0) {
		m->settled_epoch = g->target_epoch;
		g->n_settled++;
	}
	m->state = n_missing > 0 ? CGROUP_UNRELEASED : CGROUP_STABLE;
	if (is_new || n_missing == 0)
		cgroup_changed(g, m, CHANGED_CURRENT);
}

/* Who is merely at an older epoch hears of it with its next heartbeat. */
bool cgroup_has_news(const struct cgroup *g, struct str member)
{
	const struct cgroup_member *m = strmap_find(&g->by_id, member);

	if (!m)
		return true;
	if (m->settled_epoch == g->target_epoch || m->state == CGROUP_UNREVOKED)
		return false;
	for (int32_t i = 0; i < m->assigned.n; i++)
		if (!parts_have(&m->target, m->assigned.v[i]))
			return true;
	for (int32_t i = 0; i < m->target.n; i++)
		if (!cgroup_owner(g, m->target.v[i]))
			return true;
	return false;
}

bool cgroup_awaits_partitions(const struct cgroup *g, struct str member)
{
	const struct cgroup_member *m = strmap_find(&g->by_id, member);

	return m && m->state == CGROUP_UNRELEASED;
}

/* Would its next heartbeat bring it further? */
bool cgroup_can_go_on(const struct cgroup *g, const struct cgroup_member *m)
{
	if (m->settled_epoch == g->target_epoch)
		return false;
	if (m->epoch != g->target_epoch || m->state != CGROUP_UNRELEASED)
		return true;
	for (int32_t i = 0; i < m->target.n; i++)
		if (!parts_have(&m->assigned, m->target.v[i]) && !cgroup_owner(g, m->target.v[i]))
			return true;
	return false;
}
