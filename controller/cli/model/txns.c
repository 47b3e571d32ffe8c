#include "controller/cli/model/txns.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/base/times.h"
#include "kafka/init_producer_id.h"

#define INIT_VERSION 4
#define LIST_VERSION 1
#define ONGOING STR("Ongoing")

struct cluster_parts txns_list_ids(struct cli *cli, const struct list_transactions_request *in,
				   int64_t timeout_ms)
{
	int version = str_null(in->transactional_id_pattern) ? LIST_VERSION : LIST_VERSION + 1;

	return dispatch_to_coordinators(
		cli, requests_make_call(API_LIST_TRANSACTIONS, version, in, NULL), timeout_ms);
}

static void describe_listed(struct cli *cli, struct cluster_part *part, int64_t timeout_ms,
			    struct txn_listing *l)
{
	const struct list_transactions_response *listed = part->call.out;
	struct describe_transactions_request in = { 0 };
	struct describe_transactions_response out;

	if (part->err || listed->n_transaction_states == 0)
		return;
	in.n_transactional_ids = listed->n_transaction_states;
	in.transactional_ids =
		arena_must(&cli->mem, sizeof(struct str) * (size_t)in.n_transactional_ids);
	for (int32_t i = 0; i < in.n_transactional_ids; i++)
		in.transactional_ids[i] = listed->transaction_states[i].transactional_id;
	part->err = cluster_request(cli, part->broker,
				    requests_make_call(API_DESCRIBE_TRANSACTIONS, 0, &in, &out),
				    timeout_ms);
	for (int32_t i = 0; !part->err && i < out.n_transaction_states; i++) {
		const txn_said *t = &out.transaction_states[i];
		struct coordinator *moved = NULL;

		if (t->error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND)
			continue; /* it has expired since */
		if (t->error_code && txn_find(cli, cli_z(cli, t->transactional_id), &moved, &t)) {
			part->err = ERR_INVALID;
			part->refusal = out.transaction_states[i].error_code;
			break;
		}
		l->v = cli_grow_array(cli, l->v, l->n, sizeof(*l->v));
		l->v[l->n++] = (struct listed_txn){ t, moved ? moved->id : part->broker };
	}
	l->parts.n_failed += part->err != ERR_OK;
}

struct txn_listing txns_describe_all(struct cli *cli, int64_t open_ms, int64_t timeout_ms)
{
	struct str ongoing = ONGOING;
	struct list_transactions_request in = { .state_filters = &ongoing,
						.n_state_filters = open_ms >= 0,
						.duration_filter = open_ms };
	struct txn_listing l = { .parts = txns_list_ids(cli, &in, timeout_ms) };

	for (int i = 0; i < l.parts.n; i++)
		describe_listed(cli, &l.parts.v[i], timeout_ms, &l);
	return l;
}

static int fail_silent(struct cli *cli, const struct coordinator *c)
{
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d, which coordinates transactional id %s, does not respond", c->id,
			cli_z(cli, c->key));
}

int txn_find(struct cli *cli, const char *name, struct coordinator **c, const txn_said **t)
{
	struct str id = str_of(name);
	struct describe_transactions_request in = { &id, 1 };
	struct describe_transactions_response out;
	int code = dispatch_find_coordinator(cli, COORDINATOR_OF_TRANSACTION, name, c);

	if (code)
		return code;
	if (dispatch_to_coordinator(cli, *c,
				    requests_make_call(API_DESCRIBE_TRANSACTIONS, 0, &in, &out),
				    CLUSTER_REQUEST_MS) ||
	    out.n_transaction_states != 1)
		return fail_silent(cli, *c);
	*t = out.transaction_states;
	if ((*t)->error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND)
		return cli_fail(cli, CLI_MISSING,
				"there is no transactional id %s; see: weir txn list", name);
	if ((*t)->error_code)
		return cli_fail_code(cli, (*t)->error_code, (struct str){ 0 },
				     "transactional id %s cannot be described", name);
	return CLI_OK;
}

int txn_take_over(struct cli *cli, struct coordinator *c, const txn_said *t)
{
	struct init_producer_id_response out;
	struct init_producer_id_request in;

	schema_init(&init_producer_id_request_schema, &in);
	in.transactional_id = c->key;
	in.transaction_timeout_ms = t->transaction_timeout_ms;
	if (dispatch_to_coordinator(
		    cli, c, requests_make_call(API_INIT_PRODUCER_ID, INIT_VERSION, &in, &out),
		    CLUSTER_REQUEST_MS))
		return fail_silent(cli, c);
	if (out.error_code)
		return cli_fail_code(cli, out.error_code, (struct str){ 0 },
				     "the transaction of %s was not aborted", cli_z(cli, c->key));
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
