#include "broker/peer/peer_client.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/replication/stream_priv.h"
#include "common/base/mark.h"
#include "kafka/apis.h"
#include "kafka/weir_replicate.h"

/* A request stays under 64 KiB, which even a broker with full queues admits (client.c). */
#define REQUEST_PARTITIONS_MAX 128
#define REQUEST_RECORD_BYTES_MAX 56000
#define DEMANDS_MIN 16 /* within DEMANDS_MS open a stream */
#define DEMANDS_MS 5000
#define CHECK_MS 250
#define SILENCE_MS 750 /* then fetches take over, whose connection may still work */
#define IDLE_MS 30000
#define RETRY_MS 5000

static_assert(TAIL_SPAN_BYTES_MAX <= REQUEST_RECORD_BYTES_MAX, "a span must fit a request");

struct sent_partition {
	struct uuid topic_id;
	int64_t token, end_offset;
	int32_t number;
	bool has_records, is_refused;
};
struct stream_request {
	struct peer_call call;
	struct buf *memory; /* that it lies in */
	struct list node;
	struct stream *stream;
	int64_t sent_us;
	int32_t n;
	struct sent_partition partitions[];
};

static void close_stream(struct stream *t, int64_t retry_ms)
{
	struct env *env = t->shard->env;

	peer_client_free(t->remote);
	LIST_FOR (r, &t->requests, struct stream_request, node)
		buf_put(r->memory);
	list_init(&t->requests);
	LIST_FOR (m, &t->active, struct stream_member, in_active)
		stream_pause_member(m);
	list_remove(&t->in_due);
	timer_clear(env, &t->pace_timer);
	timer_clear(env, &t->commit_timer);
	timer_clear(env, &t->check_timer);
	arena_fini(&t->response_arena);
	t->remote = NULL;
	t->is_ready = false;
	t->pace = (struct stream_pace){ 0 };
	t->n_demands = 0;
	t->demands_from_ms = env_mono_ms(env) + retry_ms;
}

/* ---- responses ------------------------------------------------------------------------------- */

static void apply_outcome(const struct stream_request *r, const struct sent_partition *sent,
			  int64_t now_ms)
{
	struct stream *t = r->stream;
	struct partition *p = partition_find(t->shard, sent->topic_id, sent->number);
	struct stream_member *m = p ? stream_find_member(p, t->follower) : NULL;

	if (!m || m->token != sent->token || partition_fail_if_lost(p))
		return;
	if (sent->is_refused) {
		MARK(streamed_partition_refused);
		stream_pause_member(m);
		return;
	}
	m->stored = i64_max(m->stored, sent->end_offset);
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_STORED_BY,
						   .now_ms = now_ms,
						   .stored = { t->follower, m->broker_epoch,
							       m->stored, r->sent_us / 1000 } });
}

static bool decode_refusals(struct stream_request *r, struct reader *body)
{
	struct weir_replicate_response out;
	struct arena *arena = &r->stream->response_arena;
	bool is_valid;

	is_valid = !schema_decode(&weir_replicate_response_schema, 0, body, arena, &out) &&
		   out.error_code == KERR_NONE;
	for (int32_t i = 0; is_valid && i < out.n_refused; i++) {
		is_valid = out.refused[i] >= 0 && out.refused[i] < r->n;
		if (is_valid)
			r->partitions[out.refused[i]].is_refused = true;
	}
	arena_reset(arena);
	return is_valid;
}

static void on_response(struct peer_call *call, enum err e, struct reader *body)
{
	struct stream_request *r = CONTAINER_OF(call, struct stream_request, call);
	struct stream *t = r->stream;
	int64_t now_us = env_mono_us(t->shard->env);

	if (e || !decode_refusals(r, body)) {
		close_stream(t, RETRY_MS);
		return;
	}
	list_remove(&r->node);
	t->is_ready = true;
	stream_pace_note_response(&t->pace, r->sent_us, now_us);
	metric_add(&t->shard->counts.follower_fetches, 1);
	copy_pacing_note_lag(t->shard,
			     (now_us - r->sent_us - stream_pace_get_link_us(&t->pace)) / 1000);
	for (int32_t i = 0; i < r->n; i++)
		if (r->partitions[i].has_records || r->partitions[i].is_refused)
			apply_outcome(r, &r->partitions[i], now_us / 1000);
	buf_put(r->memory);
	if (!list_empty(&t->unsent))
		stream_schedule_send(t);
}

