/* producer.c - duplicates and order of idempotent producers (KIP-98).
 *
 * Sequence numbers run 0 .. 2^31-1 and wrap to 0; a batch of k records takes k of them.  Per
 * producer id the last PRODUCER_WINDOW batches are remembered, because a client may have five
 * requests in flight and retry any of them:
 *
 *   older epoch                     INVALID_PRODUCER_EPOCH: a newer instance has taken over
 *   equal to a remembered batch     duplicate: the first outcome is answered again
 *   before all remembered ones      duplicate, if the epoch has been written from 0 on: the Java
 *                                   client may have hundreds at a new leader before it hears what
 *                                   became of five at the old one
 *   next sequence, or 0 of a new    appended
 *   anything else                   OUT_OF_ORDER_SEQUENCE_NUMBER: something before it was lost
 *
 * The state is a function of the log: note() is called for every batch that is appended, by
 * leaders, followers and recovery alike, and check() only by a leader before an append. */
#include "broker/core/partition/producer.h"

#include <stdlib.h>

#include "broker/core/txn/lost_marker.h"
#include "common/base/mark.h"
#include "common/meta/restoring.h"

static bool find_duplicate(const struct producer_entry *, const struct producer_append *,
			   struct producer_batch *was);
static bool is_long_ago(const struct producer_entry *, const struct producer_append *);
static bool goes_on(const struct producer_entry *, const struct producer_entry *row);
static bool in_sequence(const struct producer_entry *, const struct producer_append *);
static void push_batch(struct producer_entry *, const struct producer_append *);
static void begin(struct producer_entry *);
static void set_open(struct producers *, struct producer_entry *, int64_t first);
static void keep_those(struct producers *, bool (*stays)(struct producer_entry *, const int64_t *),
		       const int64_t *arg);
static bool is_young(struct producer_entry *, const int64_t *born_after_ms);
static bool cut_back(struct producer_entry *, const int64_t *end);
static void sink(const struct producer_entry **heap, int32_t n, int32_t at);
static int by_id(const void *, const void *);

struct producer_append producer_append_of(const struct batch *b, int64_t base_offset,
					  int64_t now_ms)
{
	return (struct producer_append){
		.id = b->producer_id,
		.epoch = b->producer_epoch,
		.first_seq = b->base_sequence,
		.last_seq = batch_last_sequence(b),
		.first_offset = base_offset,
		.last_offset = base_offset + b->last_offset_delta,
		.timestamp_ms = i64_max(b->max_timestamp_ms, now_ms),
		.is_transactional = b->attributes & BATCH_TRANSACTIONAL,
		.is_control = b->attributes & BATCH_CONTROL,
	};
}

void producers_init(struct producers *p, uint64_t seed)
{
	*p = (struct producers){ 0 };
	map_init(&p->by_id, seed);
}

void producers_fini(struct producers *p)
{
	MAP_FOR (slot, &p->by_id)
		mem_free(slot->value);
	map_fini(&p->by_id);
	unstable_fini(&p->unstable);
}

void producers_clear(struct producers *p)
{
	uint64_t seed = p->by_id.seed;
	int64_t copied_end = p->copied_end;

	producers_fini(p);
	producers_init(p, seed);
	p->copied_end = copied_end;
}

/* A switch leaves no transaction open, but an undelete or an unclean election may.  Its producer
 * is forgotten with its marker. */
static bool has_open_txn(struct producer_entry *e, const int64_t *unused)
{
	(void)unused;
	return e->txn_first_offset >= 0;
}

void producers_reach(struct producers *p, int64_t offset)
{
	if (p->copied_end == 0 || p->is_past_copy || offset < p->copied_end)
		return;
	keep_those(p, has_open_txn, NULL);
	p->is_past_copy = true;
	p->expired_below = 0;
}

/* A duplicate is looked for first: a retry must get its old answer even when later batches moved
 * the sequence on. */
enum producer_verdict producers_check(const struct producers *p, const struct producer_append *a,
				      struct producer_batch *was)
{
	const struct producer_entry *e = producers_find(p, a->id);

	ASSERT(a->id >= 0);
	if (e == NULL)
		return PRODUCER_OK; /* new, expired, deleted with its data: any sequence will do */
	if (a->epoch < e->epoch)
		return PRODUCER_FENCED_EPOCH;
	if (a->is_control)
		return PRODUCER_OK;
	if (find_duplicate(e, a, was)) {
		MARK(duplicate_batch);
		return PRODUCER_DUPLICATE;
	}
	if (is_long_ago(e, a)) {
		MARK(duplicate_of_long_ago);
		*was = e->batches[0];
		return PRODUCER_LONG_AGO;
	}
	if (a->first_seq >= 0 && !in_sequence(e, a)) {
		MARK(batch_out_of_sequence);
		return PRODUCER_OUT_OF_ORDER;
	}
	if (e->txn_first_offset >= 0 && !a->is_transactional)
		return PRODUCER_TXN_OPEN;
	return PRODUCER_OK;
}

