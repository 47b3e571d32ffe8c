/* compact_map.h - the newest offset of each key in a stretch of log, in memory of a fixed size.
 *
 * A key is known by 88 bits of a keyed hash (SipHash-1-3, a new key for every round), so that
 * nobody can choose two keys that meet: among 10 million of them two do once in 10^12 rounds.  With
 * 40 bits for the offset a slot has 16 bytes: 128 MiB hold 7 million keys.
 *
 * Up to a sixteenth of the memory is one bit for each offset from `base` on: a later record has its
 * key.  As far as these reach, nobody has to hash a key a second time; so every record from
 * `base` on must be put.
 *
 * Full is full: compact_map_put says so, and whoever fills the map stops there.  Pure. */
#pragma once
#include "common/base/base.h"

#define COMPACT_SLOT_BYTES 16

struct compact_hash {
	uint64_t high, low; /* of low only the upper 24 bits count */
};
struct compact_slot {
	uint64_t high, rest; /* 24 bits of hash, 40 of offset - base + 1; rest 0: free */
};
struct compact_map {
	struct compact_slot *v;
	uint64_t n_slots, n, n_max;
	uint64_t n_slots_most; /* it grows up to here */
	double load;
	int64_t base;
	uint64_t seed[2];
	uint64_t *stale, n_stale; /* bits */
};

/* For at most `bytes` of memory, old and new slots together while it grows, and less if `keys` need
 * less; `load` is how full it may get.  Offsets are at or above base. */
void compact_map_init(struct compact_map *, int64_t bytes, double load, int64_t keys, int64_t base);
void compact_map_fini(struct compact_map *);

struct compact_hash compact_map_hash(const struct compact_map *, struct str key);
/* The slot is about to be looked at. */
void compact_map_expect(const struct compact_map *, struct compact_hash);
/* False: there is no room for another key, or the offset is too far from base; nothing is changed.
 */
must_check bool compact_map_put(struct compact_map *, struct compact_hash, int64_t offset);
int64_t compact_map_get(const struct compact_map *, struct compact_hash); /* -1: not there */

static inline bool compact_map_has_bit(const struct compact_map *m, int64_t offset)
{
	return (uint64_t)offset - (uint64_t)m->base < m->n_stale;
}
/* Of an offset that has one: it was put, and a later one for the same key. */
static inline bool compact_map_is_stale(const struct compact_map *m, int64_t offset)
{
	uint64_t bit = (uint64_t)(offset - m->base);

	return m->stale[bit / 64] >> bit % 64 & 1;
}
