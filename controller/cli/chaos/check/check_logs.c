/* check_logs.c - the rules for a partition: each record is there once, in order and for all. */
#include "controller/cli/chaos/check/check_priv.h"

/* The records of one key in a compacted partition. */
struct key_state {
	struct check_record *latest; /* of those that must be in the log */
	int64_t final_offset;        /* the highest of the key in the final read; -1: none */
	const struct check_record *final;
	int64_t tombstone_offset; /* the highest of a tombstone that may have counted; -1: none */
	/* The last tombstone that may be in the log at an unknown offset. */
	const struct check_record *unplaced;
	bool has_unplaced_of_others; /* of more than one producer */
};

static bool is_idempotent(const struct check_client *producer)
{
	return !producer->is_declared || producer->flags & HISTORY_IDEMPOTENT;
}

static bool is_rejected(const struct check_record *r)
{
	return r->outcome == HISTORY_FAILED || (r->txn && r->txn->outcome == HISTORY_FAILED);
}

/* Is it a record that every consumer of the partition must get? */
static bool is_durable(const struct check_record *r)
{
	return !is_rejected(r) && (r->outcome == HISTORY_OK || r->flags & RECORD_READ) &&
	       (!r->txn || check_is_committed(r->txn));
}

/* Producers address topics by name, so a send that outlasts a deletion may reach the next topic. */
static bool outlasts_topic(const struct check_record *r)
{
	const struct check_topic *t = r->partition->topic;

	return r->producer && t->is_deleted &&
	       (r->ended_us >= t->deleted_us || r->outcome == HISTORY_UNKNOWN);
}

static int64_t get_offset(const struct check_record *r)
{
	return r->offset < 0 && r->flags & RECORD_READ ? r->read_offset : r->offset;
}

/* ---- each send by itself -------------------------------------------------------------------- */

static void count_send(struct checker *c, const struct check_record *r)
{
	bool is_acknowledged =
		r->outcome == HISTORY_OK && (!r->txn || r->txn->outcome == HISTORY_OK);

	c->result.n_sent++;
	c->result.n_acknowledged += is_acknowledged;
	c->result.n_failed += r->outcome == HISTORY_FAILED;
	c->result.n_rolled_back += r->outcome != HISTORY_FAILED && is_rejected(r);
	c->result.n_unknown += !is_acknowledged && !is_rejected(r);
	c->n_lasting += is_acknowledged && !r->partition->topic->is_deleted;
}

static void check_isolation(struct checker *c, const struct check_record *r)
{
	if (r->outcome == HISTORY_FAILED && r->flags & RECORD_READ)
		check_report(c, ANOMALY_ABORTED_READ, false, r->partition,
			     "value %" PRId64 " was refused (line %d), and read at offset %" PRId64
			     " (line %d)",
			     r->value, r->send_line, r->read_offset, r->read_line);
	if (!r->txn || !(r->flags & RECORD_READ_COMMITTED) || r->outcome == HISTORY_FAILED)
		return;
	r->txn->is_exposed = true;
	if (r->txn->outcome == HISTORY_FAILED)
		check_report(c, ANOMALY_ABORTED_READ, false, r->partition,
			     "value %" PRId64 " at offset %" PRId64 " was read (line %d), "
			     "but transaction %" PRId64 " was aborted (line %d)",
			     r->value, r->read_offset, r->read_line, r->txn->id, r->txn->line);
	else if (r->visible_us < r->txn->began_us)
		check_report(c, ANOMALY_UNCOMMITTED_READ, false, r->partition,
			     "value %" PRId64 " at offset %" PRId64 " was read (line %d) "
			     "before transaction %" PRId64 " began to commit (line %d)",
			     r->value, r->read_offset, r->read_line, r->txn->id, r->txn->line);
}

static void check_send(struct checker *c, struct check_record *r)
{
	count_send(c, r);
	if (outlasts_topic(r))
		return;
	if (r->flags & RECORD_MISPLACED)
		check_report(c, ANOMALY_CORRUPT, false, r->partition,
			     "value %" PRId64 " (line %d) was read from another partition or with "
			     "another key (line %d)",
			     r->value, r->send_line, r->read_line);
	check_isolation(c, r);
	if (r->offset >= 0 && (!(r->flags & RECORD_READ) || r->read_offset != r->offset))
		check_list_add(&r->partition->places, r->offset, r);
}

/* ---- the log, in the order of its offsets ---------------------------------------------------- */

static bool is_place_of(const struct check_partition *p, const struct check_record *r)
{
	return r->partition == p && !outlasts_topic(r);
}

