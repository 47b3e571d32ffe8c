/* txn_record.c - one transactional id as a record of __transaction_state, in Kafka's format. */
#include "broker/coord/txn/txns_priv.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "kafka/txn_record.h"

#define RECORD_TXN 0
#define RECORD_VERSION 1                    /* the one that knows both generations */
#define RECORD_BYTES_MAX ((size_t)64 << 20) /* taken apart */

/* Partitions are in order: those of one topic stand together. */
static void fill_partitions(const struct txn *t, struct arena *a, struct txn_record_value *v)
{
	struct txn_record_value_transaction_partition *to = NULL;
	int32_t *numbers = arena_must(a, sizeof(*numbers) * (size_t)t->n);

	v->transaction_partitions =
		schema_new(&txn_record_value_transaction_partition_schema, a, t->n);
	v->n_transaction_partitions = 0;
	for (int32_t i = 0; i < t->n; i++) {
		if (!to || !str_eq(to->topic, t->v[i].topic)) {
			to = &v->transaction_partitions[v->n_transaction_partitions++];
			to->topic = t->v[i].topic;
			to->partition_ids = numbers + i;
		}
		to->partition_ids[to->n_partition_ids++] = t->v[i].number;
	}
}

static void fill_history(const struct txn_history *h, struct arena *a, struct txn_record_value *v)
{
	v->abort_free_epoch = h->abort_free_epoch;
	v->has_all_starts =
		!h->is_partial && !txn_history_is_abort_free(h, v->producer_id, v->producer_epoch);
	for (int32_t i = 0; i < h->n_starts; i++) {
		const struct txn_start *s = &h->starts[i];

		if (s->missed_ms == 0 &&
		    txn_history_is_abort_free(h, s->at.producer_id, s->at.epoch))
			continue;
		if (!v->starts)
			v->starts = schema_new(&txn_record_value_start_schema, a, h->n_starts);
		v->starts[v->n_starts++] = (struct txn_record_value_start){
			.topic_id = s->at.topic_id,
			.partition = s->at.partition,
			.producer_id = s->at.producer_id,
			.producer_epoch = s->at.epoch,
			.offset = s->at.offset,
			.is_committed = s->is_committed,
			.missed_ms = s->missed_ms,
		};
	}
}

void coord_txn_record(struct coord_txn *t, const struct txn_answer *next)
{
	const struct txn_status *s = &next->next;
	struct txn_record_key key = { coord_txn_id(t) };
	struct txn_record_value v = { .producer_id = s->producer_id,
				      .producer_epoch = s->epoch,
				      .transaction_timeout_ms = s->timeout_ms,
				      .transaction_status = (int8_t)s->state,
				      .n_transaction_partitions = -1,
				      .transaction_last_update_timestamp_ms = s->updated_ms,
				      .transaction_start_timestamp_ms = s->started_ms,
				      .previous_producer_id = s->previous_id,
				      .next_producer_id = s->next_id,
				      .client_transaction_version = s->version,
				      .last_producer_epoch = next->last_epoch };
	struct arena a;

	arena_init(&a, RECORD_BYTES_MAX);
	txn_history_note_next(&t->history, &t->core, s);
	fill_history(&t->history, &a, &v);
	if (s->state == TXN_ONGOING || txn_is_ending(s->state))
		fill_partitions(&t->core, &a, &v);
	else if (s->state != TXN_EMPTY)
		v.n_transaction_partitions = 0;
	coord_add(t->at, RECORD_TXN, &txn_record_key_schema, &key, RECORD_VERSION,
		  &txn_record_value_schema, &v);
	arena_fini(&a);
}

void coord_txn_bury(struct coord_txn *t)
{
	struct txn_record_key key = { coord_txn_id(t) };

	coord_add(t->at, RECORD_TXN, &txn_record_key_schema, &key, RECORD_VERSION, NULL, NULL);
}

