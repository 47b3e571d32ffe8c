/* describe_transactions.c - DescribeTransactions(65) and ListTransactions(66), for the transactions
 * that this broker coordinates. */
#include "broker/api/group/group_request.h"
#include "broker/api/handlers.h"
#include "broker/client/authz.h"
#include "broker/coord/txn/txns.h"
#include "common/base/order.h"
#include "common/meta/topic_pattern.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

#include <stdlib.h>

static void describe_prepare(struct group_request *g)
{
	const struct describe_transactions_request *in = g->q->in;
	struct describe_transactions_response *out = g->q->out;
	struct describe_transactions_response_transaction_state *to =
		&out->transaction_states[g->i];

	to->transactional_id = g->ask.group = in->transactional_ids[g->i];
	g->ask.out = to;
	g->ask.work = coord_txn_describe;
}

static void describe_refused(struct group_request *g, enum kerr e)
{
	struct describe_transactions_response *out = g->q->out;

	out->transaction_states[g->i].error_code = (int16_t)e;
}

enum api_ret handle_describe_transactions(struct req *q)
{
	const struct describe_transactions_request *in = q->in;
	struct describe_transactions_response *out = q->out;
	struct group_request *g =
		group_request_new(q, in->n_transactional_ids, describe_prepare, describe_refused);

	g->home = TXN_TOPIC;
	out->n_transaction_states = in->n_transactional_ids;
	out->transaction_states =
		schema_new(&describe_transactions_response_transaction_state_schema, &q->arena,
			   in->n_transactional_ids);
	return group_request_send(g, NULL);
}

/* Every coordinator of this broker is asked; its partition is named, not hashed to. */
static void list_prepare(struct group_request *g)
{
	const struct list_transactions_request *in = g->q->in;

	g->ask.in = g->arg;
	g->ask.out = g->q->out;
	g->ask.work = in->n_orphans > 0 ? coord_txn_find_outcomes : coord_txn_list;
	g->partition = g->i;
}

static void list_refused(struct group_request *g, enum kerr e)
{
	if (e != KERR_NOT_COORDINATOR)
		((struct list_transactions_response *)g->q->out)->error_code = (int16_t)e;
}

/* Unknown states are reported, and are no error. */
static uint32_t parse_states(struct req *q)
{
	const struct list_transactions_request *in = q->in;
	struct list_transactions_response *out = q->out;
	uint32_t states = in->n_state_filters > 0 ? 0 : UINT32_MAX;

	out->unknown_state_filters = ARENA_NEW(q, struct str, in->n_state_filters);
	for (int32_t i = 0; i < in->n_state_filters; i++) {
		uint32_t bit = 0;

		for (int s = TXN_EMPTY; s <= TXN_COMPLETE_ABORT; s++)
			if (str_eq(in->state_filters[i], str_of(txn_state_name((enum txn_state)s))))
				bit = 1u << s;
		states |= bit;
		if (!bit)
			out->unknown_state_filters[out->n_unknown_state_filters++] =
				in->state_filters[i];
	}
	return states;
}

static int64_t *sort_producer_ids(struct req *q)
{
	const struct list_transactions_request *in = q->in;
	int32_t n = in->n_producer_id_filters;
	int64_t *ids;

	if (n <= 0)
		return NULL;
	ids = ARENA_NEW(q, int64_t, n);
	memcpy(ids, in->producer_id_filters, sizeof(*ids) * (size_t)n);
	qsort(ids, (size_t)n, sizeof(*ids), compare_i64s);
	return ids;
}

static void search_over(struct req *q)
{
	const struct group_request *g = q->work;
	const struct txn_search *search = g->arg;

	topic_pattern_free((struct topic_pattern *)(uintptr_t)search->pattern);
}

enum api_ret handle_list_transactions(struct req *q)
{
	const struct list_transactions_request *in = q->in;
	const struct image_topic *t = api_topic(q, TXN_TOPIC, (struct uuid){ { 0 } });
	struct txn_search *search = ARENA_NEW(q, struct txn_search, 1);
	struct group_request *g =
		group_request_new(q, t ? t->n_partitions : 0, list_prepare, list_refused);
	struct list_transactions_response *out = q->out;
	char why[200];

	if (in->n_orphans > 0) {
		if (!authz_authorize_cluster(q, ACL_CLUSTER_ACTION)) {
			out->error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
			return API_DONE;
		}
		out->orphans = schema_new(&list_transactions_response_orphan_schema, &q->arena,
					  in->n_orphans);
		out->coordinators = 0;
	}
	g->home = TXN_TOPIC;
	g->arg = search;
	search->filters = in;
	search->states = parse_states(q);
	search->producer_ids = sort_producer_ids(q);
	if (in->transactional_id_pattern.n > 0) {
		search->pattern = topic_pattern_new(in->transactional_id_pattern, why, sizeof(why));
		if (!search->pattern) {
			out->error_code = KERR_INVALID_REGULAR_EXPRESSION;
			return API_DONE;
		}
	}
	return group_request_send(g, search_over);
}
