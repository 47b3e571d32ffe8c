#include "broker/log/compact/compact_txns.h"

#include "broker/log/format/txn_index.h"

static bool is_aborted(const struct compact_txns *, const struct batch *);
static enum compact_txn pass_abort(struct compact_txns *, const struct batch *, bool had_data);

void compact_txns_init(struct compact_txns *t, uint64_t seed)
{
	*t = (struct compact_txns){ 0 };
	map_init(&t->seen, seed);
}

void compact_txns_fini(struct compact_txns *t)
{
	mem_free(t->v);
	mem_free(t->kept);
	map_fini(&t->seen);
}

void compact_txns_rewind(struct compact_txns *t)
{
	uint64_t seed = t->seen.seed;

	map_fini(&t->seen);
	map_init(&t->seen, seed);
	t->passed = t->n_kept = 0;
}

static void add(struct aborted_txn **v, int32_t *n, int32_t *cap, const struct aborted_txn *txn)
{
	if (*n == *cap) {
		*cap = *cap ? 2 * *cap : 16;
		*v = mem_grow(*v, (size_t)*cap * sizeof(**v));
	}
	(*v)[(*n)++] = *txn;
}

void compact_txns_add(struct compact_txns *t, const struct aborted_txn *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		add(&t->v, &t->n, &t->cap, &v[i]);
}

enum compact_txn compact_txns_pass(struct compact_txns *t, const struct batch *b)
{
	uint64_t id = (uint64_t)b->producer_id;
	struct marker marker;
	bool had_data;

	if (!(b->attributes & BATCH_TRANSACTIONAL))
		return b->attributes & BATCH_CONTROL ? TXN_MARKED : TXN_NONE;
	if (!(b->attributes & BATCH_CONTROL)) {
		map_put(&t->seen, id, t);
		return is_aborted(t, b) ? TXN_ABORTED : TXN_NONE;
	}
	if (b->n_records == 0 || !marker_read(b, &marker))
		return TXN_MARKED; /* an emptied one does not say what it was: nothing needs it */
	had_data = map_remove(&t->seen, id) != NULL;
	if (!marker.is_commit)
		return pass_abort(t, b, had_data);
	return had_data ? TXN_MARKED : TXN_EMPTY;
}

/* Aborted transactions end in the order of v, so those whose markers have passed are a prefix.  Few
 * are open at a time. */
static bool is_aborted(const struct compact_txns *t, const struct batch *b)
{
	for (int32_t i = t->passed; i < t->n; i++)
		if (t->v[i].producer_id == b->producer_id &&
		    t->v[i].first_offset <= b->base_offset && b->base_offset < t->v[i].last_offset)
			return true;
	return false;
}

static enum compact_txn pass_abort(struct compact_txns *t, const struct batch *b, bool had_data)
{
	while (t->passed < t->n && t->v[t->passed].last_offset < b->base_offset)
		t->passed++;
	if (t->passed < t->n && t->v[t->passed].last_offset == b->base_offset) {
		add(&t->kept, &t->n_kept, &t->cap_kept, &t->v[t->passed]);
		t->passed++;
	}
	return had_data ? TXN_MARKED : TXN_EMPTY;
}

void compact_txns_drop(struct compact_txns *t, const struct batch *b)
{
	if (t->n_kept > 0 && t->kept[t->n_kept - 1].last_offset == b->base_offset)
		t->n_kept--;
}

static bool has_row(const struct aborted_txn *v, int32_t n, int64_t from, int64_t to)
{
	int32_t i = aborted_txn_from(v, n, from);

	return i < n && v[i].last_offset < to;
}

bool compact_txns_has_row(const struct compact_txns *t, int64_t from, int64_t to)
{
	return has_row(t->v, t->n, from, to);
}

bool compact_txns_is_gone(const struct compact_txns *t, int64_t marker)
{
	return has_row(t->v, t->n, marker, marker + 1) &&
	       !has_row(t->kept, t->n_kept, marker, marker + 1);
}
