/* check_copies.c - a follower of a table (table.h) against its leader (65).
 *
 * An unclean leader may lack any key, so the truth says nothing about such a table.  But a consumer
 * must still build the same table from every replica in the ISR. */
#include "common/wire/marker.h"
#include "tests/sim/check/check.h"
#include "tests/sim/workload/table.h"

struct logged_record {
	int64_t offset;
	int64_t producer_id; /* -1: it is in no transaction */
	uint64_t value;
	bool is_marker, is_commit;
};
struct logged_records {
	struct logged_record *v;
	int32_t n, cap;
};
struct table {
	const struct logged_record *last[TABLE_KEYS_MAX]; /* by key; NULL: none is in force */
	int64_t first_open;                               /* -1: no transaction is open */
};

static void add_batch(const struct spot *s, const struct batch *b, int64_t from,
		      struct logged_records *all)
{
	struct str records = cluster_records(s->c, b);
	struct marker marker = { .is_commit = false };
	struct record_walk walk;
	struct record r;

	record_walk_init(&walk, b, (const uint8_t *)records.at, records.n);
	while (record_walk_next(&walk, &r)) {
		bool is_marker = (b->attributes & BATCH_CONTROL) && marker_read(b, &marker);

		if (r.offset < from)
			continue;
		if (all->n == all->cap) {
			all->cap = 2 * all->cap + 256;
			all->v = mem_grow(all->v, sizeof(*all->v) * (size_t)all->cap);
		}
		all->v[all->n++] = (struct logged_record){
			r.offset, b->attributes & BATCH_TRANSACTIONAL ? b->producer_id : -1,
			cluster_value(&r), is_marker, marker.is_commit
		};
	}
}

static void read_records(const struct spot *s, int64_t from, struct logged_records *all)
{
	struct batch b;

	while (from < s->p->replica.log_end) {
		struct piece piece = spot_read(s, from, SPOT_READ_BYTES);

		for (int64_t at = 0; at < piece.n; at += b.size) {
			if (batch_view(&b, piece.at + at, piece.n - at) != BATCH_OK ||
			    b.size > piece.n - at || batch_last_offset(&b) < from)
				spot_broken(s, 12, "a damaged batch after offset %lld",
					    (long long)from);
			if (b.leader_epoch != s->truth->past_epoch)
				add_batch(s, &b, from, all);
			from = batch_last_offset(&b) + 1;
		}
	}
}

/* Backwards, so that a transaction's marker comes before its records. */
static void build_table(const struct cluster *c, const struct logged_records *all, struct table *t)
{
	struct map markers; /* producer id + 1 -> its next marker */

	map_init(&markers, 1);
	*t = (struct table){ .first_open = -1 };
	for (int32_t i = all->n - 1; i >= 0; i--) {
		struct logged_record *r = &all->v[i];
		const struct logged_record *marker =
			map_find(&markers, (uint64_t)r->producer_id + 1);
		uint32_t key = table_key(c, r->value);

		if (r->is_marker)
			map_put(&markers, (uint64_t)r->producer_id + 1, r);
		else if (r->producer_id >= 0 && !marker)
			t->first_open = r->offset;
		else if (!t->last[key] && (r->producer_id < 0 || marker->is_commit))
			t->last[key] = r;
	}
	map_fini(&markers);
}

static int64_t find_value_offset(const struct table *t, int key)
{
	return t->last[key] && !table_is_tombstone(t->last[key]->value) ? t->last[key]->offset : -1;
}

static void compare_tables(const struct spot *s, const struct table *own,
			   const struct table *leaders)
{
	if (own->first_open != leaders->first_open)
		spot_broken(s, 65, "its first open transaction is at %lld, the leader's at %lld",
			    (long long)own->first_open, (long long)leaders->first_open);
	for (int key = 0; key < s->c->keys; key++) {
		int64_t offset = find_value_offset(own, key);

		if (offset != find_value_offset(leaders, key) ||
		    (offset >= 0 && own->last[key]->value != leaders->last[key]->value))
			spot_broken(s, 65, "key %d has its value at %lld, on the leader at %lld",
				    key, (long long)offset,
				    (long long)find_value_offset(leaders, key));
	}
}

static bool will_truncate(const struct partition *p, const struct partition *leader)
{
	int64_t last = p->replica.log_end - 1;

	return last >= i64_max(p->replica.log_start, leader->replica.log_start) &&
	       epoch_cache_at(&p->epochs, last) != epoch_cache_at(&leader->epochs, last);
}

static bool find_leader(const struct spot *s, struct spot *leader)
{
	const struct replica *r = &s->p->replica, *l;
	int at = r->leader_epoch < 0 ? -1 : s->truth->leader_of[r->leader_epoch % SIM_EPOCHS_MAX];

	if (at < 0 || at == s->broker || r->leader_epoch != s->truth->newest_epoch ||
	    !spot_at(leader, s->c, at, s->topic, s->number) || cluster_has_unseen_change(leader->p))
		return false;
	l = &leader->p->replica;
	return l->role == REPLICA_LEADER && l->leader_epoch == r->leader_epoch &&
	       (l->isr & replica_mask_of(l, &r->self, 1)) && r->log_end <= l->log_end &&
	       r->log_end >= l->high_watermark && spot_is_registered(s) &&
	       !will_truncate(s->p, leader->p);
}

/* The follower's log is completed with the records that it has yet to fetch. */
bool check_table_copy(const struct spot *s)
{
	struct logged_records own = { 0 }, leaders = { 0 };
	struct table *tables;
	struct spot leader;
	int64_t from;

	if (!find_leader(s, &leader))
		return false;
	from = i64_max(s->p->replica.log_start, leader.p->replica.log_start);
	read_records(s, from, &own);
	read_records(&leader, i64_max(from, s->p->replica.log_end), &own);
	read_records(&leader, from, &leaders);
	tables = mem_alloc(2 * sizeof(*tables));
	build_table(s->c, &own, &tables[0]);
	build_table(s->c, &leaders, &tables[1]);
	compare_tables(s, &tables[0], &tables[1]);
	mem_free(tables);
	mem_free(own.v);
	mem_free(leaders.v);
	return true;
}
