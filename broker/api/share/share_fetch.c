/* ShareFetch(78): acknowledges records, then acquires others. */
#include "broker/api/data/leader_hints.h"
#include "broker/api/handlers.h"
#include "broker/api/share/delivery.h"
#include "kafka/share_fetch.h"

static void fill_records(struct req *q, const struct share_op *op,
			 struct share_fetch_response_partition *out)
{
	struct records *range = &out->records;

	out->n_acquired_records = op->n_acquired;
	out->acquired_records = ARENA_NEW(q, struct share_fetch_response_acquired, op->n_acquired);
	for (int32_t i = 0; i < op->n_acquired; i++)
		out->acquired_records[i] = (struct share_fetch_response_acquired){
			op->acquired[i].first, op->acquired[i].last, op->acquired[i].delivery_count
		};
	for (int32_t i = 0; i < op->n_spans; i++) {
		const struct plog_read *span = &op->spans[i];

		*range = (struct records){ .n = (int32_t)span->n,
					   .file = span->file,
					   .file_at = span->at };
		q->n_fetched += span->n;
		if (i + 1 < op->n_spans)
			range = range->next = ARENA_NEW(q, struct records, 1);
	}
}

static void fill_partition(struct req *q, const struct delivery_slot *slot,
			   struct share_fetch_response_partition *out)
{
	const struct share_op *redirect = delivery_slot_redirect(slot);
	struct refusal result = delivery_slot_result(slot, &slot->acquire);

	out->partition_index = slot->id.partition;
	out->error_code = result.error;
	out->error_message = result.message;
	if (slot->ack.n_acks > 0) {
		result = delivery_slot_result(slot, &slot->ack);
		out->acknowledge_error_code = result.error;
		out->acknowledge_error_message = result.message;
	}
	out->current_leader.leader_id = redirect ? redirect->leader : -1;
	out->current_leader.leader_epoch = redirect ? redirect->leader_epoch : -1;
	if (redirect)
		share_fetch_hint(q, q->out, redirect->leader);
	if (slot->acquire.n_acquired > 0)
		fill_records(q, &slot->acquire, out);
}

/* A partition that only the session remembers is left out if it has no news. */
static bool is_reported(const struct delivery_slot *slot)
{
	return slot->is_named || slot->acquire.n_acquired > 0 ||
	       delivery_slot_result(slot, &slot->acquire).error;
}

static void fill_response(struct req *q, const struct delivery_plan *plan)
{
	struct share_fetch_response *out = q->out;
	struct share_fetch_response_topic *topic = NULL;
	struct share_fetch_response_partition *next;
	int32_t n = 0;

	for (int32_t i = 0; i < plan->n_slots; i++)
		n += is_reported(&plan->slots[i]);
	out->acquisition_lock_timeout_ms = plan->lock_ms;
	out->responses = schema_new(&share_fetch_response_topic_schema, &q->arena, n);
	next = schema_new(&share_fetch_response_partition_schema, &q->arena, n);
	for (int32_t i = 0; i < plan->n_slots; i++) {
		const struct delivery_slot *slot = &plan->slots[i];

		if (!is_reported(slot))
			continue;
		if (!topic || !uuid_eq(topic->topic_id, slot->id.topic_id)) {
			topic = &out->responses[out->n_responses++];
			topic->topic_id = slot->id.topic_id;
			topic->partitions = next;
		}
		topic->n_partitions++;
		fill_partition(q, slot, next++);
	}
}

static void take_forgotten(struct req *q, struct delivery_request *r)
{
	const struct share_fetch_request *in = q->in;
	int32_t n = 0;

	for (int32_t i = 0; i < in->n_forgotten_topics_data; i++)
		n += in->forgotten_topics_data[i].n_partitions;
	r->forgotten = ARENA_NEW(q, struct session_partition, n);
	for (int32_t i = 0; i < in->n_forgotten_topics_data; i++) {
		const struct share_fetch_request_forgotten *t = &in->forgotten_topics_data[i];

		for (int32_t k = 0; k < t->n_partitions; k++)
			r->forgotten[r->n_forgotten++] =
				(struct session_partition){ t->topic_id, t->partitions[k] };
	}
}

enum api_ret handle_share_fetch(struct req *q)
{
	const struct share_fetch_request *in = q->in;
	struct delivery_request r = { .group = in->group_id,
				      .member = in->member_id,
				      .epoch = in->share_session_epoch,
				      .is_fetch = true,
				      .is_renew_ack = in->is_renew_ack,
				      .max_wait_ms = in->max_wait_ms,
				      .min_bytes = in->min_bytes,
				      .max_bytes = in->max_bytes,
				      .max_records = in->max_records,
				      .batch_size = in->batch_size,
				      .acquire_mode = in->share_acquire_mode };

	DELIVERY_NAME_PARTITIONS(q, &r, in);
	take_forgotten(q, &r);
	return delivery_run(q, &r, fill_response);
}
