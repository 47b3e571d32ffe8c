/* cache_budget.c - see cache_budget.h. */
#include "broker/core/tier/cache_budget.h"

#define QUEUED_AHEAD_MAX 256

void cache_budget_init(struct cache_budget *b)
{
	for (struct cache_pool *pool = b->pools; pool < b->pools + CACHE_POOLS; pool++) {
		list_init(&pool->demanded);
		list_init(&pool->ahead);
		list_init(&pool->held);
	}
}

/* A minimum cost makes the limit of bytes a limit of slots, too. */
static int64_t get_cost(const struct cache_pool *pool, const struct cache_slot *s)
{
	return i64_max(s->bytes, pool->bytes_max / pool->slots_max);
}

static void count_slot(struct cache_budget *b, const struct cache_slot *s, int sign)
{
	struct cache_pool *pool = &b->pools[s->pool];

	if (s->state == SLOT_QUEUED) {
		b->n_queued_ahead += s->is_ahead ? sign : 0;
		return;
	}
	b->n_loading += s->state == SLOT_LOADING ? sign : 0;
	pool->bytes += sign * get_cost(pool, s);
	pool->ahead_bytes += s->is_ahead ? sign * get_cost(pool, s) : 0;
}

void cache_budget_release(struct cache_budget *b, struct cache_slot *s)
{
	if (s->state == SLOT_IDLE)
		return;
	count_slot(b, s, -1);
	list_remove(&s->node);
	s->state = SLOT_IDLE;
}

static void move_slot(struct cache_budget *b, struct cache_slot *s, enum cache_slot_state state,
		      bool is_ahead)
{
	struct cache_pool *pool = &b->pools[s->pool];

	cache_budget_release(b, s);
	s->state = state;
	s->is_ahead = is_ahead;
	count_slot(b, s, 1);
	if (state == SLOT_QUEUED)
		list_push_back(is_ahead ? &pool->ahead : &pool->demanded, &s->node);
	else if (state == SLOT_HELD)
		list_push_back(&pool->held, &s->node);
}

bool cache_budget_request(struct cache_budget *b, struct cache_slot *s, bool is_ahead,
			  int64_t now_us)
{
	if (s->state == SLOT_IDLE && is_ahead && b->n_queued_ahead >= QUEUED_AHEAD_MAX)
		return false;
	if (s->state == SLOT_IDLE)
		move_slot(b, s, SLOT_QUEUED, is_ahead);
	else if (s->state == SLOT_HELD || (s->is_ahead && !is_ahead))
		move_slot(b, s, s->state, s->is_ahead && is_ahead);
	s->used_us = now_us;
	/* Or a waiting reader would fill the cache with the chunks that follow its own. */
	s->is_finished &= is_ahead;
	return true;
}

void cache_budget_hold(struct cache_budget *b, struct cache_slot *s, int64_t bytes, int64_t now_us)
{
	ASSERT(s->state == SLOT_LOADING);
	cache_budget_release(b, s);
	s->bytes = bytes;
	s->used_us = s->loaded_us = now_us;
	move_slot(b, s, SLOT_HELD, s->is_ahead);
}

/* Time counts only up to the last request for `wanted`, so a consumer that pauses does not evict
 * its own slots. */
static bool must_yield(const struct cache_slot *s, const struct cache_slot *wanted)
{
	if (wanted->is_ahead)
		return wanted->used_us - s->used_us > CACHE_TURN_US;
	return wanted->used_us - s->used_us > CACHE_ABSENT_US ||
	       wanted->used_us - s->loaded_us > CACHE_TURN_US;
}

static struct cache_slot *find_victim(struct cache_budget *b, const struct cache_slot *wanted)
{
	bool needs_both_halves = wanted->bytes > b->pools[wanted->pool].bytes_max / 2;
	struct cache_slot *unfinished = NULL;

	LIST_FOR (s, &b->pools[wanted->pool].held, struct cache_slot, node) {
		if ((s->is_finished || (s->is_ahead && needs_both_halves)) && !b->is_pinned(s))
			return s;
		if (!unfinished && must_yield(s, wanted) && !b->is_pinned(s))
			unfinished = s;
	}
	return unfinished;
}

static struct cache_slot *find_surplus(struct cache_budget *b, struct cache_pool *pool)
{
	struct cache_slot *oldest = NULL;
	int64_t bytes = 0;

	if (!pool->finished_bytes_max)
		return NULL;
	LIST_FOR (s, &pool->held, struct cache_slot, node) {
		if (!s->is_finished || b->is_pinned(s))
			continue;
		oldest = oldest ? oldest : s;
		bytes += s->bytes;
	}
	return bytes > pool->finished_bytes_max ? oldest : NULL;
}

static struct cache_slot *admit_first(struct cache_budget *b, struct list *queue)
{
	struct cache_slot *s = CONTAINER_OF(queue->next, struct cache_slot, node);
	struct cache_pool *pool = &b->pools[s->pool];
	struct cache_slot *victim;

	if (s->is_ahead && get_cost(pool, s) > pool->bytes_max / 2 - pool->ahead_bytes)
		return NULL;
	victim = find_surplus(b, pool);
	if (!victim && (pool->bytes == 0 || get_cost(pool, s) <= pool->bytes_max - pool->bytes)) {
		move_slot(b, s, SLOT_LOADING, s->is_ahead);
		return s;
	}
	if (!victim)
		victim = find_victim(b, s);
	if (victim)
		cache_budget_release(b, victim);
	return victim;
}

struct cache_slot *cache_budget_decide(struct cache_budget *b)
{
	struct cache_slot *s = NULL;

	if (b->n_loading >= b->loads_max)
		return NULL;
	for (struct cache_pool *pool = b->pools; !s && pool < b->pools + CACHE_POOLS; pool++)
		if (!list_empty(&pool->demanded))
			s = admit_first(b, &pool->demanded);
	for (struct cache_pool *pool = b->pools; !s && pool < b->pools + CACHE_POOLS; pool++)
		if (list_empty(&pool->demanded) && !list_empty(&pool->ahead))
			s = admit_first(b, &pool->ahead);
	return s;
}
