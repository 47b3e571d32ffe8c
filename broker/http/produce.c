#include "broker/http/produce.h"

#include "common/base/varint.h"
#include "common/wire/batch.h"
#include "kafka/apis.h"
#include "kafka/produce.h"

enum { VERSION = 9, ACKS_ALL = -1 };

/* MurmurHash2 with the seed of Java's producer, so that a key stays in its partition. */
static uint32_t hash_key(struct str key)
{
	const uint32_t factor = 0x5bd1e995;
	uint32_t hash = 0x9747b28c ^ (uint32_t)key.n, word = 0;

	for (size_t i = 0; i < key.n; i++) {
		word |= (uint32_t)(uint8_t)key.at[i] << (i % 4 * 8);
		if (i % 4 < 3)
			continue;
		word *= factor;
		hash = (hash * factor) ^ ((word ^ word >> 24) * factor);
		word = 0;
	}
	if (key.n % 4 > 0)
		hash = (hash ^ word) * factor;
	hash = (hash ^ hash >> 13) * factor;
	return hash ^ hash >> 15;
}

static int64_t choose_partition(struct web_request *v, const struct image_topic *t, struct str key)
{
	uint64_t hash = str_null(key) ? prng_u64(&v->ask->env->prng) : hash_key(key);

	return http_number(v->ask->request.query, "partition",
			   (int64_t)(hash & INT32_MAX) % t->n_partitions);
}

static bool read_nullable_text(const struct json_value *value, struct str *out)
{
	*out = value && value->kind == JSON_TEXT ? value->text : (struct str){ 0 };
	return value && (value->kind == JSON_TEXT || value->kind == JSON_NULL);
}

static uint8_t *put_header_part(uint8_t *at, struct str part)
{
	at += varint_put(at, str_null(part) ? -1 : (int32_t)part.n);
	if (part.n > 0)
		memcpy(at, part.at, part.n);
	return at + part.n;
}

static bool read_headers(struct http_ask *a, const struct json_value *list, struct record *r)
{
	uint8_t *at = arena_must(&a->mem, a->content.n); /* they are longer as JSON */
	struct str key, value;

	r->headers = at;
	for (const struct json_value *h = list->first; h; h = h->next, r->n_headers++) {
		if (!read_nullable_text(json_member(h, "key"), &key) || str_null(key) ||
		    !read_nullable_text(json_member(h, "value"), &value))
			return false;
		at = put_header_part(put_header_part(at, key), value);
	}
	r->headers_end = at;
	return list->kind == JSON_LIST;
}

/* A misspelled or missing member must not write a tombstone, or a record without its key. */
static bool read_record(struct http_ask *a, const struct json_value *body, struct record *r)
{
	const struct json_value *key = json_member(body, "key");
	const struct json_value *headers = json_member(body, "headers");

	return body->n == 1 + (key != NULL) + (headers != NULL) &&
	       read_nullable_text(json_member(body, "value"), &r->value) &&
	       (!key || read_nullable_text(key, &r->key)) &&
	       (!headers || read_headers(a, headers, r));
}

static void on_produced(struct web_request *v)
{
	const struct web_call *call = v->work;
	const struct produce_response *out = call->response;
	const struct produce_response_partition *got =
		out && out->n_responses == 1 && out->responses->n_partition_responses == 1
			? out->responses->partition_responses
			: NULL;

	if (!got || got->error_code == KERR_REQUEST_TIMED_OUT ||
	    got->error_code == KERR_NOT_LEADER_OR_FOLLOWER ||
	    got->error_code == KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND)
		http_say(v->ask, 503,
			 "Broker %d has not confirmed the record: check whether it was written.",
			 call->broker);
	else if (got->error_code != KERR_NONE)
		web_request_refuse(v, got->error_code, got->error_message);
	else
		http_say(v->ask, 200, "Written to partition %d at offset %lld.", got->index,
			 (long long)got->base_offset);
}

static void send_record(struct web_request *v, const struct image_topic *t, int32_t partition,
			const struct record *r)
{
	struct produce_request *in = WEB_SCHEMA_NEW(v, produce_request, 1);
	struct produce_request_partition *p = WEB_SCHEMA_NEW(v, produce_request_partition, 1);
	size_t cap = BATCH_HEADER_BYTES + record_size_max(r);
	struct batch_builder batch;

	batch_builder_init(&batch, arena_must(&v->ask->mem, cap), cap);
	(void)batch_builder_add(&batch, r);
	p->index = partition;
	p->records.n = (int32_t)batch_builder_finish(&batch);
	p->records.at = batch.at;
	in->acks = ACKS_ALL;
	in->timeout_ms = WEB_HANDLER_TIMEOUT_MS;
	in->topic_data = WEB_SCHEMA_NEW(v, produce_request_topic, 1);
	in->topic_data->name = t->name;
	in->topic_data->partition_data = p;
	in->n_topic_data = in->topic_data->n_partition_data = 1;
	v->work =
		web_call_broker(v, image_partition(t, partition)->leader, API_PRODUCE, VERSION, in);
	web_await_calls(v, on_produced);
}

void action_produce(struct web_request *v)
{
	static const char *const numbers[] = { "partition", NULL };
	struct record r = { .timestamp_ms = env_wall_ms(v->ask->env) };
	const struct image_topic *t = web_request_topic(v, ACL_WRITE);
	const struct json_value *body;
	int64_t partition;

	if (!t || http_refuses_numbers(v->ask, numbers) || !(body = web_request_read_json(v)))
		return;
	if (!read_record(v->ask, body, &r)) {
		http_say(
			v->ask, 400,
			"The body must have \"value\", a string or null. Besides, it may have only "
			"\"key\" and \"headers\": [{\"key\": ..., \"value\": ...}].");
		return;
	}
	partition = choose_partition(v, t, r.key);
	if (partition < 0 || partition >= t->n_partitions)
		http_say(v->ask, 404, "The topic has no such partition.");
	else if (image_partition(t, (int32_t)partition)->leader < 0)
		http_say(v->ask, 503, "The partition has no leader: weir topics find --offline");
	else
		send_record(v, t, (int32_t)partition, &r);
}
