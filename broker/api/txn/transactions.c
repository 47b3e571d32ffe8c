/* transactions.c - AddPartitionsToTxn(24), AddOffsetsToTxn(25), EndTxn(26), TxnOffsetCommit(28):
 * what clients ask, and leaders on their behalf. */
#include "broker/api/handlers.h"

#include "broker/api/group/group_request.h"
#include "broker/api/admin/stalled_producers.h"
#include "broker/api/txn/txn_request.h"
#include "broker/coord/group/offsets.h"
#include "broker/shard/partition/copy_state.h"
#include "common/meta/mirrors.h"
#include "kafka/add_offsets_to_txn.h"
#include "kafka/add_partitions_to_txn.h"
#include "kafka/end_txn.h"
#include "kafka/txn_offset_commit.h"

#define ADD_OF_LEADERS 4 /* version of AddPartitionsToTxn: several transactions */

/* ---- AddPartitionsToTxn ---------------------------------------------------------------------- */

struct add_work {
	struct txn_request ask;
	int32_t i; /* transaction that is asked about */
	bool is_asking, is_back;
};

static void add_next(struct add_work *);
static void add_one(struct add_work *, const struct add_partitions_to_txn_request_transaction *);
static void add_done(struct txn_request *);
static void add_one_done(struct txn_request *);
static bool take_partitions(struct req *, const struct add_partitions_to_txn_request_topic *,
			    int32_t n, struct txn_question *);
static struct add_partitions_to_txn_response_topic_result *
results(struct req *, const struct add_partitions_to_txn_request_topic *, int32_t n, int16_t error);

enum api_ret handle_add_partitions_to_txn(struct req *q)
{
	const struct add_partitions_to_txn_request *in = q->in;
	struct add_partitions_to_txn_response *out = q->out;
	struct add_work *w = ARENA_NEW(q, struct add_work, 1);

	w->ask = (struct txn_request){ .q = q, .done = add_done };
	if (q->head.api_version >= ADD_OF_LEADERS) {
		out->results_by_transaction =
			schema_new(&add_partitions_to_txn_response_results_by_transaction_schema,
				   &q->arena, in->n_transactions);
		add_next(w);
		return API_WAIT;
	}
	w->ask.done = add_one_done;
	w->ask.id = in->v3_and_below_transactional_id;
	w->ask.question = (struct txn_question){ .kind = TXN_ASK_ADD,
						 .who = { in->v3_and_below_producer_id,
							  in->v3_and_below_producer_epoch, 0 } };
	if (w->ask.id.n == 0)
		w->ask.question.error = KERR_INVALID_REQUEST;
	else if (!take_partitions(q, in->v3_and_below_topics, in->n_v3_and_below_topics,
				  &w->ask.question))
		w->ask.question.error = KERR_OPERATION_NOT_ATTEMPTED;
	if (w->ask.question.error != KERR_NONE)
		add_one_done(&w->ask);
	else
		txn_request_send(&w->ask);
	return API_WAIT;
}

static enum kerr check_partition(const struct image_topic *t, int32_t partition)
{
	enum kerr e = api_partition_known(t, partition, false);

	if (e != KERR_NONE || !mirror_topic_is_read_only(t))
		return e;
	return copy_state_is_switching(t->mirror->state) ? KERR_CONCURRENT_TRANSACTIONS
							 : KERR_READ_ONLY;
}

/* False: one of them is not known here, or is read-only. */
static bool take_partitions(struct req *q, const struct add_partitions_to_txn_request_topic *in,
			    int32_t n_topics, struct txn_question *to)
{
	struct txn_partition *v;
	bool are_known = true;
	int32_t n = 0;

	for (int32_t i = 0; i < n_topics; i++)
		n += in[i].n_partitions;
	to->v = v = ARENA_NEW(q, struct txn_partition, n);
	for (int32_t i = 0; i < n_topics; i++) {
		const struct image_topic *t = api_topic(q, in[i].name, (struct uuid){ { 0 } });
		for (int32_t j = 0; j < in[i].n_partitions; j++) {
			are_known &= check_partition(t, in[i].partitions[j]) == KERR_NONE;
			v[to->n++] = (struct txn_partition){ in[i].name, in[i].partitions[j] };
		}
	}
	return are_known;
}

