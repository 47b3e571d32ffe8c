/* bucket.h - the object store of a simulated cluster (common/env/store.h).
 *
 * A call takes no time; actor.c delays the job around it by machine.store_us.  A write that fails
 * has no effect, has its effect at once, or has it later, even if its broker has died by then. */
#pragma once
#include "common/base/map.h"
#include "common/env/store.h"
#include "tests/sim/world/world.h"

#define BUCKET_URL "s3://sim/weir"

struct bucket_object { /* stays in the map when it is removed */
	struct str key, bytes;
	bool is_present;
};

struct bucket_client { /* of one machine */
	struct store store;
	struct bucket *bucket;
	struct machine *machine;
	bool is_cancelled;
	int64_t failing_until_us;
	uint32_t failing_odds; /* until then, one call in so many fails */
};

struct bucket {
	struct world *world;
	struct prng prng;
	struct strmap objects;
	struct bucket_client clients[WORLD_MACHINES_MAX];
	int64_t late_us;     /* a failed write takes effect within this time, or never */
	bool are_puts_late;  /* every put fails, and takes effect after exactly late_us */
	int n_late;          /* writes that have yet to take effect */
	int writes_to_crash; /* the process that makes the last of them dies after it; 0: none */
	happen *crash;       /* called with crash_arg and the machine; it must kill the process */
	void *crash_arg;
	/* Called before a write takes effect.  `bytes` is null for a remove. */
	void (*on_write)(void *arg, const struct bucket_object *, struct str bytes);
	void *arg;
	int64_t n_downloads, n_removes; /* of objects with records */
};

struct bucket *bucket_new(struct world *);
void bucket_free(struct bucket *);
struct store *bucket_connect(struct bucket *, struct machine *); /* for a new process */
struct str bucket_find(const struct bucket *, const char *key);  /* null: it is absent */
/* One call in `odds` fails for so long.  A NULL machine stands for all. */
void bucket_fail(struct bucket *, const struct machine *, uint32_t odds, int64_t for_us);
