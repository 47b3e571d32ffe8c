/* share_assignor.c - see share_assignor.h.  The time is linear in the subscriptions and the
 * partitions, apart from sorting. */
#include "broker/core/group/share_assignor.h"

#include <stdlib.h>

struct seat { /* a member in one pool */
	struct assign_member *member;
	const struct part *had; /* its previous partitions of the pool that are not yet examined */
	int32_t n_had, n_taken;
	struct part last; /* the last one that it took */
};
struct pool {
	struct part *parts;
	struct seat *seats;
	int32_t n_parts, n_seats;
	int32_t last_member;  /* its index + 1, while the seats are counted or added */
	int32_t members_each; /* of a partition */
};
struct work {
	struct assign *assign;
	int32_t *pool_of;    /* by topic */
	int32_t **n_holders; /* by topic and partition */
	struct pool *pools;
	int32_t n_pools;
};

static void *alloc_array(const struct work *w, int32_t n, size_t size)
{
	return arena_must(w->assign->arena, ((size_t)n + 1) * size);
}

/* ---- pools ----------------------------------------------------------------------------------- */

/* All topics begin in one pool.  Each member then splits the pools that it subscribes to in
 * part. */
static void find_pools(struct work *w)
{
	const struct assign *a = w->assign;
	int32_t *size = alloc_array(w, a->n_topics, sizeof(*size));
	int32_t *n_subscribed = alloc_array(w, a->n_topics, sizeof(*n_subscribed));
	int32_t *move_to = alloc_array(w, a->n_topics, sizeof(*move_to));

	size[0] = a->n_topics;
	w->n_pools = 1;
	for (const struct assign_member *m = a->members; m < a->members + a->n_members; m++) {
		if (m > a->members && m->topics == m[-1].topics && m->n_topics == m[-1].n_topics)
			continue;
		for (int32_t i = 0; i < m->n_topics; i++)
			n_subscribed[w->pool_of[m->topics[i]]]++;
		for (int32_t i = 0; i < m->n_topics; i++) {
			int32_t from = w->pool_of[m->topics[i]];

			if (n_subscribed[from] > 0)
				move_to[from] =
					n_subscribed[from] < size[from] ? w->n_pools++ : from;
			n_subscribed[from] = 0;
			size[from]--;
			size[move_to[from]]++;
			w->pool_of[m->topics[i]] = move_to[from];
		}
	}
}

/* `epoch` holds the pool here.  The number comes before the topic, so that a member that keeps or
 * takes a run of partitions gets some of every topic. */
static int compare_parts(const void *a, const void *b)
{
	const struct part *x = a, *y = b;

	if (x->epoch != y->epoch)
		return x->epoch < y->epoch ? -1 : 1;
	if (x->number != y->number)
		return x->number < y->number ? -1 : 1;
	return (x->topic > y->topic) - (x->topic < y->topic);
}

static void add_partitions(struct work *w)
{
	const struct assign *a = w->assign;
	struct part *parts;
	int32_t n = 0;

	for (int32_t t = 0; t < a->n_topics; t++)
		n += a->topics[t];
	parts = alloc_array(w, n, sizeof(*parts));
	n = 0;
	for (int32_t t = 0; t < a->n_topics; t++) {
		w->n_holders[t] = alloc_array(w, a->topics[t], sizeof(int32_t));
		for (int32_t p = 0; p < a->topics[t]; p++)
			parts[n++] = (struct part){ t, p, w->pool_of[t] };
	}
	qsort(parts, (size_t)n, sizeof(*parts), compare_parts);
	for (int32_t i = 0; i < n; i++) {
		struct pool *pool = &w->pools[parts[i].epoch];

		if (pool->n_parts++ == 0)
			pool->parts = &parts[i];
	}
}

/* Hands each previous partition of the member to its seat, which is the last of its pool. */
static void add_previous(struct work *w, int32_t member)
{
	const struct partition_set *had = w->assign->members[member].had;
	struct part *parts = alloc_array(w, had->n, sizeof(*parts));
	int32_t n = 0;

	for (const struct part *p = had->v; p && p < had->v + had->n; p++)
		if (p->number < w->assign->topics[p->topic] &&
		    w->pools[w->pool_of[p->topic]].last_member == member + 1)
			parts[n++] = (struct part){ p->topic, p->number, w->pool_of[p->topic] };
	qsort(parts, (size_t)n, sizeof(*parts), compare_parts);
	for (int32_t i = 0; i < n; i++) {
		const struct pool *pool = &w->pools[parts[i].epoch];
		struct seat *seat = &pool->seats[pool->n_seats - 1];

		if (seat->n_had++ == 0)
			seat->had = &parts[i];
	}
}