/* If this log may have lost later records, they may have begun or aborted other transactions. */
static bool may_be_outdated(const struct coord *c, const struct batch *b)
{
	const struct image_topic *t = image_topic_by_id(c->p->shard->image, c->p->topic_id);
	const struct image_partition *ip = t ? image_partition(t, c->p->number) : NULL;

	return !ip || b->leader_epoch < i32_max(ip->loss_epoch, ip->unverified_epoch);
}

static bool precedes_accepted_loss(const struct coord *c, const struct batch *b)
{
	const struct image_topic *t = image_topic_by_id(c->p->shard->image, c->p->topic_id);

	return t && b->leader_epoch < image_partition(t, c->p->number)->loss_epoch;
}

static void load_history(struct txn_history *h, const struct txn_record_value *v)
{
	h->abort_free_epoch = v->abort_free_epoch;
	h->is_partial &= !v->has_all_starts;
	for (int32_t i = 0; i < v->n_starts; i++) {
		const struct txn_record_value_start *s = &v->starts[i];
		struct txn_position at = { s->topic_id, s->producer_id, s->offset, s->partition,
					   s->producer_epoch };

		txn_history_add(h, &(struct txn_start){ at, s->missed_ms, s->is_committed });
	}
}

static bool load(struct coord *c, const struct batch *b, const struct txn_record_key *k,
		 const struct txn_record_value *v)
{
	struct coord_txn *t;
	struct txn_status s = { .producer_id = v->producer_id,
				.previous_id = v->previous_producer_id,
				.next_id = v->next_producer_id,
				.epoch = v->producer_epoch,
				.version = v->client_transaction_version,
				.state = (enum txn_state)v->transaction_status,
				.timeout_ms = v->transaction_timeout_ms,
				.updated_ms = v->transaction_last_update_timestamp_ms,
				.started_ms = v->transaction_start_timestamp_ms };

	if (v->transaction_status < TXN_EMPTY || v->transaction_status > TXN_COMPLETE_ABORT)
		return false;
	t = coord_txn_make(c, k->transactional_id);
	txn_fini(&t->core);
	txn_take(&t->core, &s, v->last_producer_epoch);
	txn_history_reset(&t->history, &s);
	if (v->abort_free_epoch >= 0 && !may_be_outdated(c, b))
		load_history(&t->history, v);
	if (precedes_accepted_loss(c, b))
		txn_history_doubt_later_epochs(&t->history);
	for (int32_t i = 0; i < v->n_transaction_partitions; i++)
		for (int32_t j = 0; j < v->transaction_partitions[i].n_partition_ids; j++)
			txn_put(&t->core, v->transaction_partitions[i].topic,
				v->transaction_partitions[i].partition_ids[j]);
	return true;
}

/* The last record of an id is all there is to know. */
void coord_txn_replay(struct coord *c, const struct batch *b, const struct record *r)
{
	struct txn_record_key k;
	struct txn_record_value v;
	struct reader key, value;
	struct arena a;
	bool is_ok;
	int16_t version;

	reader_init(&key, r->key.at, r->key.n);
	if (reader_i16(&key) != RECORD_TXN ||
	    schema_decode(&txn_record_key_schema, 0, &key, NULL, &k))
		return;
	if (str_null(r->value)) {
		if (strmap_find(&txns_of(c)->by_id, k.transactional_id))
			coord_txn_forget(strmap_find(&txns_of(c)->by_id, k.transactional_id));
		return;
	}
	arena_init(&a, RECORD_BYTES_MAX);
	reader_init(&value, r->value.at, r->value.n);
	version = reader_i16(&value);
	is_ok = version >= 0 && version <= RECORD_VERSION &&
		!schema_decode(&txn_record_value_schema, version, &value, &a, &v) &&
		load(c, b, &k, &v);
	arena_fini(&a);
	if (!is_ok)
		log_warn("txn", "a record cannot be read and is left out",
			 F_I64("offset", r->offset), F_STR("id", k.transactional_id));
}
