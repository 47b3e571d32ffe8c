/* check_table.c - a replica of a table (table.h) against the truth.  Its batches change, so nothing
 * is remembered of them: the log is read from its start whenever it may have been rewritten. */
#include "tests/sim/check/check.h"
#include "tests/sim/workload/table.h"

struct survey {
	struct spot *s;
	int64_t next;                    /* offset */
	int64_t left_of[TABLE_KEYS_MAX]; /* key -> its last record in this log, plus one; 0: none */
	bool *is_left;                   /* transaction -> this log has a record of it */
};

void check_table_committed(struct spot *s)
{
	const struct replica *r = &s->p->replica;
	struct truth *truth = s->truth;
	struct batch b;

	if (truth->is_unclean) { /* see check_copies.c */
		if (r->role == REPLICA_LEADER && r->leader_epoch == truth->newest_epoch)
			truth->base = truth->n = i64_max(truth->n, r->high_watermark);
		truth->lacks_txns = true;
		return;
	}
	if (truth->n < r->log_start)
		truth_skip_unseen(truth, r->log_start);
	while (truth->n < r->high_watermark) {
		struct piece piece = spot_read(s, truth->n, 1);

		if (batch_view(&b, piece.at, piece.n) != BATCH_OK || b.base_offset > truth->n)
			spot_broken(s, 12, "no batch has offset %lld", (long long)truth->n);
		if (b.base_offset < truth->n) /* deleted in the middle of it */
			truth_skip_unseen(truth, batch_last_offset(&b) + 1);
		else
			check_write_down(s, b.base_offset);
	}
	s->view->verified = i64_max(i64_min(s->view->verified, r->log_end), r->high_watermark);
}

/* Without its tombstone a value is back; without its marker a transaction is open for ever, or is
 * taken for a part of the next one. */
static void miss(const struct survey *v, int64_t at)
{
	const struct spot *s = v->s;
	const struct fact *f = truth_at(s->truth, at);
	int64_t older = v->left_of[table_key(s->c, f->value)] - 1;

	if (f->base_offset == UNSEEN)
		return;
	if (f->is_marker && f->txn >= 0 && v->is_left[f->txn])
		spot_broken(s, 64, "the marker at %lld is gone, records of its transaction are not",
			    (long long)at);
	if (f->is_marker || table_is_void(s->c, s->truth, at))
		return;
	if (!table_is_tombstone(f->value))
		spot_broken(s, 63, "the record at %lld is gone", (long long)at);
	if (older >= 0)
		spot_broken(s, 64, "the tombstone at %lld is gone, the value at %lld is not",
			    (long long)at, (long long)older);
}

static void miss_up_to(struct survey *v, int64_t offset)
{
	for (; v->next < offset; v->next++)
		miss(v, v->next);
}

static void meet(struct survey *v, const struct batch *b, const struct record *r)
{
	const struct spot *s = v->s;
	const struct fact *f = truth_at(s->truth, r->offset);

	miss_up_to(v, r->offset);
	v->next++;
	if (f->base_offset == UNSEEN)
		return;
	if (f->value != cluster_value(r) || f->base_offset != b->base_offset ||
	    f->epoch != b->leader_epoch || f->timestamp_ms != r->timestamp_ms)
		spot_broken(s, 5, "the record at %lld is not the one that was committed",
			    (long long)r->offset);
	if (f->is_marker)
		return;
	if (f->txn >= 0)
		v->is_left[f->txn] = true;
	if (f->txn < 0 || s->truth->txns[f->txn].is_committed)
		v->left_of[table_key(s->c, f->value)] = str_null(r->value) ? 0 : r->offset + 1;
}

static void survey_batch(struct survey *v, const struct batch *b, int64_t end)
{
	struct str records = cluster_records(v->s->c, b);
	struct record_walk walk;
	struct record r;

	record_walk_init(&walk, b, (const uint8_t *)records.at, records.n);
	while (record_walk_next(&walk, &r))
		if (r.offset >= v->next && r.offset < end)
			meet(v, b, &r);
	if (walk.bad || !batch_crc_ok(b))
		spot_broken(v->s, 12, "the batch at %lld is damaged", (long long)b->base_offset);
	miss_up_to(v, i64_min(batch_last_offset(b) + 1, end));
}

void check_table_whole(struct spot *s)
{
	const struct replica *r = &s->p->replica;
	struct survey *v = mem_alloc(sizeof(*v));
	struct batch b;

	v->s = s;
	v->next = i64_max(r->log_start,
			  s->truth->log_start); /* a start may bring back what was deleted */
	v->is_left = mem_alloc(sizeof(bool) * (size_t)(s->truth->n_txns + 1));
	while (v->next < r->high_watermark) {
		struct piece piece = spot_read(s, v->next, SPOT_READ_BYTES);

		for (int64_t at = 0; at < piece.n; at += b.size) {
			if (batch_view(&b, piece.at + at, piece.n - at) != BATCH_OK ||
			    b.size > piece.n - at || (at == 0 && batch_last_offset(&b) < v->next))
				spot_broken(s, 12, "a damaged batch after offset %lld",
					    (long long)v->next);
			survey_batch(v, &b, r->high_watermark);
		}
	}
	mem_free(v->is_left);
	mem_free(v);
}
