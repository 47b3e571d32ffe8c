/* ShareAcknowledge(79): acknowledges records without acquiring others. */
#include "broker/api/data/leader_hints.h"
#include "broker/api/handlers.h"
#include "broker/api/share/delivery.h"
#include "kafka/share_acknowledge.h"

static void fill_partition(struct req *q, const struct delivery_slot *slot,
			   struct share_acknowledge_response_partition *out)
{
	const struct share_op *redirect = delivery_slot_redirect(slot);
	struct refusal result = delivery_slot_result(slot, &slot->ack);

	*out = (struct share_acknowledge_response_partition){
		.partition_index = slot->id.partition,
		.error_code = result.error,
		.error_message = result.message,
		.current_leader = { -1, -1 },
	};
	if (!redirect)
		return;
	out->current_leader.leader_id = redirect->leader;
	out->current_leader.leader_epoch = redirect->leader_epoch;
	share_acknowledge_hint(q, q->out, redirect->leader);
}

static void fill_response(struct req *q, const struct delivery_plan *plan)
{
	struct share_acknowledge_response *out = q->out;
	struct share_acknowledge_response_partition *partitions =
		ARENA_NEW(q, struct share_acknowledge_response_partition, plan->n_slots);

	out->acquisition_lock_timeout_ms = plan->lock_ms;
	out->responses = ARENA_NEW(q, struct share_acknowledge_response_topic, plan->n_slots);
	for (int32_t i = 0; i < plan->n_slots; i++)
		fill_partition(q, &plan->slots[i], &partitions[i]);
	for (int32_t i = 0, n; i < plan->n_slots; i += n) {
		n = delivery_plan_count_topic(plan, i);
		out->responses[out->n_responses++] =
			(struct share_acknowledge_response_topic){ plan->slots[i].id.topic_id,
								   &partitions[i], n };
	}
}

enum api_ret handle_share_acknowledge(struct req *q)
{
	const struct share_acknowledge_request *in = q->in;
	struct delivery_request r = { .group = in->group_id,
				      .member = in->member_id,
				      .epoch = in->share_session_epoch,
				      .is_renew_ack = in->is_renew_ack };

	DELIVERY_NAME_PARTITIONS(q, &r, in);
	return delivery_run(q, &r, fill_response);
}
