/* verify_keys.c - see verify_keys.h.  Open addressing, at most three quarters full. */
#include "controller/cli/mirror/verify_keys.h"

#include "broker/log/compact/compact_map.h"

#define SLOTS_MIN 16

void verify_keys_init(struct verify_keys *k, size_t n_slots_max)
{
	*k = (struct verify_keys){ .n_slots_max = n_slots_max, .slice_last = UINT64_MAX };
	verify_keys_clear(k);
}

void verify_keys_fini(struct verify_keys *k)
{
	mem_free(k->slots);
}

void verify_keys_clear(struct verify_keys *k)
{
	mem_free(k->slots);
	k->slots = mem_alloc(SLOTS_MIN * sizeof(*k->slots));
	k->n_slots = SLOTS_MIN;
	k->n = 0;
	k->n_different = 0;
}

bool verify_keys_next_slice(struct verify_keys *k)
{
	uint64_t width = k->slice_last - k->slice_first;

	if (k->slice_last == UINT64_MAX)
		return false;
	k->slice_first = k->slice_last + 1;
	k->slice_last = width > UINT64_MAX - k->slice_first ? UINT64_MAX : k->slice_first + width;
	verify_keys_clear(k);
	return true;
}

static struct verify_key hash_key(struct str key)
{
	static const struct compact_map seeded = { .seed = { 1, 2 } };
	struct compact_hash hash = compact_map_hash(&seeded, key);

	return (struct verify_key){ { hash.high, hash.low | 1 },
				    { VERIFY_NO_VALUE, VERIFY_NO_VALUE } };
}

static bool is_in_slice(const struct verify_keys *k, const struct verify_key *key)
{
	return key->hash[0] >= k->slice_first && key->hash[0] <= k->slice_last;
}

static bool is_different(const struct verify_key *key)
{
	return key->latest[VERIFY_SOURCE] != key->latest[VERIFY_COPY];
}

/* Returns the key's slot, or the free one in which it belongs. */
static struct verify_key *find_slot(const struct verify_keys *k, const struct verify_key *key)
{
	for (size_t at = key->hash[0];; at++) {
		struct verify_key *slot = &k->slots[at & (k->n_slots - 1)];

		if (!slot->hash[1] ||
		    (slot->hash[0] == key->hash[0] && slot->hash[1] == key->hash[1]))
			return slot;
	}
}

/* Doubles the table, or at its limit halves the slice. */
static void make_space(struct verify_keys *k)
{
	struct verify_key *old = k->slots;
	size_t n_old = k->n_slots;

	if (k->n_slots < k->n_slots_max)
		k->n_slots *= 2;
	else
		k->slice_last = k->slice_first + (k->slice_last - k->slice_first) / 2;
	k->slots = mem_alloc(k->n_slots * sizeof(*old));
	k->n = 0;
	k->n_different = 0;
	for (size_t i = 0; i < n_old; i++) {
		if (!old[i].hash[1] || !is_in_slice(k, &old[i]))
			continue;
		*find_slot(k, &old[i]) = old[i];
		k->n++;
		k->n_different += is_different(&old[i]);
	}
	mem_free(old);
}

void verify_keys_set(struct verify_keys *k, struct str text, enum verify_side side, int64_t offset)
{
	struct verify_key key = hash_key(text), *slot;

	while (k->n >= k->n_slots / 4 * 3)
		make_space(k);
	if (!is_in_slice(k, &key))
		return;
	slot = find_slot(k, &key);
	if (!slot->hash[1]) {
		*slot = key;
		k->n++;
	}
	k->n_different -= is_different(slot);
	slot->latest[side] = offset;
	k->n_different += is_different(slot);
}

void verify_keys_excuse(struct verify_keys *k, struct str text)
{
	struct verify_key key = hash_key(text), *slot = find_slot(k, &key);

	k->n_different -= is_different(slot);
	slot->latest[VERIFY_COPY] = slot->latest[VERIFY_SOURCE];
}

static int64_t get_newer_offset(const struct verify_key *key)
{
	return i64_max(key->latest[VERIFY_SOURCE], key->latest[VERIFY_COPY]);
}

const struct verify_key *verify_keys_find_difference(const struct verify_keys *k)
{
	const struct verify_key *first = NULL;

	for (size_t i = 0; i < k->n_slots; i++)
		if (is_different(&k->slots[i]) &&
		    (!first || get_newer_offset(&k->slots[i]) < get_newer_offset(first)))
			first = &k->slots[i];
	return first;
}
