/* transactions.c - see transactions.h.  ListTransactions, then DescribeTransactions. */
#include "broker/http/transactions.h"

#include "broker/api/security/visibility.h"
#include "common/web/json_write.h"
#include "kafka/apis.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

#define PER_BROKER_MAX 1000

struct transaction_list {
	struct web_call **calls;
	bool is_whole;
	int64_t now_ms;
};

static struct str open_states[] = {
	{ "Ongoing", sizeof("Ongoing") - 1 },
	{ "PrepareCommit", sizeof("PrepareCommit") - 1 },
	{ "PrepareAbort", sizeof("PrepareAbort") - 1 },
	{ "PrepareEpochFence", sizeof("PrepareEpochFence") - 1 },
};

static bool is_open(const struct describe_transactions_response_transaction_state *t)
{
	for (size_t i = 0; t->error_code == KERR_NONE && i < ARRAY_LEN(open_states); i++)
		if (str_eq(t->transaction_state, open_states[i]))
			return true;
	return false;
}

static void put_transaction(struct json *j, int32_t coordinator, int64_t now_ms,
			    const struct describe_transactions_response_transaction_state *t)
{
	json_object(j, NULL);
	json_str(j, "id", t->transactional_id);
	json_str(j, "state", t->transaction_state);
	json_i64(j, "coordinator", coordinator);
	json_i64(j, "producer_id", t->producer_id);
	json_i64(j, "producer_epoch", t->producer_epoch);
	json_i64(j, "timeout_ms", t->transaction_timeout_ms);
	if (t->transaction_start_time_ms >= 0)
		json_i64(j, "age_ms", i64_max(now_ms - t->transaction_start_time_ms, 0));
	json_array(j, "topics");
	for (int32_t i = 0; i < t->n_topics; i++) {
		json_object(j, NULL);
		json_str(j, "topic", t->topics[i].topic);
		json_ids(j, "partitions", t->topics[i].partitions, t->topics[i].n_partitions);
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void fill_transactions(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	struct transaction_list *all = v->work;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_array(&j, "transactions");
	for (struct web_call **call = all->calls; *call; call++) {
		const struct describe_transactions_response *out = (*call)->response;

		all->is_whole &= out != NULL;
		for (int32_t i = 0; out && i < out->n_transaction_states; i++)
			if (is_open(&out->transaction_states[i]))
				put_transaction(&j, (*call)->broker, all->now_ms,
						&out->transaction_states[i]);
	}
	json_close(&j);
	json_bool(&j, "whole", all->is_whole);
	json_bool(&j, "filtered", !visibility_is_complete(v->q, ACL_TRANSACTIONAL_ID));
	json_close(&j);
}

static void on_described(struct web_request *v)
{
	struct transaction_list *all = v->work;

	all->now_ms = env_wall_ms(v->ask->env);
	web_request_reply(v, JSON_TYPE, fill_transactions, v);
}

static struct web_call *call_describe(struct web_request *v, const struct web_call *listed)
{
	const struct list_transactions_response *out = listed->response;
	struct describe_transactions_request *in =
		WEB_SCHEMA_NEW(v, describe_transactions_request, 1);
	int32_t n = i32_min(out->n_transaction_states, PER_BROKER_MAX);

	in->transactional_ids = arena_must(&v->ask->mem, (size_t)n * sizeof(struct str));
	in->n_transactional_ids = n;
	for (int32_t i = 0; i < n; i++)
		in->transactional_ids[i] = out->transaction_states[i].transactional_id;
	return web_call_broker(v, listed->broker, API_DESCRIBE_TRANSACTIONS, 0, in);
}

static void on_listed(struct web_request *v)
{
	struct transaction_list *all = v->work;
	int32_t n = 0;

	all->is_whole = all->calls[0] != NULL;
	for (struct web_call **call = all->calls; *call; call++) {
		const struct list_transactions_response *out = (*call)->response;

		all->is_whole &= out && out->error_code == KERR_NONE &&
				 out->n_transaction_states <= PER_BROKER_MAX;
		if (out && out->n_transaction_states > 0)
			all->calls[n++] = call_describe(v, *call);
	}
	all->calls[n] = NULL;
	web_await_calls(v, on_described);
}

void transactions_get(struct web_request *v)
{
	struct transaction_list *all = v->work = WEB_REQUEST_NEW(v, struct transaction_list);
	struct list_transactions_request *in = WEB_SCHEMA_NEW(v, list_transactions_request, 1);

	in->state_filters = open_states;
	in->n_state_filters = (int32_t)ARRAY_LEN(open_states);
	all->calls = web_call_brokers(v, API_LIST_TRANSACTIONS, 0, in);
	web_await_calls(v, on_listed);
}