/* Takes what was appended as it is: a follower and a recovery replay the leader's decisions. */
void producers_note(struct producers *p, const struct producer_append *a)
{
	struct producer_entry *e = map_find(&p->by_id, (uint64_t)a->id);

	ASSERT(a->id >= 0);
	ASSERT(a->first_offset <= a->last_offset);
	if (e == NULL) {
		e = mem_alloc(sizeof(*e));
		*e = (struct producer_entry){ .id = a->id,
					      .epoch = a->epoch,
					      .txn_first_offset = -1,
					      .coordinator_epoch = -1,
					      .last_timestamp_ms = -1 };
		map_put(&p->by_id, (uint64_t)a->id, e);
	}
	if (a->epoch != e->epoch) {
		e->epoch = a->epoch;
		e->n = 0;
		e->is_whole = false;
	}
	e->last_timestamp_ms = i64_max(e->last_timestamp_ms, a->timestamp_ms);
	if (a->is_control) {
		bool is_foreign = p->is_past_copy && e->txn_first_offset >= 0 &&
				  e->txn_first_offset < p->copied_end;

		if (e->txn_first_offset >= 0)
			unstable_end(&p->unstable, e->txn_first_offset, a->last_offset, a->id);
		e->txn_first_offset = -1;
		e->coordinator_epoch = a->coordinator_epoch;
		if (is_foreign)
			mem_free(map_remove(&p->by_id, (uint64_t)a->id));
		return;
	}
	if (a->first_seq >= 0)
		push_batch(e, a);
	if (a->is_transactional && e->txn_first_offset < 0)
		set_open(p, e, a->first_offset);
}

static void set_open(struct producers *p, struct producer_entry *e, int64_t first)
{
	if (e->txn_first_offset >= 0 && e->txn_first_offset != first)
		unstable_forget(&p->unstable, e->txn_first_offset);
	if (first >= 0)
		unstable_open(&p->unstable, first);
	e->txn_first_offset = first;
}

/* By the time of a producer's last batch; a producer that returns later begins anew. */
void producers_expire(struct producers *p, int64_t now_ms, int64_t expiration_ms)
{
	int64_t born_after_ms = now_ms - expiration_ms;

	MAP_FOR (slot, &p->by_id) {
		struct producer_entry *e = slot->value;

		/* A restored id says nothing about the ids that this cluster hands out. */
		if (!is_young(e, &born_after_ms) && e->id < INT64_MAX &&
		    !producer_id_is_restored(e->id))
			p->expired_below = i64_max(p->expired_below, e->id + 1);
	}
	keep_those(p, is_young, &born_after_ms);
}

void producers_cut(struct producers *p, int64_t end)
{
	keep_those(p, cut_back, &end);
}

static void keep_those(struct producers *p, bool (*stays)(struct producer_entry *, const int64_t *),
		       const int64_t *arg)
{
	struct map *m = &p->by_id;
	uint32_t i = 0;

	while (i < m->cap) {
		struct producer_entry *e = m->v[i].value;
		int64_t open = e ? e->txn_first_offset : -1;
		bool goes = e && !stays(e, arg);

		if (open >= 0 && (goes || e->txn_first_offset < 0))
			unstable_forget(&p->unstable, open);
		if (!goes) {
			i++;
			continue;
		}
		map_remove(m,
			   (uint64_t)e->id); /* may shift another entry into slot i: look again */
		mem_free(e);
	}
}

void producers_load(struct producers *p, const struct producer_entry *row)
{
	struct producer_entry *was = map_remove(&p->by_id, (uint64_t)row->id);
	struct producer_entry *e = mem_alloc(sizeof(*e));

	ASSERT(row->id >= 0 && row->n <= PRODUCER_WINDOW);
	*e = *row;
	e->txn_first_offset = was ? was->txn_first_offset : -1;
	set_open(p, e, row->txn_first_offset);
	e->is_whole = false;
	if (e->n > 0)
		begin(e);
	if (was && goes_on(was, row)) {
		e->is_whole = was->is_whole;
		e->first = was->first;
		int keep = i32_min(was->n, PRODUCER_WINDOW - 1);

		memcpy(e->batches, was->batches + was->n - keep,
		       (size_t)keep * sizeof(e->batches[0]));
		e->batches[keep] = row->batches[0];
		e->n = (uint8_t)(keep + 1);
	}
	mem_free(was);
	map_put(&p->by_id, (uint64_t)row->id, e);
}

/* The row has the batch behind those that are there. */
static bool goes_on(const struct producer_entry *e, const struct producer_entry *row)
{
	return e->epoch == row->epoch && e->n > 0 && row->n == 1 &&
	       row->batches[0].last_offset > e->batches[e->n - 1].last_offset;
}

const struct producer_entry *producers_find(const struct producers *p, int64_t id)
{
	return map_find(&p->by_id, (uint64_t)id);
}