/* ---- requests -------------------------------------------------------------------------------- */

static void send_request(struct stream *t, const struct weir_replicate_request *in, int64_t now_us)
{
	size_t bytes = (size_t)in->n_partitions * sizeof(struct sent_partition);
	struct buf *memory = buf_new(t->shard->env->bufs, sizeof(struct stream_request) + bytes);
	struct stream_request *r = (void *)memory->at;

	*r = (struct stream_request){ .call.done = on_response,
				      .memory = memory,
				      .stream = t,
				      .sent_us = now_us,
				      .n = in->n_partitions };
	for (int32_t i = 0; i < r->n; i++) {
		const struct weir_replicate_request_partition *one = &in->partitions[i];

		r->partitions[i] = (struct sent_partition){ .topic_id = one->topic_id,
							    .number = one->partition,
							    .token = one->token,
							    .end_offset = one->end_offset,
							    .has_records = one->records.n > 0 };
	}
	list_push_back(&t->requests, &r->node);
	stream_pace_note_request(&t->pace, now_us);
	peer_send(t->remote, &r->call, API_WEIR_REPLICATE, 0, in);
}

/* False: the request is full. */
static bool add_partition(struct weir_replicate_request *in, struct buf *records,
			  struct stream_member *m)
{
	const struct partition *p = m->p;
	struct shard *s = p->shard;
	struct tail_span span;

	if (!partition_is_in_sync(p, m->stream->follower) ||
	    !tail_cache_find(&s->tail, p->tail, m->sent, p->replica.log_end, &span)) {
		stream_pause_member(m);
		return true;
	}
	if (in->n_partitions == REQUEST_PARTITIONS_MAX ||
	    records->len + (uint32_t)span.bytes > REQUEST_RECORD_BYTES_MAX)
		return false;
	in->partitions[in->n_partitions++] = (struct weir_replicate_request_partition){
		.topic_id = p->topic_id,
		.partition = p->number,
		.token = m->token,
		.base_offset = m->sent,
		.end_offset = span.next_offset,
		.high_watermark = p->replica.high_watermark,
		.records = { .at = records->at + records->len, .n = span.bytes },
	};
	tail_cache_copy(&s->tail, &span, records->at + records->len);
	records->len += (uint32_t)span.bytes;
	counts_add(&s->counts, p->counts, COUNT_COPIED_OUT, span.bytes);
	m->sent = span.next_offset;
	list_remove(&m->in_queue);
	return true;
}

static void send_some_members(struct stream *t, int64_t now_us)
{
	not_zeroed struct weir_replicate_request_partition partitions[REQUEST_PARTITIONS_MAX];
	struct weir_replicate_request in = { .partitions = partitions };
	struct buf *records = buf_new(t->shard->env->bufs, REQUEST_RECORD_BYTES_MAX);

	LIST_FOR (m, &t->unsent, struct stream_member, in_queue)
		if (!add_partition(&in, records, m))
			break;
	if (in.n_partitions > 0)
		send_request(t, &in, now_us);
	buf_put(records);
}

static void send_members(struct stream *t, int64_t now_us)
{
	struct env *env = t->shard->env;
	int64_t next_us = stream_pace_get_next_us(&t->pace);

	if (next_us > now_us) {
		if (next_us != STREAM_AFTER_RESPONSE && !t->pace_timer.set)
			env->ops->timer_set(env, &t->pace_timer, next_us);
		return;
	}
	timer_clear(env, &t->pace_timer);
	stream_add_due_commits(t, now_us);
	while (!list_empty(&t->unsent) && t->pace.n_in_flight < STREAM_IN_FLIGHT_MAX)
		send_some_members(t, now_us);
}

