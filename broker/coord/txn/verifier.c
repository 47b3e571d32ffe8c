/* verifier.c - routes a request to its coordinator, on this broker or another, and retries for
 * PATIENCE_MS while the coordinator is missing or moving. */
#include "broker/coord/txn/verifier.h"

#include "broker/coord/txn/txns.h"
#include "broker/shard/base/shard.h"
#include "kafka/add_partitions_to_txn.h"

#define ADD_PARTITIONS_TO_TXN 24
#define VERSION 5
#define PATIENCE_MS 3000
#define AGAIN_MS 10
#define ANSWER_BYTES_MAX ((size_t)1 << 20)

struct asked { /* one question, until it is answered */
	struct list node;
	struct verifier *verifier;
	struct txn_verify_request *question;
	struct txn_partition partition;
	int64_t until_ms;
	struct timer again;
	/* on this broker */
	struct coord_request ask;
	struct txn_question local;
	/* on another */
	struct peer_call call;
	bool is_local;
};
struct verifier {
	struct txn_verifier gate;
	struct shard *shard;
	struct connections *lines;
	struct list asked;
};

static void ask(struct txn_verifier *, struct txn_verify_request *);
static void back(struct asked *, enum kerr);

struct verifier *verifier_new(struct shard *s, struct connections *lines)
{
	struct verifier *k = mem_alloc(sizeof(*k));

	*k = (struct verifier){ .gate = { .ask = ask }, .shard = s, .lines = lines };
	list_init(&k->asked);
	return k;
}

struct txn_verifier *verifier_ops(struct verifier *k)
{
	return &k->gate;
}

void verifier_free(struct verifier *k)
{
	struct asked *a;

	while ((a = LIST_FIRST(&k->asked, struct asked, node))) {
		a->until_ms = 0;
		timer_clear(k->shard->env, &a->again);
		back(a, KERR_NOT_COORDINATOR);
	}
	mem_free(k);
}

static void local_back(struct coord_request *ask)
{
	struct asked *a = CONTAINER_OF(ask, struct asked, ask);

	a->is_local = false;
	back(a, ask->error != KERR_NONE ? ask->error : a->local.error);
}

static void go_local(struct asked *a, const struct image_topic *t, int32_t partition)
{
	const struct txn_verify_request *q = a->question;

	a->is_local = true;
	a->local = (struct txn_question){ .kind = q->adds ? TXN_ASK_ADD : TXN_ASK_VERIFY,
					  .who = { .producer_id = q->producer_id,
						   .epoch = q->producer_epoch,
						   .version = q->adds ? 2 : 0 },
					  .v = &a->partition,
					  .n = 1,
					  .is_from_leader = true,
					  .topic_id = q->topic_id,
					  .log_end = q->log_end };
	a->ask = (struct coord_request){ .topic_id = t->id,
					 .partition = partition,
					 .work = coord_txn_ask,
					 .group = q->transactional_id,
					 .in = &a->local,
					 .out = &a->local,
					 .done = local_back };
	coord_ask(&a->ask, a->verifier->shard,
		  broker_shard(a->verifier->shard->broker, t->id, partition));
}

static enum kerr read_answer(struct reader *r)
{
	struct add_partitions_to_txn_response *out;
	enum kerr e = KERR_NETWORK_EXCEPTION;
	struct arena a;

	arena_init(&a, ANSWER_BYTES_MAX);
	out = schema_new(&add_partitions_to_txn_response_schema, &a, 1);
	if (schema_decode(&add_partitions_to_txn_response_schema, VERSION, r, &a, out)) {
		/* not an answer */
	} else if (out->error_code != KERR_NONE) {
		e = (enum kerr)out->error_code;
	} else if (out->n_results_by_transaction == 1 &&
		   out->results_by_transaction->n_topic_results == 1 &&
		   out->results_by_transaction->topic_results->n_results_by_partition == 1) {
		e = (enum kerr)out->results_by_transaction->topic_results->results_by_partition
			    ->partition_error_code;
	}
	arena_fini(&a);
	return e;
}

static void remote_back(struct peer_call *call, enum err e, struct reader *r)
{
	back(CONTAINER_OF(call, struct asked, call), e ? KERR_NETWORK_EXCEPTION : read_answer(r));
}

static void go_remote(struct asked *a, int32_t broker)
{
	const struct txn_verify_request *q = a->question;
	struct add_partitions_to_txn_request_topic topic = { .name = q->topic,
							     .partitions = &a->partition.number,
							     .n_partitions = 1 };
	struct add_partitions_to_txn_request_transaction txn = {
		.transactional_id = q->transactional_id,
		.producer_id = q->producer_id,
		.producer_epoch = q->producer_epoch,
		.verify_only = !q->adds,
		.topics = &topic,
		.n_topics = 1,
		.topic_id = q->topic_id,
		.log_end = q->log_end,
	};
	struct add_partitions_to_txn_request in = { .transactions = &txn, .n_transactions = 1 };

	a->call = (struct peer_call){
		.done = remote_back,
		.timeout_ms = i64_max(a->until_ms - env_mono_ms(a->verifier->shard->env), 1)
	};
	peer_send(connections_get(a->verifier->lines, broker, LINE_OF_QUESTIONS), &a->call,
		  ADD_PARTITIONS_TO_TXN, VERSION, &in);
}

static void go(void *arg)
{
	struct asked *a = arg;
	const struct shard *s = a->verifier->shard;
	const struct image_topic *t = image_topic_named(s->image, TXN_TOPIC);
	int32_t partition, leader = -1;

	if (t) {
		partition = coord_partition_of(a->question->transactional_id, t);
		leader = image_partition(t, partition)->leader;
	}
	if (!t)
		a->until_ms = 0; /* nobody has a transaction */
	if (leader < 0)
		back(a, KERR_COORDINATOR_NOT_AVAILABLE);
	else if (leader == s->broker->conf->node_id)
		go_local(a, t, partition);
	else
		go_remote(a, leader);
}

static void ask(struct txn_verifier *gate, struct txn_verify_request *q)
{
	struct verifier *k = CONTAINER_OF(gate, struct verifier, gate);
	struct asked *a = mem_alloc(sizeof(*a));

	*a = (struct asked){ .verifier = k,
			     .question = q,
			     .partition = { q->topic, q->partition },
			     .until_ms = env_mono_ms(k->shard->env) + PATIENCE_MS };
	timer_init(&a->again, go, a);
	list_push_back(&k->asked, &a->node);
	go(a);
}

/* The coordinator may be about to move, or to be there. */
static bool may_come(enum kerr e)
{
	return e == KERR_COORDINATOR_NOT_AVAILABLE || e == KERR_NOT_COORDINATOR ||
	       e == KERR_COORDINATOR_LOAD_IN_PROGRESS || e == KERR_NETWORK_EXCEPTION ||
	       e == KERR_CONCURRENT_TRANSACTIONS;
}

static void back(struct asked *a, enum kerr e)
{
	struct txn_verify_request *q = a->question;

	if (may_come(e) && env_mono_ms(a->verifier->shard->env) + AGAIN_MS < a->until_ms) {
		timer_after_ms(a->verifier->shard->env, &a->again, AGAIN_MS);
		return;
	}
	list_remove(&a->node);
	mem_free(a);
	q->answered(q, e == KERR_NETWORK_EXCEPTION ? KERR_COORDINATOR_NOT_AVAILABLE : e);
}
