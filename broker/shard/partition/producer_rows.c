/* producer_rows.c - the last row of a producer also has the time of what came without a
 * sequence. */
#include "broker/shard/partition/producer_rows.h"

#define DELTA_OF_ENDED (-1) /* no batch has it */

static int32_t rows_of_one(const struct producer_entry *, struct producer_row *out);
static struct producer_row row_of(const struct producer_entry *, const struct producer_batch *);

int32_t producer_rows_of(const struct producer_entry *const *v, int32_t n, struct producer_row *out)
{
	int32_t rows = 0;

	for (int32_t i = 0; i < n; i++)
		rows += rows_of_one(v[i], out + rows);
	return rows;
}

static int32_t rows_of_one(const struct producer_entry *e, struct producer_row *out)
{
	struct producer_batch v[PRODUCER_ROWS_MAX];
	int n = producer_batches(e, v), rows = 0;

	if (n == 0)
		out[rows++] = row_of(e, NULL);
	for (int k = 0; k < n; k++)
		out[rows++] = row_of(e, &v[k]);
	out[rows - 1].timestamp_ms = e->last_timestamp_ms;
	return rows;
}

static struct producer_row row_of(const struct producer_entry *e, const struct producer_batch *b)
{
	return (struct producer_row){
		.id = e->id,
		.epoch = e->epoch,
		.last_sequence = b ? b->last_seq : -1,
		.last_offset = b ? b->last_offset : -1,
		.offset_delta = b ? b->offset_delta : 0,
		.timestamp_ms = b ? b->timestamp_ms : e->last_timestamp_ms,
		.coordinator_epoch = e->coordinator_epoch,
		.txn_first_offset = e->txn_first_offset,
	};
}

int32_t producer_rows_of_ended(const struct producers *p, int64_t high_watermark,
			       struct producer_row *out)
{
	int32_t rows = 0;

	for (int32_t i = 0; i < p->unstable.n; i++) {
		const struct unstable_txn *t = &p->unstable.v[i];
		const struct producer_entry *e =
			t->marker >= high_watermark ? producers_find(p, t->producer_id) : NULL;

		if (!e)
			continue;
		out[rows] = row_of(e, NULL);
		out[rows].offset_delta = DELTA_OF_ENDED;
		out[rows].last_offset = t->marker;
		out[rows++].txn_first_offset = t->first;
	}
	return rows;
}

static void load_batch(struct producers *p, const struct producer_row *row)
{
	struct producer_entry entry = { .id = row->id,
					.epoch = row->epoch,
					.coordinator_epoch = row->coordinator_epoch,
					.last_timestamp_ms = row->timestamp_ms,
					.txn_first_offset = row->txn_first_offset,
					.n = row->last_sequence >= 0 };

	entry.batches[0] = (struct producer_batch){ row->last_sequence, row->offset_delta,
						    row->last_offset, row->timestamp_ms };
	producers_load(p, &entry);
}

static void load_ended(struct producers *p, const struct producer_row *row)
{
	unstable_open(&p->unstable, row->txn_first_offset);
	unstable_end(&p->unstable, row->txn_first_offset, row->last_offset, row->id);
}

void producer_rows_load(struct producers *p, const struct producer_row *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		if (v[i].offset_delta == DELTA_OF_ENDED)
			load_ended(p, &v[i]);
		else
			load_batch(p, &v[i]);
}
