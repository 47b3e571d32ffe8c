/* InitProducerId(22).  An idempotent producer gets a new id with epoch 0, whatever it had before;
 * one with a transactional id what the coordinator of that says. */
#include "broker/api/handlers.h"

#include "broker/client/client.h"
#include "broker/api/admin/stalled_producers.h"
#include "broker/api/txn/txn_request.h"
#include "kafka/init_producer_id.h"

struct init_work {
	struct producer_id_wait wait;
	struct req *q;
};

static enum api_ret ask_coordinator(struct req *);
static void answered(struct txn_request *);
static void id_came(struct producer_id_wait *, int64_t id);
static void fill(struct req *, int64_t id);

enum api_ret handle_init_producer_id(struct req *q)
{
	const struct init_producer_id_request *in = q->in;
	struct init_work *w = ARENA_NEW(q, struct init_work, 1);
	int64_t id;

	if (!str_null(in->transactional_id))
		return ask_coordinator(q);
	w->wait.done = id_came;
	w->q = q;
	if (!producer_ids_next(q->shard->api->producer_ids, &w->wait, &id))
		return API_WAIT;
	fill(q, id);
	return API_DONE;
}

static enum api_ret ask_coordinator(struct req *q)
{
	const struct init_producer_id_request *in = q->in;
	struct txn_request *a = ARENA_NEW(q, struct txn_request, 1);
	int64_t timeout_max = q->shard->broker->conf->txn_timeout_max_ms;

	*a = (struct txn_request){ .q = q,
				   .id = in->transactional_id,
				   .done = answered,
				   .question = {
					   .kind = TXN_ASK_INIT,
					   .group_epochs = stalled_producers_sum_epochs(q->image),
					   .swaps_epochs = in->producer_id < 0, /* a new producer */
					   .init = { .producer_id = in->producer_id,
						     .epoch = in->producer_epoch,
						     .timeout_ms = in->transaction_timeout_ms } } };
	if (in->transactional_id.n == 0 || (in->producer_id < 0) != (in->producer_epoch < 0))
		a->question.error = KERR_INVALID_REQUEST;
	else if (in->transaction_timeout_ms <= 0 || in->transaction_timeout_ms > timeout_max)
		a->question.error = KERR_INVALID_TRANSACTION_TIMEOUT;
	if (a->question.error != KERR_NONE)
		answered(a);
	else
		txn_request_send(a);
	return API_WAIT;
}

static void answered(struct txn_request *a)
{
	struct init_producer_id_response *out = a->q->out;

	out->error_code = txn_error(a->question.error, a->q->head.api_version >= 4);
	out->producer_id = out->error_code == KERR_NONE ? a->question.producer_id : -1;
	out->producer_epoch = out->error_code == KERR_NONE ? a->question.epoch : -1;
	req_done(a->q);
}

static void id_came(struct producer_id_wait *wait, int64_t id)
{
	struct init_work *w = CONTAINER_OF(wait, struct init_work, wait);

	fill(w->q, id);
	req_done(w->q);
}

/* Retriable: the client comes again after its backoff. */
static void fill(struct req *q, int64_t id)
{
	struct init_producer_id_response *out = q->out;

	out->error_code = id < 0 ? KERR_COORDINATOR_LOAD_IN_PROGRESS : KERR_NONE;
	out->producer_id = id;
	out->producer_epoch = id < 0 ? -1 : 0;
}
