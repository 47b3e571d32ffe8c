/* verify_keys.h - the offset of each key's latest value on both sides, in bounded memory.  Pure.
 *
 * Keys are known by a hash.  If they do not all fit, the table keeps a slice of the hashes, and
 * the caller reads the logs again for each further slice. */
#pragma once
#include "common/base/base.h"

enum verify_side { VERIFY_SOURCE, VERIFY_COPY, VERIFY_SIDES };
#define VERIFY_NO_VALUE (-1)

struct verify_key {
	uint64_t hash[2]; /* hash[1] is 0 in a free slot */
	int64_t latest[VERIFY_SIDES];
};
struct verify_keys {
	struct verify_key *slots;
	size_t n, n_slots, n_slots_max;
	uint64_t slice_first, slice_last; /* of hash[0] */
	int64_t n_different;
};

/* `n_slots_max` is a power of two, at least 16. */
void verify_keys_init(struct verify_keys *, size_t n_slots_max);
void verify_keys_fini(struct verify_keys *);
void verify_keys_clear(struct verify_keys *);      /* keeps the slice */
bool verify_keys_next_slice(struct verify_keys *); /* clears; false: this was the last */
/* `offset` is VERIFY_NO_VALUE for a tombstone. */
void verify_keys_set(struct verify_keys *, struct str key, enum verify_side, int64_t offset);
/* it no longer counts as different */
void verify_keys_excuse(struct verify_keys *, struct str key);
/* Of the keys that differ, the one whose newer value comes first; NULL: none differs. */
const struct verify_key *verify_keys_find_difference(const struct verify_keys *);
