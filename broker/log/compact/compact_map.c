/* compact_map.c - open addressing with linear probing; slots in the order of their hashes' high
 * halves, give or take a collision. */
#include "broker/log/compact/compact_map.h"
#include "common/base/siphash.h"

#define OFFSET_BITS 40
#define OFFSET_MASK ((UINT64_C(1) << OFFSET_BITS) - 1)
#define STALE_PART 16
#define SLOTS_MIN 16
#define SLOTS_MAX (INT64_C(1) << 32) /* home_of */

static void allocate(struct compact_map *, uint64_t n_slots);
static struct compact_slot *slot_of(const struct compact_map *, struct compact_hash);

/* `keys` counts every record, and most of them are of few keys: a map that is no larger than it
 * must be stays in the caches.  One that may need most of the memory gets it at once, since it
 * could not grow within it. */
void compact_map_init(struct compact_map *m, int64_t bytes, double load, int64_t keys, int64_t base)
{
	int64_t n_words = i64_min(i64_max(keys, 0) / 64 + 1, bytes / STALE_PART / 8);
	uint64_t most = (uint64_t)i64_min(
		i64_max((bytes - 8 * n_words) / COMPACT_SLOT_BYTES, SLOTS_MIN), SLOTS_MAX);
	double wanted = (double)keys / load + SLOTS_MIN;

	ASSERT(load > 0 && load < 1);
	m->load = load;
	m->base = base;
	m->n_stale = 64 * (uint64_t)n_words;
	m->stale = n_words > 0 ? mem_alloc(8 * (size_t)n_words) : NULL;
	m->n_slots_most = wanted < (double)most ? (uint64_t)wanted : most;
	allocate(m,
		 m->n_slots_most > most / 3 ? m->n_slots_most : m->n_slots_most / 16 + SLOTS_MIN);
}

static void allocate(struct compact_map *m, uint64_t n_slots)
{
	m->n_slots = n_slots;
	m->n_max = (uint64_t)((double)n_slots * m->load);
	m->n = 0;
	m->v = mem_alloc(n_slots * sizeof(*m->v));
}

/* Both are in the order of the hashes, more or less: one walk through each. */
static void grow(struct compact_map *m)
{
	struct compact_slot *old = m->v, *end = old + m->n_slots;
	uint64_t twice = 2 * m->n_slots;

	allocate(m, twice < m->n_slots_most ? twice : m->n_slots_most);
	/* Zero already, but a fresh page that is read before it is written faults twice. */
	memset(m->v, 0, m->n_slots * sizeof(*m->v));
	for (struct compact_slot *s = old; s != end; s++)
		if (s->rest != 0) {
			*slot_of(m, (struct compact_hash){ s->high, s->rest }) = *s;
			m->n++;
		}
	mem_free(old);
}

void compact_map_fini(struct compact_map *m)
{
	mem_free(m->v);
	mem_free(m->stale);
	m->v = NULL;
	m->stale = NULL;
	m->n_stale = m->n = m->n_max = m->n_slots = 0;
}

bool compact_map_put(struct compact_map *m, struct compact_hash h, int64_t offset)
{
	uint64_t delta = (uint64_t)(offset - m->base) + 1, was;
	struct compact_slot *s;

	ASSERT(offset >= m->base);
	/* Early while it can: beyond two thirds a new key passes ever more slots. */
	if (m->n_slots < m->n_slots_most && (m->n == m->n_max || 3 * m->n > 2 * m->n_slots))
		grow(m);
	s = slot_of(m, h);
	if (delta > OFFSET_MASK || (s->rest == 0 && m->n == m->n_max))
		return false;
	was = (s->rest & OFFSET_MASK) - 1; /* of a free slot: beyond all bits */
	if (was < m->n_stale && was < delta - 1)
		m->stale[was / 64] |= UINT64_C(1) << was % 64;
	m->n += s->rest == 0;
	*s = (struct compact_slot){ h.high, (h.low & ~OFFSET_MASK) | delta };
	return true;
}

int64_t compact_map_get(const struct compact_map *m, struct compact_hash h)
{
	const struct compact_slot *s = slot_of(m, h);

	return s->rest == 0 ? -1 : m->base + (int64_t)(s->rest & OFFSET_MASK) - 1;
}

/* The product's upper half: a range of any size without a division. */
static uint64_t home_of(const struct compact_map *m, struct compact_hash h)
{
	return (h.high >> 32) * m->n_slots >> 32;
}

void compact_map_expect(const struct compact_map *m, struct compact_hash h)
{
	__builtin_prefetch(&m->v[home_of(m, h)]);
}

/* The key's slot, or the free one where it would go: n_max leaves some free. */
static struct compact_slot *slot_of(const struct compact_map *m, struct compact_hash h)
{
	struct compact_slot *s = &m->v[home_of(m, h)], *end = m->v + m->n_slots;

	while (s->rest != 0 && (s->high != h.high || (s->rest ^ h.low) & ~OFFSET_MASK))
		if (++s == end)
			s = m->v;
	return s;
}

/* ---- SipHash-1-3 with 128 bits (Aumasson, Bernstein) ----------------------------------------- */

/* What is left behind the whole words.  Without a loop where it can be: lengths vary. */
static inline uint64_t tail_of(struct str key)
{
	uint64_t word = 0;

	if (key.n >= 8) {
		memcpy(&word, key.at + key.n - 8, 8);
		return word >> 8 >> (56 - key.n % 8 * 8);
	}
	for (size_t i = key.n; i > 0; i--)
		word = word << 8 | (uint8_t)key.at[i - 1];
	return word;
}

struct compact_hash compact_map_hash(const struct compact_map *m, struct str key)
{
	uint64_t v[4] = { m->seed[0] ^ 0x736f6d6570736575u, m->seed[1] ^ 0x646f72616e646f6du ^ 0xee,
			  m->seed[0] ^ 0x6c7967656e657261u, m->seed[1] ^ 0x7465646279746573u };
	struct compact_hash out;
	uint64_t word;
	size_t at = 0;

	for (; key.n - at >= 8; at += 8) {
		memcpy(&word, key.at + at, 8);
		sip_word(v, word);
	}
	sip_word(v, tail_of(key) | (uint64_t)key.n << 56);
	v[2] ^= 0xee;
	out.high = sip_end(v);
	v[1] ^= 0xdd;
	out.low = sip_end(v);
	return out;
}
