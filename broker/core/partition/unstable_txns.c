/* unstable_txns.c - in the order in which they began; nearly always the last one is added and the
 * first one goes. */
#include "broker/core/partition/unstable_txns.h"

static int32_t place_of(const struct unstable *, int64_t first);
static bool is_stable(const struct unstable_txn *, int64_t high_watermark);
static void drop(struct unstable *, int32_t from, int32_t n);

void unstable_fini(struct unstable *u)
{
	mem_free(u->v);
	*u = (struct unstable){ 0 };
}

void unstable_open(struct unstable *u, int64_t first)
{
	int32_t at = place_of(u, first);

	if (at < u->n && u->v[at].first == first) {
		u->v[at].marker = -1;
		return;
	}
	if (u->n == u->cap) {
		u->cap = u->cap * 2 + 4;
		u->v = mem_grow(u->v, (size_t)u->cap * sizeof(u->v[0]));
	}
	memmove(u->v + at + 1, u->v + at, (size_t)(u->n - at) * sizeof(u->v[0]));
	u->v[at] = (struct unstable_txn){ .first = first, .marker = -1 };
	u->n++;
}

void unstable_end(struct unstable *u, int64_t first, int64_t marker, int64_t producer_id)
{
	int32_t at = place_of(u, first);

	ASSERT(at < u->n && u->v[at].first == first);
	u->v[at].marker = marker;
	u->v[at].producer_id = producer_id;
}

void unstable_forget(struct unstable *u, int64_t first)
{
	int32_t at = place_of(u, first);

	if (at < u->n && u->v[at].first == first)
		drop(u, at, 1);
}

void unstable_committed(struct unstable *u, int64_t high_watermark)
{
	int32_t n = 0;

	while (n < u->n && is_stable(&u->v[n], high_watermark))
		n++;
	drop(u, 0, n);
}

int64_t unstable_first(const struct unstable *u, int64_t high_watermark)
{
	for (int32_t i = 0; i < u->n; i++)
		if (!is_stable(&u->v[i], high_watermark))
			return u->v[i].first;
	return -1;
}

static bool is_stable(const struct unstable_txn *t, int64_t high_watermark)
{
	return t->marker >= 0 && t->marker < high_watermark;
}

static void drop(struct unstable *u, int32_t from, int32_t n)
{
	if (n == 0)
		return;
	memmove(u->v + from, u->v + from + n, (size_t)(u->n - from - n) * sizeof(u->v[0]));
	u->n -= n;
}

/* The first that began there or later. */
static int32_t place_of(const struct unstable *u, int64_t first)
{
	int32_t low = 0, high = u->n;

	if (high > 0 && u->v[high - 1].first < first)
		return high;
	while (low < high) {
		int32_t mid = low + (high - low) / 2;

		if (u->v[mid].first < first)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}