int64_t producers_first_open(const struct producers *p)
{
	return unstable_first(&p->unstable, INT64_MAX);
}

int32_t producers_count(const struct producers *p)
{
	return (int32_t)p->by_id.n;
}

int producer_batches(const struct producer_entry *e, struct producer_batch v[PRODUCER_WINDOW + 1])
{
	int n = 0;

	if (e->is_whole && e->n > 0 && e->first.last_offset < e->batches[0].last_offset)
		v[n++] = e->first;
	memcpy(v + n, e->batches, e->n * sizeof(e->batches[0]));
	return n + e->n;
}

/* Once there are too many, `rows` is a heap with the highest id on top, which gives way. */
int32_t producers_rows(const struct producers *p, int64_t from, const struct producer_entry **rows,
		       int32_t cap)
{
	bool is_heap = false;
	int32_t n = 0;

	MAP_FOR (slot, &p->by_id) {
		const struct producer_entry *e = slot->value;

		if (e->id < from || cap == 0)
			continue;
		if (n < cap) {
			rows[n++] = e;
			continue;
		}
		for (int32_t i = is_heap ? 0 : n / 2; i > 0; i--)
			sink(rows, n, i - 1);
		is_heap = true;
		if (e->id < rows[0]->id) {
			rows[0] = e;
			sink(rows, n, 0);
		}
	}
	if (n > 0)
		qsort(rows, (size_t)n, sizeof(rows[0]), by_id);
	return n;
}

static void sink(const struct producer_entry **heap, int32_t n, int32_t at)
{
	for (int32_t child = 2 * at + 1; child < n; child = 2 * at + 1) {
		const struct producer_entry *e = heap[at];

		child += child + 1 < n && heap[child + 1]->id > heap[child]->id;
		if (heap[child]->id <= e->id)
			return;
		heap[at] = heap[child];
		heap[child] = e;
		at = child;
	}
}

/* Both ends must match: a retry is the same batch, never a part of it. */
static bool find_duplicate(const struct producer_entry *e, const struct producer_append *a,
			   struct producer_batch *was)
{
	if (a->epoch != e->epoch || a->first_seq < 0)
		return false;
	for (int i = 0; i < e->n; i++) {
		const struct producer_batch *b = &e->batches[i];

		if (b->last_seq == a->last_seq && producer_first_seq(b) == a->first_seq) {
			*was = *b;
			return true;
		}
	}
	return false;
}

static bool is_long_ago(const struct producer_entry *e, const struct producer_append *a)
{
	if (!e->is_whole || e->n == 0 || a->epoch != e->epoch || a->first_seq < 0)
		return false;
	return producer_seq_is_after(producer_first_seq(&e->batches[0]), a->last_seq);
}

/* A new epoch starts at 0; an unknown producer may start anywhere, see producers_check. */
static bool in_sequence(const struct producer_entry *e, const struct producer_append *a)
{
	if (e->n == 0 && e->coordinator_epoch == LOST_MARKER_EPOCH)
		return true;
	if (a->epoch != e->epoch || e->n == 0)
		return a->first_seq == 0;
	return a->first_seq == producer_next_seq(&e->batches[e->n - 1]);
}

/* Behind a gap, which an unclean election leaves, nothing is known of what was before. */
static void push_batch(struct producer_entry *e, const struct producer_append *a)
{
	bool is_first = e->n == 0 || !in_sequence(e, a);

	if (is_first)
		e->n = 0;
	if (e->n == PRODUCER_WINDOW) {
		memmove(e->batches, e->batches + 1, sizeof(e->batches) - sizeof(e->batches[0]));
		e->n--;
	}
	e->batches[e->n++] = (struct producer_batch){
		.last_seq = a->last_seq,
		.offset_delta = (int32_t)(a->last_offset - a->first_offset),
		.last_offset = a->last_offset,
		.timestamp_ms = a->timestamp_ms,
	};
	if (is_first)
		begin(e);
}

static void begin(struct producer_entry *e)
{
	e->first = e->batches[0];
	e->is_whole = producer_first_seq(&e->first) == 0;
}

/* An open transaction keeps its producer: the marker must find it. */
static bool is_young(struct producer_entry *e, const int64_t *born_after_ms)
{
	return e->txn_first_offset >= 0 || e->last_timestamp_ms > *born_after_ms;
}

/* False: nothing of it is left. */
static bool cut_back(struct producer_entry *e, const int64_t *end)
{
	while (e->n > 0 && e->batches[e->n - 1].last_offset >= *end)
		e->n--;
	if (e->txn_first_offset >= *end)
		e->txn_first_offset = -1;
	return e->n > 0;
}

static int by_id(const void *a, const void *b)
{
	const struct producer_entry *const *x = a, *const *y = b;

	return ((*x)->id > (*y)->id) - ((*x)->id < (*y)->id);
}
