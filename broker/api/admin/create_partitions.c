/* CreatePartitions(37): a topic grows; the controller places what is new. */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "broker/client/quota/charge.h"
#include "kafka/create_partitions.h"

static Weir__CreatePartitionsTopic *ask_topic(struct req *,
					      const struct create_partitions_request_topic *);
static void answer(struct forward *);

static int32_t n_new(const struct req *q, const struct create_partitions_request_topic *in)
{
	const struct image_topic *t = api_topic(q, in->name, (struct uuid){ { 0 } });

	return t ? in->count - t->n_partitions : 0;
}

enum api_ret handle_create_partitions(struct req *q)
{
	const struct create_partitions_request *in = q->in;
	struct create_partitions_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_CREATE_PARTITIONS, in->timeout_ms);
	Weir__CreatePartitions *m = f->request->create_partitions =
		ARENA_NEW(q, Weir__CreatePartitions, 1);

	out->n_results = in->n_topics;
	out->results =
		schema_new(&create_partitions_response_result_schema, &q->arena, in->n_topics);
	weir__create_partitions__init(m);
	m->has_validate_only = m->has_timeout_ms = true;
	m->validate_only = in->validate_only;
	m->timeout_ms = f->wait_ms;
	m->topics = ARENA_NEW(q, Weir__CreatePartitionsTopic *, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		struct create_partitions_response_result *slot = &out->results[i];
		slot->name = in->topics[i].name;
		if (in->topics[i].n_assignments == 0) { /* null is: place them yourself */
			slot->error_code = KERR_INVALID_REPLICA_ASSIGNMENT;
			slot->error_message = STR("An assignment was given, but it is empty.");
			continue;
		}
		if (!charge_partitions(q, n_new(q, &in->topics[i]), q->head.api_version >= 3)) {
			slot->error_code = KERR_THROTTLING_QUOTA_EXCEEDED;
			slot->error_message = CHARGE_USED_UP;
			continue;
		}
		m->topics[m->n_topics++] = ask_topic(q, &in->topics[i]);
	}
	return m->n_topics > 0 ? forward_go(f, answer) : API_DONE;
}

static Weir__CreatePartitionsTopic *ask_topic(struct req *q,
					      const struct create_partitions_request_topic *in)
{
	Weir__CreatePartitionsTopic *t = ARENA_NEW(q, Weir__CreatePartitionsTopic, 1);

	weir__create_partitions_topic__init(t);
	t->name = forward_z(q, in->name);
	t->count = in->count;
	t->assignments = ARENA_NEW(q, Weir__BrokerIds *, in->n_assignments);
	for (int32_t i = 0; i < in->n_assignments; i++)
		t->assignments[t->n_assignments++] = forward_ids(q, in->assignments[i].broker_ids,
								 in->assignments[i].n_broker_ids);
	return t;
}

static void answer(struct forward *f)
{
	struct create_partitions_response *out = f->q->out;
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_TOPICS);
	size_t at = 0;

	for (int32_t i = 0; i < out->n_results; i++) {
		struct create_partitions_response_result *slot = &out->results[i];
		if (slot->error_code == KERR_NONE)
			(void)forward_topic(f, r, &at, &slot->error_code, &slot->error_message);
	}
}
