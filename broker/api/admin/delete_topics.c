/* DeleteTopics(20): by name, from version 6 also by id.  A topic asked for by id is answered with
 * its name, too. */
#include "broker/api/handlers.h"

#include <stdlib.h>

#include "broker/api/admin/internal_topic_use.h"
#include "broker/client/quota/charge.h"
#include "common/base/uuid_pb.h"
#include "kafka/delete_topics.h"

#define TWICE INT16_MIN /* of an answer that is left out */

static void refuse_twice(struct req *);
static int by_topic(const void *, const void *);
static void refuse(struct delete_topics_response_result *, const char *why);
static void add(struct req *, Weir__DeleteTopics *, struct str name, struct uuid id);
static void answer(struct forward *);

static bool may_go(struct req *q, struct delete_topics_response_result *slot)
{
	const struct image_topic *t = api_topic(q, slot->name, slot->topic_id);

	if (slot->error_code != KERR_NONE)
		return false;
	if (charge_partitions(q, t ? t->n_partitions : 0, q->head.api_version >= 5))
		return true;
	slot->error_code = KERR_THROTTLING_QUOTA_EXCEEDED;
	slot->error_message = CHARGE_USED_UP;
	return false;
}

enum api_ret handle_delete_topics(struct req *q)
{
	const struct delete_topics_request *in = q->in;
	struct delete_topics_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_DELETE_TOPICS, in->timeout_ms);
	Weir__DeleteTopics *m = f->request->delete_topics = ARENA_NEW(q, Weir__DeleteTopics, 1);
	bool by_id = q->head.api_version >= 6;

	out->n_responses = by_id ? in->n_topics : in->n_topic_names;
	out->responses =
		schema_new(&delete_topics_response_result_schema, &q->arena, out->n_responses);
	weir__delete_topics__init(m);
	m->has_timeout_ms = true;
	m->timeout_ms = f->wait_ms;
	m->topics = ARENA_NEW(q, Weir__DeleteTopic *, out->n_responses);
	for (int32_t i = 0; i < out->n_responses; i++) {
		struct delete_topics_response_result *slot = &out->responses[i];
		slot->name = by_id ? in->topics[i].name : in->topic_names[i];
		if (by_id)
			slot->topic_id = in->topics[i].topic_id;
		if (str_null(slot->name) == uuid_is_zero(slot->topic_id))
			refuse(slot,
			       "A topic is deleted by its name or by its id: give one of them.");
	}
	refuse_twice(q);
	for (int32_t i = 0; i < out->n_responses; i++)
		if (may_go(q, &out->responses[i]))
			add(q, m, out->responses[i].name, out->responses[i].topic_id);
	return m->n_topics > 0 ? forward_topic_deletion(f, answer) : API_DONE;
}

struct asked {
	struct str topic; /* its name, or the bytes of an id that is not known here */
	struct delete_topics_response_result *slot;
};

/* Who names a topic twice has perhaps confused it with another: none of it is deleted, and the
 * answer has it once, as Kafka's. */
static void refuse_twice(struct req *q)
{
	struct delete_topics_response *out = q->out;
	struct asked *v = ARENA_NEW(q, struct asked, out->n_responses);
	int32_t n = 0, left = 0;

	for (int32_t i = 0; i < out->n_responses; i++) {
		struct delete_topics_response_result *slot = &out->responses[i];
		const struct image_topic *t = api_topic(q, slot->name, slot->topic_id);
		struct str id = { (const char *)slot->topic_id.b, sizeof(slot->topic_id.b) };

		if (slot->error_code == KERR_NONE)
			v[n++] = (struct asked){ t                      ? t->name
						 : str_null(slot->name) ? id
									: slot->name,
						 slot };
	}
	qsort(v, (size_t)n, sizeof(*v), by_topic);
	for (int32_t i = 1; i < n; i++)
		if (str_eq(v[i - 1].topic, v[i].topic)) {
			refuse(v[i].slot, "The topic is named twice.");
			v[i - 1].slot->error_code = TWICE;
		}
	for (int32_t i = 0; i < out->n_responses; i++)
		if (out->responses[i].error_code != TWICE)
			out->responses[left++] = out->responses[i];
	out->n_responses = left;
}

static int by_topic(const void *a, const void *b)
{
	return str_cmp(((const struct asked *)a)->topic, ((const struct asked *)b)->topic);
}

static void refuse(struct delete_topics_response_result *slot, const char *why)
{
	slot->error_code = KERR_INVALID_REQUEST;
	slot->error_message = str_of(why);
}

static void add(struct req *q, Weir__DeleteTopics *m, struct str name, struct uuid id)
{
	Weir__DeleteTopic *t = m->topics[m->n_topics++] = ARENA_NEW(q, Weir__DeleteTopic, 1);

	weir__delete_topic__init(t);
	t->name = forward_z(q, name);
	t->has_id = str_null(name);
	if (!t->has_id)
		return;
	t->id.len = sizeof(id.b);
	t->id.data = ARENA_NEW(q, uint8_t, sizeof(id.b));
	memcpy(t->id.data, id.b, sizeof(id.b));
}

static void answer(struct forward *f)
{
	struct req *q = f->q;
	struct delete_topics_response *out = q->out;
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_TOPICS);
	size_t at = 0;

	for (int32_t i = 0; i < out->n_responses; i++) {
		struct delete_topics_response_result *slot = &out->responses[i];
		const Weir__TopicResult *one;
		if (slot->error_code != KERR_NONE)
			continue;
		one = forward_topic(f, r, &at, &slot->error_code, &slot->error_message);
		if (!one || one->code != KERR_NONE)
			continue;
		if (one->name)
			slot->name = arena_str(&q->arena, str_of(one->name));
		if (one->has_id)
			(void)uuid_of(&one->id, &slot->topic_id);
	}
}
