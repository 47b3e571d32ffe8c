/* backup_txns.c - see backup_txns.h. */
#include "controller/cli/backup/backup_txns.h"

#include "common/base/crc32c.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

#define REQUEST_IDS_MAX 1000

static uint32_t digest_of(const struct describe_transactions_response_transaction_state *t)
{
	int64_t numbers[] = { t->producer_id, t->producer_epoch, t->transaction_start_time_ms };

	return crc32c(crc32c(0, numbers, sizeof(numbers)), t->transaction_state.at,
		      t->transaction_state.n);
}

static void describe_ids(struct backup_cluster *c, int32_t broker,
			 const struct list_transactions_response_transaction_state *v, int32_t n,
			 struct txn_sample *s)
{
	struct describe_transactions_request in = { .n_transactional_ids = n };
	struct describe_transactions_response out;

	in.transactional_ids = arena_must(&c->cli->mem, (size_t)n * sizeof(struct str));
	for (int32_t i = 0; i < n; i++)
		in.transactional_ids[i] = v[i].transactional_id;
	s->is_unsettled |= !backup_exchange(
		c, broker, requests_make_call(API_DESCRIBE_TRANSACTIONS, 0, &in, &out));
	for (int32_t i = 0; !s->is_unsettled && i < out.n_transaction_states; i++) {
		const struct describe_transactions_response_transaction_state *t =
			&out.transaction_states[i];

		s->is_unsettled =
			t->error_code || str_eq(t->transaction_state, STR("PrepareCommit"));
		s->digest += t->error_code ? 0 : digest_of(t);
	}
}

static void sample_broker(struct backup_cluster *c, int32_t broker, struct txn_sample *s)
{
	struct list_transactions_response out;
	struct list_transactions_request in;

	schema_init(&list_transactions_request_schema, &in);
	s->is_unsettled |=
		!backup_exchange(c, broker,
				 requests_make_call(API_LIST_TRANSACTIONS, 0, &in, &out)) ||
		out.error_code;
	for (int32_t i = 0; !s->is_unsettled && i < out.n_transaction_states; i += REQUEST_IDS_MAX)
		describe_ids(c, broker, out.transaction_states + i,
			     i32_min(out.n_transaction_states - i, REQUEST_IDS_MAX), s);
}

struct txn_sample backup_txns_sample(struct backup_cluster *c)
{
	const struct image *image = c->view.image;
	struct arena_mark mark = arena_mark(&c->cli->mem);
	struct txn_sample s = { .is_unsettled = backup_epoch_sum(c, "__transaction_state") < 0 };

	for (int32_t i = 0; !s.is_unsettled && i < image->n_brokers; i++)
		if (!image->brokers[i]->is_fenced)
			sample_broker(c, image->brokers[i]->id, &s);
	arena_release(&c->cli->mem, mark);
	return s;
}
