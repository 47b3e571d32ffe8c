/* WeirAppend(10013): `weir backup restore` appends batches at their offsets (append_at.h).
 * One call per partition goes to the shard that owns it. */
#include "broker/api/handlers.h"

#include "broker/shard/partition/copy_state.h"
#include "broker/shard/serve/append_at.h"
#include "common/meta/mirrors.h"
#include "common/meta/restoring.h"
#include "common/meta/topic_names.h"
#include "kafka/weir_append.h"

#define PARTITIONS_MAX 10000

struct append_work {
	int32_t n_out; /* calls in flight, and one for the handler */
	int32_t n_partitions;
};

static void route_partition(struct req *, struct str name,
			    const struct weir_append_request_partition *,
			    struct weir_append_response_partition *);
static void on_call_done(struct call *);

enum api_ret handle_weir_append(struct req *q)
{
	const struct weir_append_request *in = q->in;
	struct weir_append_response *out = q->out;
	struct append_work *w = q->work = ARENA_NEW(q, struct append_work, 1);

	w->n_out = 1;
	out->n_topics = in->n_topics;
	out->topics = schema_new(&weir_append_response_topic_schema, &q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct weir_append_request_topic *t = &in->topics[i];
		struct weir_append_response_topic *to = &out->topics[i];

		to->name = t->name;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&weir_append_response_partition_schema, &q->arena,
					    t->n_partitions);
		for (int32_t j = 0; j < t->n_partitions; j++)
			route_partition(q, t->name, &t->partitions[j], &to->partitions[j]);
	}
	return --w->n_out == 0 ? API_DONE : API_WAIT;
}

static void route_partition(struct req *q, struct str name,
			    const struct weir_append_request_partition *p,
			    struct weir_append_response_partition *slot)
{
	const struct weir_append_request *in = q->in;
	const struct image_topic *topic = api_topic(q, name, (struct uuid){ { 0 } });
	enum kerr e = api_partition_known(topic, p->partition_index, false);
	struct append_work *w = q->work;
	struct append_at_call *c;

	if (++w->n_partitions > PARTITIONS_MAX) {
		e = KERR_INVALID_REQUEST;
		slot->error_message = STR("a request may name at most 10000 partitions");
	} else if (!e && mirror_topic_is_read_only(topic)) {
		char why[VALIDATE_TEXT_MAX];

		mirror_explain_read_only(topic, why, sizeof(why));
		e = KERR_READ_ONLY;
		slot->error_message = arena_str(&q->arena, str_of(why));
	} else if (!e && (topic_name_internal(name) ||
			  !restore_is_running(image_topic_config(topic, STR(RESTORE_CONFIG))))) {
		e = KERR_POLICY_VIOLATION;
		slot->error_message = STR("the topic is not being restored");
	}
	slot->partition_index = p->partition_index;
	slot->error_code = (int16_t)e;
	if (e)
		return;
	c = ARENA_NEW(q, struct append_at_call, 1);
	*c = (struct append_at_call){
		.call = { .from = q->shard,
			  .to = broker_shard(q->shard->broker, topic->id, p->partition_index),
			  .work = append_at_work,
			  .done = on_call_done },
		.topic_id = topic->id,
		.partition = p->partition_index,
		.timeout_ms = i32_max(in->timeout_ms, 0),
		.expected_end = p->expected_end,
		.records = { (const char *)p->records.at, (size_t)i32_max(p->records.n, 0) },
		.arg = q,
		.slot = slot,
	};
	w->n_out++;
	call_send(&c->call);
}

static void on_call_done(struct call *call)
{
	struct append_at_call *c = CONTAINER_OF(call, struct append_at_call, call);
	struct weir_append_response_partition *slot = c->slot;
	struct req *q = c->arg;
	struct append_work *w = q->work;

	slot->error_code = (int16_t)c->error;
	slot->log_end = c->log_end;
	slot->last_crc = c->last_crc;
	if (c->text[0])
		slot->error_message = str_of(c->text);
	if (--w->n_out == 0)
		req_done(q);
}
