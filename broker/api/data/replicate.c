/* WeirReplicate(10014): a follower appends the batches that its leader streams (stream.h). */
#include "broker/api/handlers.h"
#include "broker/client/client.h"
#include "broker/client/client_limits.h"
#include "broker/shard/replication/follow.h"
#include "kafka/weir_replicate.h"

struct replicate_op {
	struct replicate_op *next;
	int32_t index; /* in the request */
	bool is_stored;
};
struct replicate_call {
	struct call call;
	struct req *q;
	const struct weir_replicate_request_partition *partitions;
	struct replicate_op *ops, *last;
	int32_t n;
};

static void store_partitions(struct call *call)
{
	struct replicate_call *c = CONTAINER_OF(call, struct replicate_call, call);

	for (struct replicate_op *op = c->ops; op; op = op->next) {
		const struct weir_replicate_request_partition *one = &c->partitions[op->index];
		struct partition *p =
			partition_find_for_append(call->to, one->topic_id, one->partition);

		op->is_stored = p && follow_store_streamed(p, one);
	}
	call_return(call);
}

static void collect_refusals(struct call *call)
{
	const struct replicate_call *c = CONTAINER_OF(call, struct replicate_call, call);
	struct weir_replicate_response *out = c->q->out;
	int32_t *n_pending = c->q->work, n_before = out->n_refused;

	for (const struct replicate_op *op = c->ops; op; op = op->next)
		if (!op->is_stored)
			out->refused[out->n_refused++] = op->index;
	/* A valid token proves a leader.  Its stream must not take a slot that a fetcher needs. */
	if (out->n_refused - n_before < c->n && c->q->client)
		client_limits_leave(call->from->broker->limits, c->q->client);
	if (--*n_pending == 0)
		req_done(c->q);
}

enum api_ret handle_weir_replicate(struct req *q)
{
	const struct weir_replicate_request *in = q->in;
	struct weir_replicate_response *out = q->out;
	const struct broker *b = q->shard->broker;
	struct replicate_call *calls = ARENA_NEW(q, struct replicate_call, b->n_shards);
	struct replicate_op *ops = ARENA_NEW(q, struct replicate_op, in->n_partitions);
	int32_t *n_pending = q->work = ARENA_NEW(q, int32_t, 1);

	q->timing.is_local = true;
	out->refused = ARENA_NEW(q, int32_t, in->n_partitions);
	for (int32_t i = 0; i < in->n_partitions; i++) {
		const struct weir_replicate_request_partition *one = &in->partitions[i];
		int owner = broker_shard(b, one->topic_id, one->partition)->id;

		ops[i].index = i;
		CALL_ADD(&calls[owner], &ops[i]);
	}
	*n_pending = 1; /* a call to this shard returns inside call_send */
	for (int i = 0; i < b->n_shards; i++) {
		struct replicate_call *c = &calls[i];

		if (c->n == 0)
			continue;
		c->call = (struct call){ .from = q->shard,
					 .to = b->shards[i],
					 .work = store_partitions,
					 .done = collect_refusals };
		c->q = q;
		c->partitions = in->partitions;
		client_note_owner(q, c->call.to);
		++*n_pending;
		call_send(&c->call);
	}
	return --*n_pending == 0 ? API_DONE : API_WAIT;
}
