/* producer_merge.c - merges two versions of the producer state of one log.
 *
 * Each was true of the log up to some offset, and noted what came behind it; they differ in what
 * was deleted from the front before it could be noted.  So nothing contradicts: a higher epoch is
 * the later one, and batches of one epoch fall into their places by offset. */
#include "broker/core/partition/producer.h"

static void merge_one(struct producers *, const struct producer_entry *);
static void took(struct producers *, int64_t was_open, const struct producer_entry *);
static void unite(struct producer_entry *, const struct producer_entry *);
static bool reaches(const struct producer_entry *early, const struct producer_entry *late);
static int32_t unite_batches(const struct producer_entry *, const struct producer_entry *,
			     struct producer_batch all[2 * PRODUCER_WINDOW]);
static int64_t last_offset(const struct producer_entry *);

void producers_merge(struct producers *p, const struct producers *other)
{
	MAP_FOR (slot, &other->by_id)
		merge_one(p, slot->value);
}

/* In a copy two clusters may have used one id, and the later producer's epoch may be the lower. */
static bool has_later_epoch(const struct producer_entry *a, const struct producer_entry *b)
{
	return a->n > 0 && b->n > 0 ? last_offset(a) > last_offset(b) : a->epoch > b->epoch;
}

static void merge_one(struct producers *p, const struct producer_entry *other)
{
	struct producer_entry *e = map_find(&p->by_id, (uint64_t)other->id);
	int64_t seen_ms = other->last_timestamp_ms, open = -1;

	if (e == NULL) {
		e = mem_alloc(sizeof(*e));
		*e = *other;
		map_put(&p->by_id, (uint64_t)e->id, e);
		took(p, open, e);
		return;
	}
	open = e->txn_first_offset;
	seen_ms = i64_max(seen_ms, e->last_timestamp_ms);
	if (other->epoch == e->epoch)
		unite(e, other);
	else if (has_later_epoch(other, e))
		*e = *other;
	e->last_timestamp_ms = seen_ms;
	took(p, open, e);
}

static void took(struct producers *p, int64_t was_open, const struct producer_entry *e)
{
	if (was_open >= 0 && was_open != e->txn_first_offset)
		unstable_forget(&p->unstable, was_open);
	if (e->txn_first_offset >= 0)
		unstable_open(&p->unstable, e->txn_first_offset);
}

static void unite(struct producer_entry *e, const struct producer_entry *other)
{
	bool is_later = last_offset(other) > last_offset(e);
	struct producer_entry early = is_later ? *e : *other;
	struct producer_batch all[2 * PRODUCER_WINDOW];
	int32_t n, keep;

	if (is_later)
		*e = *other;
	/* A state with only a marker began behind the other's batches, and saw their end. */
	if (is_later && early.n == 0 && early.txn_first_offset < 0) {
		e->txn_first_offset = -1;
		e->coordinator_epoch = i32_max(e->coordinator_epoch, early.coordinator_epoch);
	}
	if (!reaches(&early, e))
		return;
	n = unite_batches(&early, e, all);
	keep = i32_min(n, PRODUCER_WINDOW);
	if (!e->is_whole) {
		e->first = early.first;
		e->is_whole = early.is_whole;
	}
	memcpy(e->batches, all + n - keep, (size_t)keep * sizeof(all[0]));
	e->n = (uint8_t)keep;
}

/* There is no gap between them. */
static bool reaches(const struct producer_entry *early, const struct producer_entry *late)
{
	return early->n > 0 && late->n > 0 &&
	       (last_offset(early) >= late->first.last_offset ||
		producer_next_seq(&early->batches[early->n - 1]) ==
			producer_first_seq(&late->first));
}

/* By offset, each once. */
static int32_t unite_batches(const struct producer_entry *a, const struct producer_entry *b,
			     struct producer_batch all[2 * PRODUCER_WINDOW])
{
	int32_t n = 0;

	for (int i = 0, k = 0; i < a->n || k < b->n;) {
		bool is_next = k == b->n ||
			       (i < a->n && a->batches[i].last_offset <= b->batches[k].last_offset);
		const struct producer_batch *next = is_next ? &a->batches[i++] : &b->batches[k++];

		if (n == 0 || all[n - 1].last_offset < next->last_offset)
			all[n++] = *next;
	}
	return n;
}

static int64_t last_offset(const struct producer_entry *e)
{
	return e->n > 0 ? e->batches[e->n - 1].last_offset : -1;
}
