/* txn_describe.c - DescribeTransactions, ListTransactions. */
#include "broker/coord/txn/txns_priv.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/order.h"
#include "common/meta/topic_pattern.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

#include <stdlib.h>

static void fill_topics(const struct txn *t, struct arena *a,
			struct describe_transactions_response_transaction_state *out)
{
	struct describe_transactions_response_topic *to = NULL;
	int32_t *numbers = arena_must(a, sizeof(*numbers) * (size_t)t->n);

	out->topics = schema_new(&describe_transactions_response_topic_schema, a, t->n);
	for (int32_t i = 0; i < t->n; i++) {
		if (!to || !str_eq(to->topic, t->v[i].topic)) {
			to = &out->topics[out->n_topics++];
			to->topic = arena_str(a, t->v[i].topic);
			to->partitions = numbers + i;
		}
		to->partitions[to->n_partitions++] = t->v[i].number;
	}
}

void coord_txn_describe(struct coord *c, struct coord_request *a)
{
	struct describe_transactions_response_transaction_state *out = a->out;
	const struct coord_txn *t = strmap_find(&txns_of(c)->by_id, a->group);

	if (!t || t->core.now.producer_id < 0) {
		out->error_code = KERR_TRANSACTIONAL_ID_NOT_FOUND;
		coord_respond(a, KERR_NONE);
		return;
	}
	out->transaction_state = str_of(txn_state_name(t->core.now.state));
	out->transaction_timeout_ms = t->core.now.timeout_ms;
	out->transaction_start_time_ms = t->core.now.started_ms;
	out->producer_id = t->core.now.producer_id;
	out->producer_epoch = t->core.now.epoch;
	fill_topics(&t->core, a->arena, out);
	coord_respond(a, KERR_NONE);
}

/* Duration: of transactions that are open for longer. */
static bool is_wanted(const struct txn_search *search, const struct coord_txn *t, int64_t now_ms)
{
	const struct list_transactions_request *in = search->filters;
	const struct txn_status *s = &t->core.now;
	bool by_state = search->states & (1u << s->state);
	bool by_id = in->n_producer_id_filters <= 0 ||
		     bsearch(&s->producer_id, search->producer_ids,
			     (size_t)in->n_producer_id_filters, sizeof(int64_t), compare_i64s);

	if (in->duration_filter >= 0 &&
	    (s->started_ms < 0 || now_ms - s->started_ms <= in->duration_filter))
		return false;
	return by_state && by_id &&
	       (!search->pattern || topic_pattern_matches(search->pattern, coord_txn_id(t)));
}

static void list_one(struct coord_request *a, const struct coord_txn *t, int64_t now_ms)
{
	struct list_transactions_response *out = a->out;

	if (t->core.now.producer_id >= 0 && is_wanted(a->in, t, now_ms))
		out->transaction_states[out->n_transaction_states++] =
			(struct list_transactions_response_transaction_state){
				.transactional_id = arena_str(a->arena, coord_txn_id(t)),
				.producer_id = t->core.now.producer_id,
				.transaction_state = str_of(txn_state_name(t->core.now.state)),
			};
}

/* What is open is asked for again and again, and is little: the others are not looked at. */
void coord_txn_list(struct coord *c, struct coord_request *a)
{
	struct list_transactions_response *out = a->out;
	const struct list_transactions_request *in = ((const struct txn_search *)a->in)->filters;
	bool only_open = in->n_state_filters == 1 &&
			 str_eq(in->state_filters[0], str_of(txn_state_name(TXN_ONGOING)));
	int64_t now_ms = env_wall_ms(c->env);
	int32_t n = only_open ? 0 : (int32_t)txns_of(c)->by_id.n;
	struct list_transactions_response_transaction_state *v;

	LIST_FOR (w, &txns_of(c)->open, struct txn_work, open)
		n += only_open;
	v = schema_new(&list_transactions_response_transaction_state_schema, a->arena,
		       out->n_transaction_states + n);
	if (out->n_transaction_states > 0)
		memcpy(v, out->transaction_states, sizeof(*v) * (size_t)out->n_transaction_states);
	out->transaction_states = v;
	if (only_open) {
		LIST_FOR (w, &txns_of(c)->open, struct txn_work, open)
			list_one(a, w->of, now_ms);
	} else {
		STRMAP_FOR (slot, &txns_of(c)->by_id)
			list_one(a, slot->value, now_ms);
	}
	coord_respond(a, KERR_NONE);
}

/* Fills `found` with producer id -> struct coord_txn, for the ids of the request's orphans. */
static void find_producers(struct coord *c, const struct list_transactions_request *in,
			   struct map *found)
{
	struct map wanted;

	map_init(&wanted, found->seed);
	for (int32_t i = 0; i < in->n_orphans; i++)
		if (!map_find(&wanted, (uint64_t)in->orphans[i].producer_id))
			map_put(&wanted, (uint64_t)in->orphans[i].producer_id, &in->orphans[i]);
	STRMAP_FOR (slot, &txns_of(c)->by_id) {
		struct coord_txn *t = slot->value;
		int64_t ids[] = { t->core.now.producer_id, t->core.now.previous_id };

		for (size_t i = 0; i < ARRAY_LEN(ids); i++)
			if (ids[i] >= 0 && map_remove(&wanted, (uint64_t)ids[i]))
				map_put(found, (uint64_t)ids[i], t);
	}
	map_fini(&wanted);
}

static enum txn_outcome decide_outcome(struct coord_txn *t, const struct txn_position *at,
				       int64_t awaited_ms)
{
	enum txn_outcome outcome = txn_history_find_outcome(&t->history, &t->core,
							    t->at->p->shard->image, at, awaited_ms);

	if (outcome != TXN_OUTCOME_AMBIGUOUS)
		return outcome;
	coord_txn_abort_ambiguous(t);
	return TXN_OUTCOME_PENDING;
}

void coord_txn_find_outcomes(struct coord *c, struct coord_request *a)
{
	const struct list_transactions_request *in = ((const struct txn_search *)a->in)->filters;
	struct list_transactions_response *out = a->out;
	struct map found;

	map_init(&found, txns_of(c)->by_id.seed);
	find_producers(c, in, &found);
	for (int32_t i = 0; i < in->n_orphans && out->n_orphans < in->n_orphans; i++) {
		const struct list_transactions_request_orphan *o = &in->orphans[i];
		struct coord_txn *t = map_find(&found, (uint64_t)o->producer_id);
		struct txn_position at = { o->topic_id, o->producer_id, o->first_offset,
					   o->partition, o->producer_epoch };

		if (t)
			out->orphans[out->n_orphans++] = (struct list_transactions_response_orphan){
				.number = o->number,
				.outcome = (int8_t)decide_outcome(t, &at, o->awaited_ms),
				.awaited_ms = t->core.now.started_ms,
			};
	}
	map_fini(&found);
	out->coordinators++;
	coord_respond(a, KERR_NONE);
}
