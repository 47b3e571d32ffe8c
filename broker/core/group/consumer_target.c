/* consumer_target.c - computes a group's subscribed topics and target assignment. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/group/assignor.h"
#include "broker/core/group/consumer_priv.h"
#include "common/base/order.h"
#include "common/base/text.h"

#define READS_MAX 20000000           /* members times their topics: one assignment's work */
#define WORK_MAX ((size_t)512 << 20) /* its memory */
#define PER_MS 1000 /* members and partitions that are worth a pause of a millisecond */

#define SHARED_MAX 16 /* different subscriptions whose topic lists are reused */

struct subscription { /* resolved for one member, and reused for others with an equal one */
	const struct consumer_member *member;
	const int32_t *topics;
	int32_t n_topics;
	uint64_t denied; /* hash of its pattern's topics that only other members may describe */
};
struct work {
	struct arena arena;
	struct assign assign;
	struct subscription shared[SHARED_MAX];
	int32_t n_shared;
	bool hosts_matter;
	uint64_t hash;
	int64_t n_reads, n_parts;
};

static struct subscription find_subscription(struct consumer_group *, const struct consumer_now *,
					     const struct consumer_member *, struct work *);

/* ---- topics ---------------------------------------------------------------------------------- */

/* What every member reads, by the topics' numbers.  False: it is too much. */
static bool count(struct consumer_group *g, const struct consumer_now *now, struct work *w)
{
	int32_t i = 0;

	*w = (struct work){ .hosts_matter =
				    !list_empty(&g->patterns) && consumer_hosts_matter(now) };
	arena_init(&w->arena, WORK_MAX);
	for (int32_t k = 0; k < g->n_topics; k++)
		g->topics[k]->n = 0;
	w->assign.members =
		arena_must(&w->arena, sizeof(struct assign_member) * (size_t)(g->by_id.n + 1));
	LIST_FOR (m, &g->members, struct consumer_member, node) {
		const struct consumer_pattern *p = consumer_pattern(g, m->pattern);
		struct subscription s;

		w->n_reads += m->n_names + (p ? p->n_names : 0);
		if (w->n_reads > READS_MAX)
			return false;
		s = find_subscription(g, now, m, w);
		w->hash += s.denied * (uint64_t)(2 * i + 1);
		w->assign.members[i++] = (struct assign_member){ .id = m->id,
								 .instance = m->instance,
								 .topics = s.topics,
								 .n_topics = s.n_topics,
								 .had = &m->target };
	}
	w->assign.n_members = i;
	return true;
}

void consumer_look_at_topics(struct consumer_group *g, const struct consumer_now *now)
{
	struct work w;

	if (g->topics_seen == now->topics)
		return;
	g->topics_seen = now->topics;
	LIST_FOR (p, &g->patterns, struct consumer_pattern, node)
		consumer_pattern_resolve(g, p, now);
	if (g->epoch != g->target_epoch)
		return; /* it is looked at when they are shared out */
	if (count(g, now, &w) && w.hash != g->hash)
		consumer_next_epoch(g, "its topics have changed", NULL);
	arena_fini(&w.arena);
}

static uint64_t hash_topic(const struct image_topic *t)
{
	uint64_t h = (uint64_t)t->n_partitions + 1;

	for (size_t i = 0; i < sizeof(t->id.b); i++)
		h = (h ^ t->id.b[i]) * 0x100000001b3u;
	return h ^ (h >> 29);
}

/* Each topic counts once, in any order. */
static int32_t read_one(struct consumer_group *g, const struct image_topic *from, struct work *w)
{
	int32_t at = consumer_topic_number(g, from->id);
	struct consumer_topic *t = g->topics[at];

	if (t->n > 0)
		return at;
	t->n = from->n_partitions;
	if (!str_eq(t->name, from->name)) /* an undeleted topic may have a new name */
		member_set_text(&t->name, from->name);
	w->hash += hash_topic(from);
	w->n_parts += t->n;
	return at;
}

static struct subscription resolve_subscription(struct consumer_group *g,
						const struct consumer_now *now,
						const struct consumer_member *m, struct work *w)
{
	const struct consumer_pattern *p = consumer_pattern(g, m->pattern);
	int32_t n = m->n_names + (p ? p->n_names : 0), found = 0;
	int32_t *v = arena_must(&w->arena, sizeof(*v) * (size_t)(n + 1));
	struct subscription s = { .member = m, .topics = v };

	for (int32_t i = 0; i < n; i++) {
		struct str name = i < m->n_names ? m->names[i] : p->names[i - m->n_names];
		const struct image_topic *t = image_topic_named(now->image, name);

		if (t && (i < m->n_names || consumer_may_describe(m, now, name)))
			v[found++] = read_one(g, t, w);
		else if (t)
			s.denied += hash_topic(t);
	}
	if (found > 1)
		qsort(v, (size_t)found, sizeof(*v), compare_i32s);
	for (int32_t i = 0; i < found; i++)
		if (s.n_topics == 0 || v[s.n_topics - 1] != v[i])
			v[s.n_topics++] = v[i];
	return s;
}

