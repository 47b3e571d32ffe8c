/* open_txns.c - see open_txns.h. */
#include "broker/shard/tier/open_txns.h"

struct spanning_txn {
	int32_t epoch;
	bool is_commit;
};

static void put_txn(struct open_txns *o, int64_t producer_id, int32_t epoch, bool is_commit)
{
	struct spanning_txn *t = map_find(&o->by_producer, (uint64_t)producer_id);

	if (!t) {
		t = mem_alloc(sizeof(*t));
		map_put(&o->by_producer, (uint64_t)producer_id, t);
	}
	*t = (struct spanning_txn){ epoch, is_commit };
}

void open_txns_begin(struct open_txns *o, const Weir__RemoteTxns *at_start, uint64_t seed)
{
	map_init(&o->by_producer, seed);
	for (size_t i = 0; at_start && i < at_start->n_producer_ids; i++)
		put_txn(o, at_start->producer_ids[i], at_start->epochs[i], at_start->commits[i]);
}

void open_txns_note(struct open_txns *o, const struct batch *b)
{
	if (b->attributes & BATCH_CONTROL)
		mem_free(map_remove(&o->by_producer, (uint64_t)b->producer_id));
	else if ((b->attributes & BATCH_TRANSACTIONAL) && b->producer_id >= 0)
		put_txn(o, b->producer_id, b->producer_epoch, true);
}

static void list_txns(const struct open_txns *o, bool is_commit, Weir__RemoteTxns *to)
{
	MAP_FOR (slot, &o->by_producer) {
		const struct spanning_txn *t = slot->value;

		if (t->is_commit == is_commit && to->n_producer_ids < REMOTE_TXNS_MAX)
			remote_txns_add(to, (int64_t)slot->key, t->epoch, is_commit);
	}
}

Weir__RemoteTxns *open_txns_end(struct open_txns *o, const Weir__TierRecords *r, struct arena *a,
				size_t *n_omitted)
{
	Weir__RemoteTxns *list = remote_txns_new(o->by_producer.n, a);

	for (size_t i = 0; i < r->n_aborted_producers; i++) {
		struct spanning_txn *t =
			map_find(&o->by_producer, (uint64_t)r->aborted_producers[i]);

		if (t && r->aborted_markers[i] >= r->end)
			t->is_commit = false;
	}
	list_txns(o, false, list);
	list_txns(o, true, list);
	*n_omitted = o->by_producer.n - list->n_producer_ids;
	MAP_FOR (slot, &o->by_producer)
		mem_free(slot->value);
	map_fini(&o->by_producer);
	return list;
}
