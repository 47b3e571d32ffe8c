/* table.h - topics with cleanup.policy=compact in a cluster that a seed draws.
 *
 * Whoever writes gives each record a key, and makes some of them tombstones.  Both follow from the
 * value that tells a record from all others, so the truth need not keep them.  What was committed
 * stays in the truth; a log, and a reader, may lack
 *
 *   a record     of an aborted transaction, or whose key has a newer one that is in force
 *   a tombstone  in a log: when it has no older record of that key
 *   a marker     in a log: when it has no record of that transaction
 *
 * and nothing else (63, 64). */
#pragma once
#include "tests/sim/world/cluster.h"

#define TABLE_KEYS_MAX 1000

struct table_dress { /* what the record points to */
	uint32_t key;
	uint8_t header[2 + sizeof(uint64_t)];
};
/* Its value is set.  Nothing happens in a cluster without tables. */
void table_dress(const struct cluster *, struct record *, struct table_dress *);
uint32_t table_key(const struct cluster *, uint64_t value); /* below c->keys */
bool table_is_tombstone(uint64_t value);

static inline bool is_table(const struct cluster *c, const struct sim_topic *t)
{
	return c->keys > 0 && !t->is_internal;
}

/* Of a committed record that is no marker: has it lost its meaning? */
bool table_is_void(const struct cluster *, const struct truth *, int64_t offset);
/* A reader was given nothing of [from, to). */
void table_passed_over(struct cluster *, const struct sim_topic *, int partition, int64_t from,
		       int64_t to);