/* Only counts while a pool has no array of seats. */
static void add_seats(struct work *w, int32_t member)
{
	struct assign_member *m = &w->assign->members[member];

	for (int32_t i = 0; i < m->n_topics; i++) {
		struct pool *pool = &w->pools[w->pool_of[m->topics[i]]];

		if (pool->last_member == member + 1)
			continue;
		pool->last_member = member + 1;
		if (pool->seats)
			pool->seats[pool->n_seats].member = m;
		pool->n_seats++;
	}
}

static void add_members(struct work *w)
{
	for (int32_t m = 0; m < w->assign->n_members; m++)
		add_seats(w, m);
	for (struct pool *pool = w->pools; pool < w->pools + w->n_pools; pool++) {
		pool->seats = alloc_array(w, pool->n_seats, sizeof(*pool->seats));
		pool->n_seats = pool->last_member = 0;
	}
	for (int32_t m = 0; m < w->assign->n_members; m++) {
		add_seats(w, m);
		add_previous(w, m);
	}
}

/* ---- one pool -------------------------------------------------------------------------------- */

static bool is_full(const struct work *w, const struct pool *pool, struct part p)
{
	return w->n_holders[p.topic][p.number] >= pool->members_each;
}

static void take_partition(const struct work *w, struct seat *seat, struct part p)
{
	w->n_holders[p.topic][p.number]++;
	seat->n_taken++;
	seat->last = (struct part){ p.topic, p.number, 0 };
	partition_set_add(&seat->member->gets, seat->last);
}

/* Returns whether the seat has `n` partitions afterwards. */
static bool keep_previous(const struct work *w, const struct pool *pool, struct seat *seat,
			  int32_t n)
{
	for (; seat->n_taken < n && seat->n_had > 0; seat->had++, seat->n_had--)
		if (!is_full(w, pool, *seat->had))
			take_partition(w, seat, *seat->had);
	return seat->n_taken == n;
}

/* Partitions are shared only if there are more members than partitions.  A member then gets one or
 * two, so that `last` is the only partition that it could get twice. */
static bool take_free(const struct work *w, struct pool *pool, struct seat *seat)
{
	for (; pool->n_parts > 0 && is_full(w, pool, *pool->parts); pool->n_parts--)
		pool->parts++;
	for (const struct part *p = pool->parts; p < pool->parts + pool->n_parts; p++) {
		if (is_full(w, pool, *p) ||
		    (seat->n_taken > 0 && partition_set_order(p, &seat->last) == 0))
			continue;
		take_partition(w, seat, *p);
		return true;
	}
	return false;
}

static int compare_loads(const void *a, const void *b)
{
	const struct assign_member *x = ((const struct seat *)a)->member;
	const struct assign_member *y = ((const struct seat *)b)->member;

	if (x->gets.n != y->gets.n)
		return x->gets.n < y->gets.n ? -1 : 1;
	return (x > y) - (x < y); /* both are in one array */
}

static void assign_pool(const struct work *w, struct pool *pool)
{
	struct seat *end = pool->seats + pool->n_seats;
	int32_t quota, n_extra;

	pool->members_each = (pool->n_seats + pool->n_parts - 1) / pool->n_parts;
	quota = pool->n_parts * pool->members_each / pool->n_seats;
	n_extra = pool->n_parts * pool->members_each % pool->n_seats;
	for (struct seat *s = pool->seats; s < end; s++)
		(void)keep_previous(w, pool, s, quota);
	for (struct seat *s = pool->seats; s < end && n_extra > 0; s++)
		n_extra -= keep_previous(w, pool, s, quota + 1);
	for (struct seat *s = pool->seats; s < end; s++)
		while (s->n_taken < quota)
			if (!take_free(w, pool, s))
				UNREACHABLE();
	if (n_extra > 0)
		qsort(pool->seats, (size_t)pool->n_seats, sizeof(*pool->seats), compare_loads);
	for (struct seat *s = pool->seats; s < end && n_extra > 0; s++)
		n_extra -= s->n_taken == quota && take_free(w, pool, s);
}

void share_assign(struct assign *a)
{
	struct work w = { .assign = a };

	w.pool_of = alloc_array(&w, a->n_topics, sizeof(*w.pool_of));
	w.n_holders = (int32_t **)alloc_array(&w, a->n_topics, sizeof(*w.n_holders));
	find_pools(&w);
	w.pools = alloc_array(&w, w.n_pools, sizeof(*w.pools));
	add_partitions(&w);
	add_members(&w);
	for (struct pool *pool = w.pools; pool < w.pools + w.n_pools; pool++)
		if (pool->n_parts > 0 && pool->n_seats > 0)
			assign_pool(&w, pool);
	for (int32_t m = 0; m < a->n_members; m++)
		partition_set_sort(&a->members[m].gets);
}
