/* WeirSlowRequests(10005): copies the slow logs of the shards, one after the other. */
#include "kafka/weir_slow_requests.h"

#include <stdlib.h>

#include "broker/api/handlers.h"
#include "broker/client/authz.h"
#include "broker/client/client.h"
#include "common/base/text.h"

struct slow_listing {
	struct call call;
	struct req *q;
	const struct image_topic *topic; /* of the filter, if it exists and is visible */
	const struct slow_request **matches;
	int32_t n_visited;
};

static const struct image_topic *hide_denied(const struct req *q, const struct image_topic *t)
{
	return t && authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, t->name) ? t : NULL;
}

static bool matches_filter(const struct slow_listing *l, const struct slow_request *r)
{
	const struct weir_slow_requests_request *in = l->q->in;

	return slow_request_overlaps(r, in->since_ms, in->until_ms) &&
	       (str_null(in->topic) || (l->topic && uuid_eq(l->topic->id, r->topic_id))) &&
	       str_contains(slow_text_get(&r->client_id), in->client_id);
}

static void copy_matches(struct call *call)
{
	struct slow_listing *l = CONTAINER_OF(call, struct slow_listing, call);
	struct weir_slow_requests_response *out = l->q->out;
	const struct slow_log *log = call->to->clients->slow_log;

	out->recorded_since_ms = i64_max(out->recorded_since_ms, log->evicted_until_ms);
	for (int32_t i = 0; i < log->n_slots; i++)
		for (int32_t k = 0; k < log->slots[i].n; k++) {
			struct slow_request *copy;

			if (!matches_filter(l, &log->slots[i].v[k]))
				continue;
			copy = ARENA_NEW(l->q, struct slow_request, 1);
			*copy = log->slots[i].v[k];
			l->matches[out->matches++] = copy;
		}
	call_return(call);
}

static int compare_delays(const void *a, const void *b)
{
	int64_t x = request_time_sum_delays((*(const struct slow_request *const *)a)->parts_us);
	int64_t y = request_time_sum_delays((*(const struct slow_request *const *)b)->parts_us);

	return (x < y) - (x > y);
}

static struct weir_slow_requests_response_row make_row(const struct req *q,
						       const struct slow_request *r)
{
	const struct image_topic *t = hide_denied(q, image_topic_by_id(q->image, r->topic_id));

	return (struct weir_slow_requests_response_row){
		.arrived_ms = r->arrived_ms,
		.api = str_of(api_find(r->api_key)->name),
		.client_id = slow_text_get(&r->client_id),
		.principal = slow_text_get(&r->principal),
		.host = slow_text_get(&r->host),
		.port = r->port,
		.topic = t ? t->name : (struct str){ 0 },
		.partition = t ? r->partition : -1,
		.follower = r->follower,
		.error = r->error,
		.is_closed = r->is_closed,
		.queue_us = r->parts_us[REQUEST_QUEUE],
		.local_us = r->parts_us[REQUEST_LOCAL],
		.disk_us = r->parts_us[REQUEST_DISK],
		.remote_us = r->parts_us[REQUEST_REMOTE],
		.throttle_us = r->parts_us[REQUEST_THROTTLE],
		.response_queue_us = r->parts_us[REQUEST_RESPONSE_QUEUE],
		.send_us = r->parts_us[REQUEST_SEND],
	};
}

static void send_rows(struct slow_listing *l)
{
	const struct weir_slow_requests_request *in = l->q->in;
	struct weir_slow_requests_response *out = l->q->out;

	qsort((void *)l->matches, (size_t)out->matches, sizeof(*l->matches), compare_delays);
	out->n_rows = i32_max(i32_min(out->matches, in->limit), 0);
	out->rows = ARENA_NEW(l->q, struct weir_slow_requests_response_row, out->n_rows);
	for (int32_t i = 0; i < out->n_rows; i++)
		out->rows[i] = make_row(l->q, l->matches[i]);
	req_done(l->q);
}

static void visit_next_shard(struct call *call)
{
	struct slow_listing *l = CONTAINER_OF(call, struct slow_listing, call);
	struct shard *s = l->q->shard;

	if (l->n_visited == s->broker->n_shards) {
		send_rows(l);
		return;
	}
	*call = (struct call){ .from = s,
			       .to = s->broker->shards[l->n_visited++],
			       .work = copy_matches,
			       .done = visit_next_shard };
	call_send(call);
}

enum api_ret handle_weir_slow_requests(struct req *q)
{
	const struct weir_slow_requests_request *in = q->in;
	struct weir_slow_requests_response *out = q->out;
	struct slow_listing *l = ARENA_NEW(q, struct slow_listing, 1);
	struct shard *s = q->shard;

	l->q = q;
	l->matches = ARENA_NEW(q, const struct slow_request *,
			       s->broker->n_shards *SLOW_SLOTS *SLOW_PER_SLOT);
	if (in->topic.n > 0)
		l->topic = hide_denied(q, api_topic(q, in->topic, (struct uuid){ { 0 } }));
	out->recorded_since_ms =
		env_wall_ms(s->env) - (env_mono_ms(s->env) - s->clients->started_ms);
	q->timing.is_local = true;
	visit_next_shard(&l->call);
	return q->state == REQ_DONE ? API_DONE : API_WAIT;
}
