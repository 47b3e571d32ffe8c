/* share_target.c - computes the target assignment of a share group. */
#include "broker/core/group/share_assignor.h"
#include "broker/core/group/share_priv.h"

/* A large group pauses between assignments for a millisecond per so many subscribed topics and
 * assigned partitions, so that a wave of joins does not keep its shard busy. */
#define WORK_PER_MS 2000

/* The assignor takes a count, so partitions behind a gap wait until the gap is initialized. */
static int32_t count_assignable(const struct share_group_entry *t)
{
	int32_t n = 0;

	while (n < i32_min(t->n_stages, t->n_partitions) && t->stages[n] == SHARE_STAGE_INITIALIZED)
		n++;
	return n;
}

static void run_assignor(struct share_group *g, struct assign *a)
{
	int32_t *counts = arena_must(a->arena, sizeof(*counts) * (size_t)(g->n_topics + 1));

	for (int32_t i = 0; i < g->n_topics; i++)
		if (g->topics[i])
			counts[i] = g->topics[i]->n_assigned = count_assignable(g->topics[i]);
	a->topics = counts;
	a->n_topics = g->n_topics;
	a->members = arena_must(a->arena, sizeof(*a->members) * (g->by_id.n + 1));
	LIST_FOR (m, &g->members, struct share_group_member, node)
		a->members[a->n_members++] =
			(struct assign_member){ .id = m->id,
						.topics = m->subscription->topics,
						.n_topics = m->subscription->n_topics,
						.had = &m->target };
	share_assign(a);
}

/* An assignment without partitions starts no interval: the first real one follows at once. */
static void compute_target(struct share_group *g, const struct share_group_now *now)
{
	int64_t n_assigned = 0, n_subscribed = 0;
	struct arena arena;
	struct assign assign = { .arena = &arena };
	struct assign_member *result;

	arena_init(&arena, SHARE_WORK_BYTES_MAX);
	run_assignor(g, &assign);
	result = assign.members;
	LIST_FOR (m, &g->members, struct share_group_member, node) {
		if (!partition_set_equal(&m->target, &result->gets)) {
			share_group_mark_member(g, m, SHARE_CHANGED_TARGET);
			if (g->epoch == g->target_epoch)
				(void)share_group_raise_epoch(g, 0);
		}
		partition_set_move(&m->target, &result++->gets);
		m->awaits_target = false;
		n_assigned += m->target.n;
		n_subscribed += m->subscription->n_topics;
	}
	arena_fini(&arena);
	g->is_stale = false;
	share_group_free_unused_topics(g);
	if (g->epoch == g->target_epoch)
		return;
	g->target_epoch = g->epoch;
	g->target_wall_ms = now->wall_ms;
	g->changes |= SHARE_CHANGED_TARGET_EPOCH;
	g->next_assignment_ms = now->ms;
	if (n_assigned > 0)
		g->next_assignment_ms +=
			i64_max(now->assignment_ms, (n_assigned + n_subscribed) / WORK_PER_MS);
}

void share_group_refresh(struct share_group *g, const struct share_group_now *now)
{
	share_group_follow_topics(g, now);
	if (!g->is_stale)
		return;
	if (g->by_id.n > 0 && now->ms < g->next_assignment_ms)
		g->wake_ms = i64_min(g->wake_ms, g->next_assignment_ms);
	else
		compute_target(g, now);
}

bool share_group_has_news(const struct share_group *g, struct str member)
{
	const struct share_group_member *m = strmap_find(&g->by_id, member);

	return !m || !partition_set_equal(&m->assigned, &m->target);
}

bool share_group_awaits_assignment(const struct share_group *g, struct str member)
{
	const struct share_group_member *m = strmap_find(&g->by_id, member);

	for (int32_t i = 0; m && i < m->subscription->n_topics; i++) {
		const struct share_group_entry *t = g->topics[m->subscription->topics[i]];

		if (t->n_assigned < t->n_partitions)
			return true;
	}
	return m && m->awaits_target;
}
