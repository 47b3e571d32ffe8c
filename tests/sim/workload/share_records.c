/* share_records.c - the records that a share consumer holds, and what it does with each. */
#include <stdlib.h>

#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/share_fetch.h"
#include "tests/sim/workload/share_consumer.h"

#define POISON_ODDS 200 /* one record in so many is always released */
#define FATE_ODDS 400

struct record_cursor { /* walks the batches of one partition of a response */
	struct cluster *cluster;
	const uint8_t *at;
	int64_t left;
	struct batch batch;
	struct record_walk walk;
	struct record record;
	bool is_in_batch, is_over;
};

static struct sim_share_partition *find_ledger(const struct sim_share_session *s, int topic,
					       int partition)
{
	return sim_share_find(s->consumer->group, s->consumer->client.id[topic], partition);
}

static int64_t get_now_us(const struct sim_share_session *s)
{
	return s->consumer->client.cluster->world->now_us;
}

/* ---- deliveries ------------------------------------------------------------------------------ */

static void step_cursor(struct record_cursor *c)
{
	while (!c->is_in_batch || !record_walk_next(&c->walk, &c->record)) {
		struct str records;

		c->is_over = c->left <= 0 || batch_view(&c->batch, c->at, c->left) != BATCH_OK ||
			     c->batch.size > c->left;
		if (c->is_over)
			return;
		c->at += c->batch.size;
		c->left -= c->batch.size;
		c->is_in_batch = !(c->batch.attributes & BATCH_CONTROL);
		records = cluster_records(c->cluster, &c->batch);
		record_walk_init(&c->walk, &c->batch, (const uint8_t *)records.at, records.n);
	}
}

/* Returns NULL for a marker or a hole. */
static const struct record *seek_record(struct record_cursor *c, int64_t offset)
{
	while (!c->is_over && c->record.offset < offset)
		step_cursor(c);
	return !c->is_over && c->record.offset == offset ? &c->record : NULL;
}

static void choose_ack(struct sim_share_session *s, struct held_record *h, const struct record *r)
{
	struct sim_share_consumer *c = s->consumer;
	int64_t lock_us = (int64_t)c->group->o.lock_ms * 1000;
	uint64_t fate;

	h->ack = r ? ACK_ACCEPT : ACK_GAP;
	h->due_us = c->is_scripted && r ? SHARE_NEVER_DUE : get_now_us(s);
	if (!r || c->is_scripted || c->client.cluster->is_quiet)
		return;
	fate = sim_share_consumer_draw(c, FATE_ODDS);
	if (cluster_value(r) % POISON_ODDS == POISON_ODDS / 10 || fate < 12) {
		h->ack = ACK_RELEASE;
	} else if (fate < 15) {
		h->ack = ACK_REJECT;
	} else if (fate < 19) { /* slow; sometimes the lock expires first */
		h->due_us += (int64_t)sim_share_consumer_draw(c, (uint64_t)(lock_us * 5 / 4));
	} else if (fate < 22 && c->version >= 2) {
		h->ack = ACK_RENEW;
		h->due_us += lock_us / 4;
	}
}

/* A record whose lock has expired may come back to the same consumer. */
static struct held_record *add_held(struct sim_share_session *s, int n_old, struct held_record h)
{
	int k = 0;

	while (k < n_old && (s->held[k].offset != h.offset || s->held[k].topic != h.topic ||
			     s->held[k].partition != h.partition))
		k++;
	if (k == n_old)
		k = s->n_held++;
	if (k == s->cap_held) {
		s->cap_held = 2 * s->cap_held + 64;
		s->held = mem_grow(s->held, sizeof(*s->held) * (size_t)s->cap_held);
	}
	s->held[k] = h;
	return &s->held[k];
}

int share_records_take(struct sim_share_session *s, int topic,
		       const struct share_fetch_response_partition *p)
{
	struct sim_share_partition *ledger = find_ledger(s, topic, p->partition_index);
	struct record_cursor cursor = { .cluster = s->consumer->client.cluster,
					.at = p->records.at,
					.left = p->records.n,
					.record.offset = -1 };
	int n_old = s->n_held, n_records = 0;
	int64_t previous = -1;

	for (int32_t k = 0; k < p->n_acquired_records; k++) {
		const struct share_fetch_response_acquired *a = &p->acquired_records[k];
		struct held_record h = { .topic = topic,
					 .partition = p->partition_index,
					 .delivery_count = a->delivery_count };

		if (a->first_offset <= previous || a->last_offset < a->first_offset)
			story_fail(EXIT_SAFETY, "s%d: the acquired range %lld to %lld follows %lld",
				   s->consumer->number, (long long)a->first_offset,
				   (long long)a->last_offset, (long long)previous);
		previous = a->last_offset;
		for (h.offset = a->first_offset; h.offset <= a->last_offset; h.offset++) {
			const struct record *r = seek_record(&cursor, h.offset);

			if (ledger)
				sim_share_note_delivery(ledger, &s->request, h.offset,
							h.delivery_count, r);
			choose_ack(s, add_held(s, n_old, h), r);
			n_records += r != NULL;
		}
	}
	return n_records;
}

