/* queue.c - see queue.h. */
#include "common/audit/queue.h"

#define REPEATS_BYTES (AUDIT_QUEUE_BYTES / 2) /* so that a flush fits */

void audit_queue_init(struct audit_queue *q, uint64_t seed)
{
	*q = (struct audit_queue){ 0 };
	arena_init(&q->batch.mem, AUDIT_QUEUE_BYTES);
	arena_init(&q->repeats_mem, REPEATS_BYTES);
	strmap_init(&q->repeats, seed);
}

static struct audit_entry *copy_entry(struct arena *mem, struct audit_entry from)
{
	struct audit_entry *e = arena_alloc(mem, sizeof(*e) + from.json.n);

	if (e) {
		*e = from;
		e->json.at = memcpy(e + 1, from.json.at, from.json.n);
	}
	return e;
}

/* After one is dropped the rest of the batch is too, so that the gap has one place. */
static void push_entry(struct audit_batch *b, struct audit_entry from)
{
	struct audit_entry *e = b->n_dropped > 0 ? NULL : copy_entry(&b->mem, from);

	if (!e) {
		b->n_dropped++;
		return;
	}
	*(b->last ? &b->last->next : &b->first) = e;
	b->last = e;
}

void audit_queue_add(struct audit_queue *q, struct str json, int64_t time_ms, bool may_merge)
{
	struct audit_entry *e = may_merge ? strmap_find(&q->repeats, json) : NULL;

	if (e) {
		e->count++;
		e->time_ms = time_ms;
		return;
	}
	push_entry(&q->batch, (struct audit_entry){ .time_ms = time_ms, .count = 1, .json = json });
	if (!may_merge)
		return;
	e = copy_entry(&q->repeats_mem, (struct audit_entry){ .json = json });
	if (e)
		strmap_put(&q->repeats, e->json, e);
	else
		audit_queue_flush_repeats(q);
}

void audit_queue_flush_repeats(struct audit_queue *q)
{
	uint64_t seed = q->repeats.seed;

	STRMAP_FOR (slot, &q->repeats) {
		const struct audit_entry *e = slot->value;

		if (e->count > 0)
			push_entry(&q->batch, *e);
	}
	strmap_fini(&q->repeats);
	strmap_init(&q->repeats, seed);
	arena_reset(&q->repeats_mem);
}

struct audit_batch audit_queue_take(struct audit_queue *q)
{
	struct audit_batch taken = q->batch;

	q->batch = (struct audit_batch){ 0 };
	arena_init(&q->batch.mem, AUDIT_QUEUE_BYTES);
	return taken;
}
