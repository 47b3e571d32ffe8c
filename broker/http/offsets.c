/* offsets.c - see offsets.h. */
#include "broker/http/offsets.h"

#include "common/web/json_write.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"

enum { VERSION = 6, EARLIEST = -2, LATEST = -1, CONSUMER = -1 };

struct leader_calls {
	struct leader_calls *next;
	int32_t leader;
	struct web_call *calls[OFFSET_KINDS];
};

static int32_t get_leader(const struct partition_offsets *p)
{
	return image_partition(p->topic, p->number)->leader;
}

static int count_kinds(const struct offsets_query *q)
{
	return q->time_ms < 0 ? OFFSET_AT_TIME : OFFSET_KINDS;
}

static void send_to_leader(struct web_request *v, struct offsets_query *q, int32_t leader)
{
	const int64_t times[OFFSET_KINDS] = { EARLIEST, LATEST, LATEST, q->time_ms };
	struct list_offsets_request *in = WEB_SCHEMA_NEW(v, list_offsets_request, 1);
	struct leader_calls *l = WEB_REQUEST_NEW(v, struct leader_calls);
	struct list_offsets_request_partition *partitions;
	struct list_offsets_request_topic *t = NULL;
	int32_t n = 0;

	for (int32_t i = 0; i < q->n; i++)
		n += get_leader(&q->v[i]) == leader;
	partitions = WEB_SCHEMA_NEW(v, list_offsets_request_partition, n);
	in->topics = WEB_SCHEMA_NEW(v, list_offsets_request_topic, n);
	in->replica_id = CONSUMER;
	for (int32_t i = 0, k = 0; i < q->n; i++) {
		if (get_leader(&q->v[i]) != leader)
			continue;
		if (!t || !str_eq(t->name, q->v[i].topic->name)) {
			t = &in->topics[in->n_topics++];
			t->name = q->v[i].topic->name;
			t->partitions = &partitions[k];
		}
		partitions[k++].partition_index = q->v[i].number;
		t->n_partitions++;
	}
	*l = (struct leader_calls){ .next = q->leaders, .leader = leader };
	q->leaders = l;
	for (int kind = 0; kind < count_kinds(q); kind++) {
		for (int32_t i = 0; i < n; i++)
			partitions[i].timestamp = times[kind];
		in->isolation_level = kind == OFFSET_STABLE;
		l->calls[kind] = web_call_broker(v, leader, API_LIST_OFFSETS, VERSION, in);
	}
}

void offsets_send(struct web_request *v, struct offsets_query *q)
{
	for (int32_t i = 0; i < q->n; i++) {
		int32_t leader = get_leader(&q->v[i]);
		const struct leader_calls *l = q->leaders;

		while (l && l->leader != leader)
			l = l->next;
		if (leader < 0)
			q->v[i].error = KERR_LEADER_NOT_AVAILABLE;
		else if (!l)
			send_to_leader(v, q, leader);
	}
}

/* A response has the order of its request.  A partition that is not in its place has failed. */
static void collect_response(struct offsets_query *q, const struct leader_calls *l, int kind)
{
	const struct list_offsets_response *out = l->calls[kind]->response;
	int32_t topic = 0, place = 0;

	for (struct partition_offsets *p = q->v; p < q->v + q->n; p++) {
		const struct list_offsets_response_topic *t =
			out && topic < out->n_topics ? &out->topics[topic] : NULL;

		if (get_leader(p) != l->leader)
			continue;
		if (!t || place >= t->n_partitions || !str_eq(t->name, p->topic->name) ||
		    t->partitions[place].partition_index != p->number) {
			p->error = KERR_NETWORK_EXCEPTION;
			continue;
		}
		if (t->partitions[place].error_code != KERR_NONE)
			p->error = t->partitions[place].error_code;
		p->at[kind] = t->partitions[place].offset;
		if (kind == OFFSET_AT_TIME && p->at[kind] < 0)
			p->at[kind] = p->at[OFFSET_END];
		if (++place == t->n_partitions) {
			topic++;
			place = 0;
		}
	}
}

void offsets_collect(struct offsets_query *q)
{
	for (const struct leader_calls *l = q->leaders; l; l = l->next)
		for (int kind = 0; kind < count_kinds(q); kind++)
			collect_response(q, l, kind);
}

/* ---- /v1/offsets ----------------------------------------------------------------------------- */

static void put_record_count(struct json *j, const struct offsets_query *q)
{
	int64_t n = 0;

	for (const struct partition_offsets *p = q->v; p < q->v + q->n; p++) {
		if (p->error)
			return;
		n += p->at[OFFSET_END] - p->at[OFFSET_START];
	}
	json_i64(j, "records", n);
}

static void fill_offsets(void *arg, struct writer *w)
{
	static const char *const keys[OFFSET_KINDS] = { "start", "end", "stable", "at_time" };
	struct offsets_query *q = arg;
	struct json j = { .w = w };

	offsets_collect(q);
	json_object(&j, NULL);
	put_record_count(&j, q);
	json_array(&j, "partitions");
	for (const struct partition_offsets *p = q->v; p < q->v + q->n; p++) {
		json_object(&j, NULL);
		json_i64(&j, "partition", p->number);
		if (p->error)
			json_str(&j, "error", str_of(kerr_text(p->error)));
		for (int kind = 0; !p->error && kind < count_kinds(q); kind++)
			json_i64(&j, keys[kind], p->at[kind]);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
}

static void on_offsets(struct web_request *v)
{
	web_request_reply(v, JSON_TYPE, fill_offsets, v->work);
}

void offsets_get(struct web_request *v)
{
	static const char *const numbers[] = { "time_ms", NULL };
	struct offsets_query *q = v->work = WEB_REQUEST_NEW(v, struct offsets_query);
	const struct image_topic *t = web_request_topic(v, ACL_DESCRIBE);

	if (!t || http_refuses_numbers(v->ask, numbers))
		return;
	q->time_ms = http_number(v->ask->request.query, "time_ms", -1);
	q->v = arena_must(&v->ask->mem, (size_t)t->n_partitions * sizeof(*q->v));
	for (; q->n < t->n_partitions; q->n++)
		q->v[q->n] = (struct partition_offsets){ .topic = t, .number = q->n };
	offsets_send(v, q);
	web_await_calls(v, on_offsets);
}
