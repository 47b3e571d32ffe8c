/* cache_budget.h - decides which download of the remote cache starts next, and what is evicted for
 * it.  Pure.
 *
 * A slot that a reader has not finished is evicted only when that reader stays away.  So with more
 * readers than room they take turns, and each download is used.  Read-ahead gets at most half of a
 * pool, and nothing while a reader waits for that pool. */
#pragma once
#include "common/base/list.h"

#define CACHE_ABSENT_US 3000000 /* after this time without a read, a slot yields to other readers */
#define CACHE_TURN_US 30000000  /* after this time in the cache it does so in any case */

enum cache_pool_kind { POOL_INDEXES, POOL_DISK, POOL_MEMORY, CACHE_POOLS };
enum cache_slot_state { SLOT_IDLE, SLOT_QUEUED, SLOT_LOADING, SLOT_HELD };

struct cache_slot { /* zeroed at first; the caller sets `pool` and `bytes` while it is idle */
	struct list node;
	enum cache_slot_state state;
	enum cache_pool_kind pool;
	int64_t bytes, used_us, loaded_us;
	bool is_ahead;    /* no reader has reached it */
	bool is_finished; /* the last reader needs it no more; the caller sets it */
};

struct cache_pool {
	int64_t bytes_max; /* an empty pool takes one slot of any size */
	int32_t slots_max;
	int64_t finished_bytes_max; /* kept for other readers; 0: the whole pool */
	int64_t bytes, ahead_bytes;
	struct list demanded, ahead; /* queued, oldest first */
	struct list held;            /* least recently used first */
};

struct cache_budget { /* the caller sets the maxima and is_pinned before cache_budget_init */
	struct cache_pool pools[CACHE_POOLS];
	int32_t loads_max, n_loading, n_queued_ahead;
	bool (*is_pinned)(const struct cache_slot *); /* its eviction would free nothing */
};

void cache_budget_init(struct cache_budget *);
/* Notes a use, and queues an idle slot.  False: it stays idle, as too much read-ahead is queued. */
bool cache_budget_request(struct cache_budget *, struct cache_slot *, bool is_ahead,
			  int64_t now_us);
/* Returns a slot to download (now SLOT_LOADING), one to evict (now SLOT_IDLE), or NULL. */
struct cache_slot *cache_budget_decide(struct cache_budget *);
/* The download has succeeded, and takes so many bytes. */
void cache_budget_hold(struct cache_budget *, struct cache_slot *, int64_t bytes, int64_t now_us);
void cache_budget_release(struct cache_budget *, struct cache_slot *); /* in any state */
