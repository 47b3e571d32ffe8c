/* request_meter.c - see request_meter.h. */
#include "broker/client/request_meter.h"

static enum request_class classify_request(const struct req *q)
{
	switch (q->head.api_key) {
	case API_PRODUCE: return CLASS_PRODUCE;
	case API_FETCH:
		return q->timing.is_from_follower ? CLASS_FETCH_FOLLOWER : CLASS_FETCH_CONSUMER;
	case API_SHARE_FETCH: return CLASS_SHARE_FETCH;
	case API_OFFSET_COMMIT: return CLASS_OFFSET_COMMIT;
	case API_END_TXN: return CLASS_END_TXN;
	case API_WEIR_REPLICATE: return CLASS_REPLICATE;
	default: return CLASS_OTHER;
	}
}

static int16_t find_first_error(const struct schema *schema, const uint8_t *message)
{
	int16_t error = 0;

	for (int i = 0; i < schema->n_rows && !error; i++) {
		const struct schema_row *row = &schema->rows[i];
		const uint8_t *elements;
		int32_t n;

		/* CreateTopics has succeeded even if it may not return the topic's configs. */
		if (row->kind == KIND_I16 && strstr(row->name, "error_code") &&
		    strcmp(row->name, "topic_config_error_code") != 0)
			memcpy(&error, message + row->at, sizeof(error));
		if (row->kind != KIND_STRUCT || !row->is_array)
			continue;
		memcpy((void *)&elements, message + row->at, sizeof(elements));
		memcpy(&n, message + row->n_at, sizeof(n));
		for (int32_t k = 0; elements && k < n && !error; k++)
			error = find_first_error(row->sub, elements + (size_t)k * row->sub->size);
	}
	return error;
}

static bool is_slow(const struct slow_request *r)
{
	return request_time_sum_delays(r->parts_us) >= SLOW_MIN_US;
}

/* Copies all that is needed from the request, which is freed before its response has left. */
static void measure_request(struct measured_request *m, const struct req *q, int64_t now_us,
			    int64_t pause_ms)
{
	const struct partition_delay *last = &q->timing.last;
	struct slow_request *r = &m->record;

	m->class = classify_request(q);
	m->caller = caller_get(q->caller);
	m->arrived_us = q->at_us;
	m->responded_us = now_us;
	request_time_split(&q->timing, q->at_us, now_us, r->parts_us);
	r->parts_us[REQUEST_THROTTLE] += pause_ms * 1000;
	r->topic_id = last->topic_id;
	r->partition = last->partition;
	r->follower = last->remote_us > 0 ? last->follower : -1;
	r->port = q->port;
	r->api_key = q->wire->key;
	r->error = 0;
	if (is_slow(r) && q->out)
		r->error = find_first_error(q->wire->response, q->out);
	slow_text_set(&r->client_id, q->head.client_id);
}

static void count_stages(struct metric_times *stages, const int64_t *us)
{
	metric_time(&stages[REQUEST_STAGE_QUEUE], us[REQUEST_QUEUE]);
	metric_time(&stages[REQUEST_STAGE_LOCAL], us[REQUEST_LOCAL] + us[REQUEST_DISK]);
	metric_time(&stages[REQUEST_STAGE_REMOTE], us[REQUEST_REMOTE] + us[REQUEST_IDLE]);
	metric_time(&stages[REQUEST_STAGE_RESPONSE_QUEUE], us[REQUEST_RESPONSE_QUEUE]);
	metric_time(&stages[REQUEST_STAGE_SEND], us[REQUEST_SEND]);
}

static void record_request(struct shard *s, struct measured_request *m, int64_t now_us,
			   bool is_closed)
{
	struct slow_request *r = &m->record;

	r->parts_us[REQUEST_SEND] = now_us - m->responded_us;
	metric_add(&s->counts.class_requests[m->class], 1);
	for (int i = 0; i < REQUEST_PARTS; i++)
		metric_add(&s->counts.class_us[m->class][i], r->parts_us[i]);
	if (m->class == CLASS_PRODUCE || m->class == CLASS_FETCH_CONSUMER ||
	    m->class == CLASS_FETCH_FOLLOWER)
		count_stages(s->counts.stages[m->class], r->parts_us);
	if (is_slow(r)) {
		int64_t wall_ms = env_wall_ms(s->env);

		r->arrived_ms = wall_ms - (now_us - m->arrived_us) / 1000;
		r->is_closed = is_closed;
		slow_text_set(&r->principal, m->caller->who.principal);
		slow_text_set(&r->host, m->caller->who.host);
		slow_log_add(s->clients->slow_log, r, wall_ms);
	}
	caller_put(m->caller);
	m->caller = NULL;
}

/* A connection reports only that all its output has left, so the next response takes over the send
 * time of the one before it. */
void request_meter_note_response(const struct req *q, int64_t now_us, int64_t pause_ms)
{
	struct client *c = q->client;

	if (c->unsent.caller)
		record_request(q->shard, &c->unsent, now_us, false);
	measure_request(&c->unsent, q, now_us, pause_ms);
	if (q->shard->env->peers->pending(c->conn) == 0)
		record_request(q->shard, &c->unsent, now_us, false);
}

void request_meter_note_abandoned(const struct req *q)
{
	int64_t now_us = env_mono_us(q->shard->env);
	struct measured_request m = { 0 };

	measure_request(&m, q, now_us, 0);
	record_request(q->shard, &m, now_us, true);
}

void request_meter_end_send(struct client *c, bool is_closed)
{
	struct shard *s = c->home->shard;

	if (c->unsent.caller)
		record_request(s, &c->unsent, env_mono_us(s->env), is_closed);
}