int64_t share_records_find_due_us(const struct sim_share_session *s)
{
	int64_t due_us = SHARE_NEVER_DUE;

	for (int k = 0; k < s->n_held; k++)
		due_us = i64_min(due_us, s->held[k].due_us);
	return due_us;
}

bool share_records_are_held(const struct sim_share_session *s, int topic, int partition)
{
	for (int k = 0; k < s->n_held; k++)
		if (s->held[k].topic == topic && s->held[k].partition == partition)
			return true;
	return false;
}

/* ---- acknowledgements ------------------------------------------------------------------------ */

static int compare_held(const void *x, const void *y)
{
	const struct held_record *a = x, *b = y;

	if (a->topic != b->topic)
		return a->topic - b->topic;
	if (a->partition != b->partition)
		return a->partition - b->partition;
	return a->offset < b->offset ? -1 : a->offset > b->offset;
}

/* A range has one type for all its offsets until two of them differ. */
static void add_ack(struct share_fetch_request_partition *p, int64_t offset, int8_t *type)
{
	int32_t n = p->n_acknowledgement_batches;
	struct share_fetch_request_batch *b = &p->acknowledgement_batches[n > 0 ? n - 1 : 0];

	if (n == 0 || b->last_offset + 1 != offset) {
		p->acknowledgement_batches[p->n_acknowledgement_batches++] =
			(struct share_fetch_request_batch){ offset, offset, type, 1 };
		return;
	}
	b->last_offset = offset;
	if (b->n_acknowledge_types > 1 || *type != b->acknowledge_types[0])
		b->n_acknowledge_types = (int32_t)(offset - b->first_offset + 1);
}

void share_records_add_acks(struct sim_share_session *s, struct share_fetch_request *q,
			    struct arena *arena)
{
	int8_t *types;

	if (s->n_held == 0)
		return;
	qsort(s->held, (size_t)s->n_held, sizeof(*s->held), compare_held);
	types = arena_must(arena, (size_t)s->n_held);
	for (int k = 0; k < s->n_held; k++) {
		struct held_record *h = &s->held[k];
		struct share_fetch_request_partition *p =
			&q->topics[h->topic].partitions[h->partition];
		struct sim_share_partition *ledger = find_ledger(s, h->topic, h->partition);

		if (ledger && s->is_closing)
			sim_share_drop_lock(ledger, s->consumer->number, h->offset);
		if (h->due_us > get_now_us(s) || (h->ack == ACK_RENEW && s->is_closing))
			continue;
		if (p->n_acknowledgement_batches == 0)
			p->acknowledgement_batches =
				schema_new(&share_fetch_request_batch_schema, arena, s->n_held - k);
		h->is_sent = true;
		types[k] = (int8_t)h->ack;
		add_ack(p, h->offset, &types[k]);
		q->is_renew_ack |= h->ack == ACK_RENEW;
		if (ledger)
			sim_share_note_ack(ledger, &s->request, h->offset, h->ack);
	}
}

/* A renewed record is accepted after its first lock would have expired. */
static void keep_renewed(struct sim_share_session *s, struct held_record *h)
{
	const struct sim_share_consumer *c = s->consumer;

	h->is_sent = false;
	h->ack = ACK_ACCEPT;
	h->due_us = c->is_scripted ? SHARE_NEVER_DUE
				   : s->request.sent_us + (int64_t)c->group->o.lock_ms * 800;
}

void share_records_settle(struct sim_share_session *s, int topic, int partition, int16_t error)
{
	struct sim_share_partition *ledger = find_ledger(s, topic, partition);
	int n = 0;

	for (int k = 0; k < s->n_held; k++) {
		struct held_record h = s->held[k];
		bool is_settled = h.is_sent && h.topic == topic && h.partition == partition;

		if (is_settled)
			s->ack_error = error;
		if (is_settled && ledger)
			sim_share_note_outcome(ledger, &s->request, h.offset, h.delivery_count,
					       h.ack, error);
		if (is_settled && h.ack == ACK_RENEW && error == KERR_NONE)
			keep_renewed(s, &h);
		if (!is_settled || !h.is_sent)
			s->held[n++] = h;
		else if (ledger)
			sim_share_drop_lock(ledger, s->consumer->number, h.offset);
	}
	s->n_held = n;
}

void share_records_drop(struct sim_share_session *s, int topic, int partition)
{
	struct sim_share_partition *ledger = find_ledger(s, topic, partition);
	int n = 0;

	for (int k = 0; k < s->n_held; k++)
		if (s->held[k].topic != topic || s->held[k].partition != partition)
			s->held[n++] = s->held[k];
		else if (ledger)
			sim_share_drop_lock(ledger, s->consumer->number, s->held[k].offset);
	s->n_held = n;
}