static bool have_equal_names(const struct consumer_member *a, const struct consumer_member *b)
{
	for (int32_t i = 0; i < a->n_names && a->n_names == b->n_names; i++)
		if (!str_eq(a->names[i], b->names[i]))
			return false;
	return a->n_names == b->n_names;
}

/* Most members of a group subscribe alike, so a join need not cost members times topics. */
static struct subscription find_subscription(struct consumer_group *g,
					     const struct consumer_now *now,
					     const struct consumer_member *m, struct work *w)
{
	struct subscription s;

	for (int32_t i = 0; i < w->n_shared; i++)
		if (consumer_patterns_agree(m, w->shared[i].member, now, w->hosts_matter) &&
		    have_equal_names(m, w->shared[i].member))
			return w->shared[i];
	s = resolve_subscription(g, now, m, w);
	if (w->n_shared < SHARED_MAX)
		w->shared[w->n_shared++] = s;
	return s;
}

/* ---- sharing out ----------------------------------------------------------------------------- */

/* Numbers that no set holds any more are given to other topics. */
static void free_topics(struct consumer_group *g)
{
	for (int32_t i = 0; i < g->n_topics; i++) {
		struct consumer_topic *t = g->topics[i];
		if (t->n > 0 || t->n_owned > 0 || t->is_free)
			continue;
		strmap_remove(&g->topics_by_id,
			      (struct str){ (const char *)t->id.b, sizeof(t->id.b) });
		member_set_text(&t->name, (struct str){ 0 });
		t->is_free = true;
		g->n_free++;
	}
}

/* The one that most members ask for; else the first of the broker's list. */
static struct str chosen(const struct consumer_group *g, const struct consumer_conf *conf)
{
	static const struct str known[] = { { "uniform", 7 }, { "range", 5 } };
	int32_t votes[ARRAY_LEN(known)] = { 0 };
	struct str list = conf->assignors, first = { 0 };
	size_t best = 0;

	if (list.n > 0 && str_cut(&list, ',', &first) && str_eq(str_trim(first), known[1]))
		best = 1;
	LIST_FOR (m, &g->members, struct consumer_member, node)
		for (size_t i = 0; i < ARRAY_LEN(known); i++)
			votes[i] += str_eq(m->assignor, known[i]);
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (votes[i] > votes[best])
			best = i;
	return known[best];
}

/* At once; only what is large pauses in proportion to its size, so that many members that come one
 * after the other do not keep the coordinator busy. */
void consumer_share_out(struct consumer_group *g, const struct consumer_now *now)
{
	int64_t pause = i64_max(now->conf->assignment_ms, (int64_t)g->by_id.n / PER_MS);
	int32_t i = 0, *topics;
	struct work w;

	if (g->epoch == g->target_epoch || g->by_id.n == 0)
		return;
	if (g->target_ms > 0 && now->ms < g->target_ms + pause) {
		consumer_wake_at(g, g->target_ms + pause);
		return;
	}
	if (count(g, now, &w)) {
		g->assignor = chosen(g, now->conf);
		topics = arena_must(&w.arena, sizeof(i) * (size_t)(g->n_topics + 1));
		for (int32_t k = 0; k < g->n_topics; k++)
			topics[k] = g->topics[k]->n;
		w.assign.topics = topics;
		w.assign.n_topics = g->n_topics;
		w.assign.arena = &w.arena;
		assignor_named(g->assignor)(&w.assign);
		LIST_FOR (m, &g->members, struct consumer_member, node) {
			struct partition_set *gets = &w.assign.members[i++].gets;
			if (!partition_set_equal(&m->target, gets))
				consumer_changed(g, m, CHANGED_TARGET);
			partition_set_move(&m->target, gets);
		}
		g->hash = w.hash;
		g->target_epoch = g->epoch;
		g->target_ms = now->ms;
		g->target_wall_ms = now->wall_ms;
		g->n_settled = 0;
		g->changes |= CHANGED_EPOCH | CHANGED_TARGET_EPOCH;
		free_topics(g);
	}
	arena_fini(&w.arena);
}