/* Nothing was added when one is not known: that one says so, the others that nobody tried. */
static void add_one_done(struct txn_request *a)
{
	struct req *q = a->q;
	const struct add_partitions_to_txn_request *in = q->in;
	struct add_partitions_to_txn_response *out = q->out;
	int16_t e = txn_error(a->question.error, q->head.api_version >= 2);

	out->results_by_topic_v3_and_below =
		results(q, in->v3_and_below_topics, in->n_v3_and_below_topics, e);
	out->n_results_by_topic_v3_and_below = in->n_v3_and_below_topics;
	req_done(q);
}

static struct add_partitions_to_txn_response_topic_result *
results(struct req *q, const struct add_partitions_to_txn_request_topic *in, int32_t n,
	int16_t error)
{
	struct add_partitions_to_txn_response_topic_result *v =
		schema_new(&add_partitions_to_txn_response_topic_result_schema, &q->arena, n);

	for (int32_t i = 0; i < n; i++) {
		const struct image_topic *t = api_topic(q, in[i].name, (struct uuid){ { 0 } });
		v[i].name = in[i].name;
		v[i].n_results_by_partition = in[i].n_partitions;
		v[i].results_by_partition =
			schema_new(&add_partitions_to_txn_response_partition_result_schema,
				   &q->arena, in[i].n_partitions);
		for (int32_t j = 0; j < in[i].n_partitions; j++) {
			enum kerr known = check_partition(t, in[i].partitions[j]);
			v[i].results_by_partition[j].partition_index = in[i].partitions[j];
			v[i].results_by_partition[j].partition_error_code =
				error == KERR_OPERATION_NOT_ATTEMPTED && known != KERR_NONE
					? (int16_t)known
					: error;
		}
	}
	return v;
}

/* A coordinator on this shard answers at once: many in one request must not need much stack. */
static void add_next(struct add_work *w)
{
	const struct add_partitions_to_txn_request *in = w->ask.q->in;

	do {
		if (w->i == in->n_transactions) {
			req_done(w->ask.q);
			return;
		}
		w->is_asking = true;
		w->is_back = false;
		add_one(w, &in->transactions[w->i]);
		w->is_asking = false;
	} while (w->is_back);
}

/* Leaders know the partition: they lead it. */
static void add_one(struct add_work *w, const struct add_partitions_to_txn_request_transaction *t)
{
	struct req *q = w->ask.q;

	w->ask.id = t->transactional_id;
	w->ask.question =
		(struct txn_question){ .kind = t->verify_only ? TXN_ASK_VERIFY : TXN_ASK_ADD,
				       .who = { t->producer_id, t->producer_epoch,
						t->verify_only ? 0 : 2 },
				       .is_from_leader = true,
				       .topic_id = t->topic_id,
				       .log_end = t->log_end,
				       .is_in_line = true };
	(void)take_partitions(q, t->topics, t->n_topics, &w->ask.question);
	txn_request_send(&w->ask);
}

static void add_done(struct txn_request *a)
{
	struct add_work *w = CONTAINER_OF(a, struct add_work, ask);
	struct req *q = a->q;
	const struct add_partitions_to_txn_request *in = q->in;
	struct add_partitions_to_txn_response *out = q->out;
	const struct add_partitions_to_txn_request_transaction *t = &in->transactions[w->i];
	struct add_partitions_to_txn_response_results_by_transaction *to =
		&out->results_by_transaction[out->n_results_by_transaction++];

	to->transactional_id = t->transactional_id;
	to->n_topic_results = t->n_topics;
	to->topic_results = results(q, t->topics, t->n_topics, (int16_t)a->question.error);
	w->i++;
	w->is_back = true;
	if (!w->is_asking)
		add_next(w);
}

/* ---- AddOffsetsToTxn ------------------------------------------------------------------------- */