static void check_order(struct checker *c, struct check_record *r, int64_t offset)
{
	const struct check_record *before = r->producer->previous;

	if (r->outcome != HISTORY_OK || r->flags & RECORD_ORDERED || offset != r->read_offset ||
	    !(r->flags & RECORD_READ))
		return;
	/* A lost record is out of order only with those that have taken its place. */
	if (r->partition->is_read_to_end && !r->partition->topic->is_compacted &&
	    !(r->flags & RECORD_READ_FINAL))
		return;
	if (before && before->partition == r->partition && before->value > r->value)
		check_report(c, ANOMALY_REORDERED, !is_idempotent(r->producer), r->partition,
			     "client %d sent value %" PRId64 " (line %d) before value %" PRId64
			     " (line %d), but their offsets are %" PRId64 " and %" PRId64,
			     r->producer->id, r->value, r->send_line, before->value,
			     before->send_line, offset, before->read_offset);
	r->flags |= RECORD_ORDERED;
	r->producer->previous = r;
}

/* A record that was read at another offset than this one. */
static void report_second_place(struct checker *c, struct check_record *r, int64_t offset)
{
	bool is_strict = is_idempotent(r->producer);

	if (is_strict && !(r->flags & RECORD_READ_ELSEWHERE))
		check_report(c, ANOMALY_INCONSISTENT_OFFSET, false, r->partition,
			     "value %" PRId64 " was acknowledged at offset %" PRId64
			     " (line %d), and read at offset %" PRId64 " (line %d)",
			     r->value, offset, r->send_line, r->read_offset, r->read_line);
	else
		check_report(c, ANOMALY_DUPLICATED, !is_strict, r->partition,
			     "value %" PRId64 " (line %d) is at offsets %" PRId64 " and %" PRId64,
			     r->value, r->send_line, i64_min(offset, r->read_offset),
			     i64_max(offset, r->read_offset));
	r->flags |= RECORD_DUPLICATED;
}

static int32_t get_line(const struct check_record *r, int64_t offset)
{
	return r->producer && (r->offset == offset || !r->read_line) ? r->send_line : r->read_line;
}

static void check_places(struct checker *c, struct check_partition *p)
{
	const struct check_entry *first = NULL; /* at the current offset */
	bool is_reported = false;

	CHECK_LIST_FOR (e, &p->places) {
		struct check_record *r = e->item;

		if (!is_place_of(p, r))
			continue;
		if (!first || first->key != e->key) {
			first = e;
			is_reported = false;
		}
		const struct check_record *other = first->item;

		if (other != r && !is_reported)
			check_report(c, ANOMALY_INCONSISTENT_OFFSET, false, p,
				     "offset %" PRId64 " has value %" PRId64
				     " (line %d) and value %" PRId64 " (line %d)",
				     e->key, other->value, get_line(other, e->key), r->value,
				     get_line(r, e->key));
		is_reported |= other != r;
		/* In an incomplete history, the send may just not have been written. */
		if (!r->producer && c->has_end && e->key == r->read_offset)
			check_report(c, ANOMALY_NEVER_SENT, false, p,
				     "value %" PRId64 " at offset %" PRId64 " (line %d)", r->value,
				     e->key, r->read_line);
		if (!r->producer)
			continue;
		check_order(c, r, e->key);
		if (r->flags & RECORD_READ && !(r->flags & RECORD_DUPLICATED) &&
		    e->key != r->read_offset)
			report_second_place(c, r, e->key);
	}
}

/* Markers and aborted records leave gaps, so a jump skips only what another read has shown. */
static void check_jumps(struct checker *c, struct check_partition *p)
{
	size_t i = 0;

	check_list_sort(&p->jumps);
	CHECK_LIST_FOR (e, &p->jumps) {
		const struct check_jump *jump = e->item;
		const struct check_record *r = NULL;

		for (; i < p->places.n; i++) {
			r = p->places.v[i].item;
			if (p->places.v[i].key >= e->key && is_place_of(p, r) && r->producer &&
			    r->flags & RECORD_READ && is_durable(r))
				break;
		}
		if (i < p->places.n && p->places.v[i].key < jump->to)
			check_report(c, ANOMALY_SKIPPING_READ, false, p,
				     "client %d went on to offset %" PRId64
				     " (line %d) without value %" PRId64 " at offset %" PRId64,
				     jump->client, jump->to, jump->line, r->value,
				     p->places.v[i].key);
	}
}

/* ---- the final read ------------------------------------------------------------------------- */

/* Would the final read have returned the record? */
static bool is_covered(const struct check_record *r)
{
	const struct check_partition *p = r->partition;

	return p->is_read_to_end ||
	       (!p->topic->is_compacted && get_offset(r) >= 0 && get_offset(r) < p->final_offset);
}

static void report_missing(struct checker *c, const struct check_record *r)
{
	bool is_acknowledged = r->outcome == HISTORY_OK;
	char place[48];
	struct text t;

	text_init(&t, place, sizeof place);
	if (get_offset(r) >= 0)
		text_printf(&t, " at offset %" PRId64, get_offset(r));
	check_report(c, is_covered(r) ? ANOMALY_LOST : ANOMALY_UNSEEN, false, r->partition,
		     "value %" PRId64 " was %s%s (line %d), and is not in the final read", r->value,
		     is_acknowledged ? "acknowledged" : "read", place,
		     is_acknowledged ? r->send_line : r->read_line);
	if (r->txn && is_covered(r))
		r->txn->missing = r;
}