static void send_due_streams(struct nudge *n)
{
	struct shard *s = CONTAINER_OF(n, struct shard, streams.send);
	int64_t now_us = env_mono_us(s->env);

	LIST_FOR (t, &s->streams.due, struct stream, in_due) {
		list_remove(&t->in_due);
		send_members(t, now_us);
	}
}

/* ---- the connection -------------------------------------------------------------------------- */

static void on_commit_timer(void *arg)
{
	struct stream *t = arg;

	LIST_FOR (m, &t->committed, struct stream_member, in_queue)
		stream_queue_member(m);
}

static void on_pace_timer(void *arg)
{
	stream_schedule_send(arg);
}

/* Nothing waits for a stream that is not ready, so its connection may take long. */
static void on_check_timer(void *arg)
{
	struct stream *t = arg;
	struct env *env = t->shard->env;

	if (t->is_ready && peer_get_silence_ms(t->remote) > SILENCE_MS)
		close_stream(t, RETRY_MS);
	else if (env_mono_ms(env) - t->pace.sent_us / 1000 > IDLE_MS)
		close_stream(t, 0);
	else
		timer_after_ms(env, &t->check_timer, CHECK_MS);
}

static void on_down(void *arg, enum err why, bool is_lost)
{
	(void)why, (void)is_lost;
	close_stream(arg, RETRY_MS);
}

static bool find_follower(void *arg, struct peer_addr *at)
{
	const struct stream *t = arg;

	return broker_addr(t->shard->broker, t->shard->image, t->follower, at);
}

/* An empty request tests the connection, so that no record waits for one that does not work. */
static void open_stream(struct stream *t)
{
	struct env *env = t->shard->env;
	struct peer_conf conf = { .broker = t->follower,
				  .area = "follow",
				  .name = STR("leader"),
				  .patience_ms = INT64_C(2) * IDLE_MS,
				  .is_quiet = true,
				  .find = find_follower,
				  .down = on_down };

	t->remote = peer_client_new(env, &conf, t);
	timer_after_ms(env, &t->check_timer, CHECK_MS);
	send_request(t, &(struct weir_replicate_request){ 0 }, env_mono_us(env));
}

static struct stream *get_stream(struct shard *s, int32_t follower)
{
	struct stream *t = map_find(&s->streams.by_follower, (uint64_t)follower);

	if (t)
		return t;
	t = mem_alloc(sizeof(*t));
	t->shard = s;
	t->follower = follower;
	arena_init(&t->response_arena, REQUEST_RECORD_BYTES_MAX);
	list_init(&t->active);
	list_init(&t->unsent);
	list_init(&t->committed);
	list_init(&t->in_due);
	list_init(&t->requests);
	timer_init(&t->pace_timer, on_pace_timer, t);
	timer_init(&t->commit_timer, on_commit_timer, t);
	timer_init(&t->check_timer, on_check_timer, t);
	map_put(&s->streams.by_follower, (uint64_t)follower, t);
	return t;
}

struct stream *stream_demand(struct shard *s, int32_t follower)
{
	int64_t now_ms = env_mono_ms(s->env);
	struct stream *t;

	if (s->is_stopping || !s->broker->conf->streams_replicas)
		return NULL;
	t = get_stream(s, follower);
	if (t->remote || now_ms < t->demands_from_ms)
		return t->is_ready ? t : NULL;
	if (now_ms > t->demands_from_ms + DEMANDS_MS) {
		t->demands_from_ms = now_ms;
		t->n_demands = 0;
	}
	if (++t->n_demands >= DEMANDS_MIN)
		open_stream(t);
	return NULL;
}

void stream_init_shard(struct shard *s)
{
	map_init(&s->streams.by_follower, s->partitions.seed);
	list_init(&s->streams.due);
	nudge_init(&s->streams.send, send_due_streams);
}

void stream_stop_shard(struct shard *s)
{
	MAP_FOR (slot, &s->streams.by_follower) {
		close_stream(slot->value, 0);
		mem_free(slot->value);
	}
	map_fini(&s->streams.by_follower);
	map_init(&s->streams.by_follower, s->partitions.seed);
}
