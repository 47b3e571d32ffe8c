/* orphan_resolver.c - see orphan_resolver.h. */
#include "broker/coord/txn/orphan_resolver.h"

#include "broker/coord/connections.h"
#include "broker/core/txn/txn.h"
#include "broker/shard/base/shard.h"
#include "kafka/apis.h"
#include "kafka/list_transactions.h"

#define TIMEOUT_MS 3000
#define RETRY_MS 250
#define ARENA_BYTES_MAX ((size_t)256 << 20)

struct orphan_resolver {
	struct txn_orphans orphans;
	struct shard *shard;
	struct connections *connections;
	struct peer_call call;
	/* The round in progress. */
	bool is_running, is_complete;
	int64_t end_number; /* later orphans wait for the next round */
	int64_t epoch_sum;  /* of __transaction_state: changes when a coordinator moves */
	int32_t broker, n_coordinators; /* of the request in flight */
};

static void query_next_broker(struct orphan_resolver *);

static bool is_queried(const struct orphan_resolver *r, const struct txn_orphan *o)
{
	return o->number < r->end_number && o->outcome == TXN_OUTCOME_PENDING && !o->is_known;
}

static int64_t sum_epochs(const struct image *im)
{
	const struct image_topic *t = image_topic_named(im, TXN_TOPIC);
	int64_t sum = 0;

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		sum += image_partition(t, i)->leader_epoch;
	return sum;
}

static void end_round(struct orphan_resolver *r)
{
	r->is_complete &= r->epoch_sum == sum_epochs(r->shard->image);
	LIST_FOR (o, &r->orphans.all, struct txn_orphan, node) {
		if (r->is_complete && is_queried(r, o))
			o->outcome = TXN_OUTCOME_NO_COMMIT;
		o->is_known = false;
	}
	r->is_running = false;
	txn_orphans_settle(&r->orphans);
	if (!list_empty(&r->orphans.all))
		timer_after_ms(r->shard->env, &r->orphans.due,
			       r->orphans.next_number > r->end_number ? 0 : RETRY_MS);
}

/* A broker of an older release tells only whether the producer has a transaction in progress. */
static void take_state(struct txn_orphan *o, const struct list_transactions_response *out)
{
	for (int32_t i = 0; i < out->n_transaction_states; i++)
		if (out->transaction_states[i].producer_id == o->at.producer_id)
			o->outcome = TXN_OUTCOME_OPEN;
}

static void take_outcome(struct txn_orphan *o, const struct list_transactions_response *out)
{
	for (int32_t i = 0; i < out->n_orphans; i++) {
		const struct list_transactions_response_orphan *row = &out->orphans[i];

		if (row->number != o->number)
			continue;
		o->is_known = true;
		o->awaited_ms = row->awaited_ms;
		if (row->outcome >= 0 && row->outcome <= TXN_OUTCOME_NO_COMMIT)
			o->outcome = (enum txn_outcome)row->outcome;
		return;
	}
}

static void take_response(struct orphan_resolver *r, const struct list_transactions_response *out)
{
	bool is_old = out->coordinators < 0;

	r->is_complete &=
		out->error_code == KERR_NONE && (is_old || out->coordinators == r->n_coordinators);
	LIST_FOR (o, &r->orphans.all, struct txn_orphan, node)
		if (is_queried(r, o))
			(is_old ? take_state : take_outcome)(o, out);
}

static void on_response(struct peer_call *call, enum err e, struct reader *reader)
{
	struct orphan_resolver *r = CONTAINER_OF(call, struct orphan_resolver, call);
	struct list_transactions_response out;
	struct arena a;

	arena_init(&a, ARENA_BYTES_MAX);
	schema_init(&list_transactions_response_schema, &out);
	if (e || schema_decode(&list_transactions_response_schema, 0, reader, &a, &out))
		r->is_complete = false;
	else
		take_response(r, &out);
	arena_fini(&a);
	query_next_broker(r);
}

static void send_request(struct orphan_resolver *r, size_t n)
{
	struct str states[] = { str_of(txn_state_name(TXN_ONGOING)),
				str_of(txn_state_name(TXN_PREPARE_COMMIT)),
				str_of(txn_state_name(TXN_PREPARE_ABORT)) };
	struct list_transactions_request in;

	schema_init(&list_transactions_request_schema, &in);
	in.state_filters = states;
	in.n_state_filters = ARRAY_LEN(states);
	in.orphans = mem_alloc(n * sizeof(*in.orphans));
	LIST_FOR (o, &r->orphans.all, struct txn_orphan, node)
		if (is_queried(r, o))
			in.orphans[in.n_orphans++] = (struct list_transactions_request_orphan){
				.number = o->number,
				.topic_id = o->at.topic_id,
				.partition = o->at.partition,
				.producer_id = o->at.producer_id,
				.producer_epoch = o->at.epoch,
				.first_offset = o->at.offset,
				.awaited_ms = o->awaited_ms,
			};
	r->call = (struct peer_call){ .done = on_response, .timeout_ms = TIMEOUT_MS };
	peer_send(connections_get(r->connections, r->broker, LINE_OF_QUESTIONS), &r->call,
		  API_LIST_TRANSACTIONS, 0, &in);
	mem_free(in.orphans);
}

/* In the order of their ids.  False: none is left. */
static bool choose_next_broker(struct orphan_resolver *r)
{
	const struct image_topic *t = image_topic_named(r->shard->image, TXN_TOPIC);
	int32_t previous = r->broker;

	r->n_coordinators = 0;
	for (int32_t i = 0; t && i < t->n_partitions; i++) {
		int32_t leader = image_partition(t, i)->leader;

		r->is_complete &= leader >= 0;
		if (leader <= previous)
			continue;
		if (r->n_coordinators == 0 || leader < r->broker) {
			r->broker = leader;
			r->n_coordinators = 0;
		}
		r->n_coordinators += leader == r->broker;
	}
	return r->n_coordinators > 0;
}

static void query_next_broker(struct orphan_resolver *r)
{
	size_t n = 0;

	txn_orphans_settle(&r->orphans);
	LIST_FOR (o, &r->orphans.all, struct txn_orphan, node)
		n += is_queried(r, o);
	if (n > 0 && choose_next_broker(r))
		send_request(r, n);
	else
		end_round(r);
}

static void begin_round(void *arg)
{
	struct orphan_resolver *r = arg;

	if (r->is_running)
		return;
	r->is_running = r->is_complete = true;
	r->end_number = r->orphans.next_number;
	r->epoch_sum = sum_epochs(r->shard->image);
	r->broker = -1;
	query_next_broker(r);
}

struct txn_orphans *orphan_resolver_new(struct shard *s)
{
	struct orphan_resolver *r = mem_alloc(sizeof(*r));

	r->shard = s;
	r->connections = connections_new(s, "txn", TIMEOUT_MS);
	list_init(&r->orphans.all);
	timer_init(&r->orphans.due, begin_round, r);
	return &r->orphans;
}

void orphan_resolver_free(struct txn_orphans *orphans)
{
	struct orphan_resolver *r = CONTAINER_OF(orphans, struct orphan_resolver, orphans);

	timer_clear(r->shard->env, &orphans->due);
	connections_free(r->connections);
	LIST_FOR (o, &orphans->all, struct txn_orphan, node)
		mem_free(o);
	mem_free(r);
}