static void offsets_done(struct txn_request *a)
{
	struct add_offsets_to_txn_response *out = a->q->out;

	if (a->question.error == KERR_NONE)
		stalled_producers_watch(a->q, a->question.group_epochs);
	out->error_code = txn_error(a->question.error, a->q->head.api_version >= 2);
	req_done(a->q);
}

enum api_ret handle_add_offsets_to_txn(struct req *q)
{
	const struct add_offsets_to_txn_request *in = q->in;
	const struct image_topic *t = api_topic(q, COORD_TOPIC, (struct uuid){ { 0 } });
	struct txn_request *a = ARENA_NEW(q, struct txn_request, 1);
	struct txn_partition *v = ARENA_NEW(q, struct txn_partition, 1);

	*a = (struct txn_request){ .q = q,
				   .id = in->transactional_id,
				   .done = offsets_done,
				   .question = { .kind = TXN_ASK_ADD,
						 .who = { in->producer_id, in->producer_epoch, 0 },
						 .group_epochs =
							 stalled_producers_sum_epochs(q->image),
						 .swaps_epochs = true,
						 .v = v,
						 .n = 1 } };
	if (!t || in->transactional_id.n == 0) {
		a->question.error = t ? KERR_INVALID_REQUEST : KERR_COORDINATOR_NOT_AVAILABLE;
		offsets_done(a);
		return API_WAIT;
	}
	*v = (struct txn_partition){ COORD_TOPIC, coord_partition_of(in->group_id, t) };
	txn_request_send(a);
	return API_WAIT;
}

/* ---- EndTxn ---------------------------------------------------------------------------------- */

static void end_done(struct txn_request *a)
{
	struct end_txn_response *out = a->q->out;

	out->error_code = txn_error(a->question.error, a->q->head.api_version >= 2);
	if (out->error_code == KERR_NONE) {
		out->producer_id = a->question.producer_id;
		out->producer_epoch = a->question.epoch;
	}
	req_done(a->q);
}

enum api_ret handle_end_txn(struct req *q)
{
	const struct end_txn_request *in = q->in;
	struct txn_request *a = ARENA_NEW(q, struct txn_request, 1);

	*a = (struct txn_request){ .q = q,
				   .id = in->transactional_id,
				   .done = end_done,
				   .question = { .kind = TXN_ASK_END,
						 .who = { in->producer_id, in->producer_epoch,
							  q->head.api_version >= 5 ? 2 : 0 },
						 .commits = in->committed } };
	stalled_producers_unwatch(q);
	if (in->transactional_id.n == 0) {
		a->question.error = KERR_INVALID_REQUEST;
		end_done(a);
	} else {
		txn_request_send(a);
	}
	return API_WAIT;
}

/* ---- TxnOffsetCommit ------------------------------------------------------------------------- */

static void commit_prepare(struct group_request *g)
{
	const struct txn_offset_commit_request *in = g->ask.in = g->q->in;

	g->ask.out = g->q->out;
	g->ask.group = in->group_id;
	g->ask.work = coord_txn_commit;
}

static void commit_refused(struct group_request *g, enum kerr e)
{
	const struct txn_offset_commit_request *in = g->q->in;
	struct txn_offset_commit_response *out = g->q->out;

	out->n_topics = in->n_topics;
	out->topics =
		schema_new(&txn_offset_commit_response_topic_schema, &g->q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct txn_offset_commit_request_topic *t = &in->topics[i];
		struct txn_offset_commit_response_topic *to = &out->topics[i];
		to->name = t->name;
		to->topic_id = t->topic_id;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&txn_offset_commit_response_partition_schema,
					    &g->q->arena, t->n_partitions);
		for (int32_t j = 0; j < t->n_partitions; j++)
			to->partitions[j] = (struct txn_offset_commit_response_partition){
				t->partitions[j].partition_index, (int16_t)e
			};
	}
}

enum api_ret handle_txn_offset_commit(struct req *q)
{
	return group_request_send(group_request_new(q, 1, commit_prepare, commit_refused), NULL);
}
