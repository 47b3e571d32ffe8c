#include "controller/cli/model/txns.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/broker_request.h"
#include "controller/cli/client/coordinator.h"
#include "controller/cli/base/times.h"
#include "kafka/apis.h"
#include "kafka/init_producer_id.h"

#define INIT_VERSION 4
#define LIST_VERSION 1
#define ONGOING STR("Ongoing")

bool txns_listed(struct cli *cli, const struct image_broker *b,
		 const struct list_transactions_request *in, int64_t patience_ms,
		 struct list_transactions_response *out)
{
	int version = str_null(in->transactional_id_pattern) ? LIST_VERSION : LIST_VERSION + 1;

	return !broker_request(cli, b,
			       &(struct kafka_call){ API_LIST_TRANSACTIONS, version,
						     &list_transactions_request_schema,
						     &list_transactions_response_schema, in, out },
			       patience_ms);
}

static bool txns_named(struct cli *cli, const struct image_broker *b, const struct str *ids,
		       int32_t n_ids, int64_t patience_ms, const txn_said **v, int32_t *n)
{
	struct describe_transactions_response out;
	struct describe_transactions_request in;

	schema_init(&describe_transactions_request_schema, &in);
	in.transactional_ids = (struct str *)(uintptr_t)ids;
	in.n_transactional_ids = n_ids;
	if (broker_request(cli, b,
			   &(struct kafka_call){ API_DESCRIBE_TRANSACTIONS, 0,
						 &describe_transactions_request_schema,
						 &describe_transactions_response_schema, &in,
						 &out },
			   patience_ms))
		return false;
	*v = out.transaction_states;
	*n = out.n_transaction_states;
	return true;
}

bool txns_list_on(struct cli *cli, const struct image_broker *b, int64_t open_ms,
		  int64_t patience_ms, const txn_said **v, int32_t *n)
{
	struct list_transactions_response out;
	struct list_transactions_request in;
	struct str *ids, ongoing = ONGOING;

	*n = 0;
	schema_init(&list_transactions_request_schema, &in);
	if (open_ms >= 0) {
		in.state_filters = &ongoing;
		in.n_state_filters = 1;
		in.duration_filter = open_ms;
	}
	if (!txns_listed(cli, b, &in, patience_ms, &out) || out.error_code)
		return false;
	if (out.n_transaction_states == 0)
		return true;
	ids = arena_must(&cli->mem, sizeof(*ids) * (size_t)out.n_transaction_states);
	for (int32_t i = 0; i < out.n_transaction_states; i++)
		ids[i] = out.transaction_states[i].transactional_id;
	return txns_named(cli, b, ids, out.n_transaction_states, patience_ms, v, n);
}

int txn_find(struct cli *cli, const struct view *v, const char *name, const struct image_broker **b,
	     const txn_said **t)
{
	struct str id = str_of(name);
	int code = coordinator_of(cli, v, COORDINATOR_OF_TRANSACTION, name, b);
	int32_t n;

	if (code)
		return code;
	if (!txns_named(cli, *b, &id, 1, COORDINATOR_ASK_MS, t, &n) || n != 1)
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"broker %d, which coordinates transactional id %s, does not respond",
			(*b)->id, name);
	if ((*t)->error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND)
		return cli_fail(cli, CLI_MISSING,
				"there is no transactional id %s; see: weir txn list", name);
	if ((*t)->error_code)
		return cli_fail_code(cli, (*t)->error_code, (struct str){ 0 },
				     "transactional id %s cannot be described", name);
	return CLI_OK;
}

int txn_take_over(struct cli *cli, const struct image_broker *b, const char *name,
		  const txn_said *t)
{
	struct init_producer_id_response out;
	struct init_producer_id_request in;

	schema_init(&init_producer_id_request_schema, &in);
	in.transactional_id = str_of(name);
	in.transaction_timeout_ms = t->transaction_timeout_ms;
	if (broker_request(cli, b,
			   &(struct kafka_call){ API_INIT_PRODUCER_ID, INIT_VERSION,
						 &init_producer_id_request_schema,
						 &init_producer_id_response_schema, &in, &out },
			   COORDINATOR_ASK_MS))
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"broker %d, which coordinates transactional id %s, does not respond", b->id,
			name);
	if (out.error_code)
		return cli_fail_code(cli, out.error_code, (struct str){ 0 },
				     "the transaction of %s was not aborted", name);
	return CLI_OK;
}

int32_t txn_partitions(const txn_said *t)
{
	int32_t n = 0;

	for (int32_t i = 0; i < t->n_topics; i++)
		n += t->topics[i].n_partitions;
	return n;
}

int64_t txn_open_ms(const txn_said *t)
{
	if (!str_eq(t->transaction_state, ONGOING))
		return -1;
	return i64_max(time_now_ms() - t->transaction_start_time_ms, 0);
}