static void check_final_read(struct checker *c, struct check_partition *p)
{
	CHECK_LIST_FOR (e, &p->records) {
		struct check_record *r = e->item;

		if (r->flags & RECORD_READ_FINAL) {
			if (r->txn && r->flags & RECORD_READ_COMMITTED)
				r->txn->present = r;
		} else if (p->topic->is_compacted) {
			continue;
		} else if (is_durable(r)) {
			report_missing(c, r);
		} else if (r->txn && r->outcome == HISTORY_OK && is_covered(r)) {
			r->txn->missing = r; /* as it should be, unless another part is present */
		}
	}
}

static void add_to_key(struct key_state *k, struct check_record *r)
{
	if (is_durable(r) && (!k->latest || get_offset(r) > get_offset(k->latest)))
		k->latest = r;
	if (!(r->flags & RECORD_TOMBSTONE) || is_rejected(r))
		return;
	k->tombstone_offset = i64_max(k->tombstone_offset, get_offset(r));
	/* Without idempotence a retry may have put a copy anywhere. */
	if (get_offset(r) >= 0 && is_idempotent(r->producer))
		return;
	k->has_unplaced_of_others |= k->unplaced && k->unplaced->producer != r->producer;
	if (!k->unplaced || r->value > k->unplaced->value)
		k->unplaced = r;
}

/* A tombstone removes the earlier records of its key, and later disappears itself. */
static bool may_be_deleted(const struct key_state *k)
{
	const struct check_record *r = k->latest, *t = k->unplaced;

	return (k->tombstone_offset >= 0 && k->tombstone_offset >= get_offset(r)) ||
	       (t && (k->has_unplaced_of_others || t->producer != r->producer ||
		      t->value >= r->value || !is_idempotent(t->producer)));
}

static void check_key(struct checker *c, const struct key_state *k)
{
	const struct check_record *r = k->latest;

	if (!r || r->flags & RECORD_READ_FINAL || (k->final && k->final_offset >= get_offset(r)))
		return;
	bool has_old_value = k->final && !(k->final->flags & RECORD_TOMBSTONE);

	if (r->flags & RECORD_TOMBSTONE && has_old_value && is_covered(r))
		check_report(c, ANOMALY_RESURRECTED, false, r->partition,
			     "key %" PRId64 " was deleted at offset %" PRId64
			     " (line %d), and ends with "
			     "value %" PRId64 " at offset %" PRId64,
			     r->key, get_offset(r), r->send_line, k->final->value, k->final_offset);
	else if (has_old_value || !may_be_deleted(k))
		report_missing(c, r);
}

/* Compaction may remove any record but the latest one of its key. */
static void check_keys(struct checker *c, struct check_partition *p)
{
	struct arena mem;
	struct map keys;

	arena_init(&mem, SIZE_MAX / 2);
	map_init(&keys, 1);
	CHECK_LIST_FOR (e, &p->records) {
		struct check_record *r = e->item;
		struct key_state *k = map_find(&keys, (uint64_t)r->key);

		if (!k) {
			k = arena_must(&mem, sizeof *k);
			k->final_offset = k->tombstone_offset = -1;
			map_put(&keys, (uint64_t)r->key, k);
		}
		add_to_key(k, r);
	}
	CHECK_LIST_FOR (e, &p->places) {
		const struct check_record *r = e->item;
		struct key_state *k = map_find(&keys, (uint64_t)r->key);

		if (k && r->partition == p && r->flags & RECORD_READ_FINAL) {
			k->final = r;
			k->final_offset = e->key;
		}
	}
	MAP_FOR (slot, &keys)
		check_key(c, slot->value);
	map_fini(&keys);
	arena_fini(&mem);
}

void check_logs(struct checker *c)
{
	/* This pass also shows which transactions with an unknown outcome are committed. */
	CHECK_LIST_FOR (e, &c->partition_list) {
		struct check_partition *p = e->item;

		check_list_sort(&p->records);
		CHECK_LIST_FOR (send, &p->records)
			check_send(c, send->item);
	}
	CHECK_LIST_FOR (e, &c->partition_list) {
		struct check_partition *p = e->item;

		check_list_sort(&p->places);
		check_places(c, p);
		if (str_null(p->topic->name))
			continue; /* it may be compacted */
		if (!p->topic->is_compacted)
			check_jumps(c, p);
		if (p->topic->is_deleted || !p->has_read_end)
			continue;
		check_final_read(c, p);
		if (p->topic->is_compacted)
			check_keys(c, p);
	}
}
