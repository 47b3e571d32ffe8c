/* bench_group.c - see bench_group.h. */
#include "controller/cli/bench/bench_group.h"

#include "common/wire/kerr.h"
#include "controller/cli/bench/bench_run.h"

#define BACKOFF_MS 50

/* ---- lanes and requests ---------------------------------------------------------------------- */

void bench_lane_enqueue(struct bench_lane *lane)
{
	struct bench_stream *s = lane->stream;
	int64_t at_us = lane->n_retries ? lane->retries_us[0] : (int64_t)lane->due_us;

	if (heap_has(&lane->node))
		heap_remove(&s->queue, &lane->node);
	if (!lane->is_busy)
		heap_push(&s->queue, &lane->node, i64_max(at_us, lane->backoff_end_us));
}

struct bench_lane *bench_stream_take_due_lane(struct bench_stream *s, int64_t now_us)
{
	struct heap_node *top = heap_top(&s->queue);
	struct env *env = s->conn.env;

	if (!top)
		return NULL;
	if (top->key > now_us) {
		env->ops->timer_set(env, &s->wake, top->key);
		return NULL;
	}
	heap_remove(&s->queue, top);
	return CONTAINER_OF(top, struct bench_lane, node);
}

void bench_stream_push_request(struct bench_stream *s, struct bench_request request)
{
	if (s->n_pending == s->capacity) {
		s->ring = mem_grow(s->ring, sizeof(request) * (2 * (size_t)s->capacity + 1));
		memcpy(s->ring + s->capacity, s->ring, sizeof(request) * (size_t)s->first);
		s->capacity = 2 * s->capacity + 1;
	}
	s->ring[(s->first + s->n_pending++) % s->capacity] = request;
}

struct bench_request bench_stream_pop_request(struct bench_stream *s)
{
	struct bench_request oldest;

	ASSERT(s->n_pending > 0);
	oldest = s->ring[s->first];
	s->first = (s->first + 1) % s->capacity;
	s->n_pending--;
	return oldest;
}

/* A lane that has moved may be the only work of its new stream, which no response would wake. */
static void wake_stream(struct bench_stream *s)
{
	timer_after_ms(s->conn.env, &s->wake, 0);
}

void bench_request_fail(const struct bench_request *request, int code, struct str message)
{
	struct bench_lane *lane = request->lane;
	struct bench_group *g = lane->stream->group;
	struct bench_run *run = g->run;

	bench_run_handle_error(run, lane->partition, code, message, lane->has_succeeded);
	lane->backoff_end_us = env_mono_us(run->env) + (int64_t)BACKOFF_MS * 1000;
	g->role->retry(request);
	wake_stream(lane->stream);
}

/* ---- streams --------------------------------------------------------------------------------- */

static void send_due(void *stream)
{
	struct bench_stream *s = stream;

	if (s->group->run->phase != BENCH_DONE && bench_conn_prepare_send(&s->conn))
		s->group->role->send(s);
}

static void connect_stream(void *stream)
{
	struct bench_stream *s = stream;
	const struct peer_addr *to = routes_find_broker(cluster_get_routes(s->conn.cli), s->broker);

	bench_conn_open(&s->conn, to ? to : &s->conn.to);
}

/* The requests in flight are repeated, so a broker may get their records twice. */
static void close_stream(struct bench_stream *s, const char *error)
{
	bench_run_count_error(s->group->run, error, s->n_pending);
	bench_conn_close(&s->conn);
	timer_clear(s->conn.env, &s->wake);
	timer_clear(s->conn.env, &s->reconnect);
	while (s->n_pending > 0) {
		struct bench_request request = bench_stream_pop_request(s);

		s->group->role->retry(&request);
		wake_stream(request.lane->stream);
	}
}

static void restart_stream(struct bench_stream *s, const char *error)
{
	bench_run_count_error(s->group->run, error, s->n_pending == 0);
	close_stream(s, error);
	s->group->run->wants_metadata = true;
	timer_after_ms(s->conn.env, &s->reconnect, BACKOFF_MS);
}

static void on_ready(struct bench_conn *c)
{
	struct bench_stream *s = CONTAINER_OF(c, struct bench_stream, conn);

	send_due(s);
	bench_run_advance(s->group->run);
}

static void on_response(struct bench_conn *c, const struct buf *frame)
{
	struct bench_stream *s = CONTAINER_OF(c, struct bench_stream, conn);

	if (s->group->run->phase == BENCH_DONE)
		return;
	arena_reset(&s->group->run->mem);
	if (s->n_pending == 0 || !s->group->role->receive(s, frame))
		restart_stream(s, "MALFORMED_RESPONSE");
	on_ready(c);
}

/* Once the run has begun a refusal is only counted: a broker that is killed during a TLS handshake
 * causes one too. */
static void on_lost(struct bench_conn *c, bool was_ready, const char *refusal)
{
	struct bench_stream *s = CONTAINER_OF(c, struct bench_stream, conn);
	struct bench_run *run = s->group->run;

	if (refusal && !run->result->has_started)
		bench_run_fail(run, CLI_UNREACHABLE, refusal);
	restart_stream(s, was_ready ? "CONNECTION_LOST" : "CONNECTION_FAILED");
}

static void on_flushed(struct bench_conn *c)
{
	struct bench_stream *s = CONTAINER_OF(c, struct bench_stream, conn);

	if (s->group->role->flushed && s->group->run->options->acks == 0) {
		s->group->role->flushed(s);
		on_ready(c);
	}
}

/* ---- placing lanes --------------------------------------------------------------------------- */

static struct bench_stream *open_stream(struct bench_group *g, int32_t broker)
{
	static const struct bench_conn_events events = { on_ready, on_response, on_lost,
							 on_flushed };
	struct bench_stream *s = g->streams;

	while (s->n_lanes > 0)
		s++;
	if (s == g->streams + g->n_streams) {
		g->n_streams++;
		s->group = g;
		s->conn = (struct bench_conn){ g->run->cli, g->run->env, .on = &events };
		heap_init(&s->queue);
		timer_init(&s->wake, send_due, s);
		timer_init(&s->reconnect, connect_stream, s);
	}
	s->broker = broker;
	connect_stream(s);
	return s;
}

/* Every leader gets a connection, even if that makes more than were wanted. */
static struct bench_stream *choose_stream(struct bench_group *g, int32_t broker)
{
	struct bench_stream *best = NULL;
	int32_t n_used = 0;

	for (struct bench_stream *s = g->streams; s < g->streams + g->n_streams; s++) {
		n_used += s->n_lanes > 0;
		if (s->n_lanes > 0 && s->broker == broker && (!best || s->n_lanes < best->n_lanes))
			best = s;
	}
	return best && n_used >= g->n_wanted_streams ? best : open_stream(g, broker);
}

static int32_t get_leader(const struct bench_group *g, const struct bench_lane *lane)
{
	return g->run->cluster->leaders[lane->partition];
}

void bench_group_follow_leaders(struct bench_group *g)
{
	for (struct bench_lane *lane = g->lanes; g->lanes && lane < g->lanes + g->n_lanes; lane++) {
		struct bench_stream *s = lane->stream;

		if (s && s->broker == get_leader(g, lane))
			continue;
		if (s && --s->n_lanes == 0)
			close_stream(s, "LEADER_CHANGED");
		if (s && heap_has(&lane->node))
			heap_remove(&s->queue, &lane->node);
		lane->stream = choose_stream(g, get_leader(g, lane));
		lane->stream->n_lanes++;
		bench_lane_enqueue(lane);
		wake_stream(lane->stream);
	}
}

/* ---- the group ------------------------------------------------------------------------------- */

void bench_group_start(struct bench_group *g, struct bench_run *run, const struct bench_role *role,
		       int32_t n_connections)
{
	int32_t n_partitions = run->cluster->n_partitions;

	*g = (struct bench_group){ .run = run,
				   .role = role,
				   .n_lanes = i32_max(n_connections, n_partitions),
				   .n_wanted_streams = n_connections };
	g->lanes = mem_alloc(sizeof(*g->lanes) * (size_t)g->n_lanes);
	g->streams = mem_alloc(sizeof(*g->streams) * (size_t)g->n_lanes);
	for (int32_t i = 0; i < g->n_lanes; i++) {
		heap_node_init(&g->lanes[i].node);
		g->lanes[i].partition = i % n_partitions;
		g->lanes[i].offset =
			run->options->mode == BENCH_LATENCY ? LIST_LATEST : LIST_EARLIEST;
	}
	bench_group_follow_leaders(g);
}

void bench_group_stop(struct bench_group *g)
{
	for (int32_t i = 0; i < g->n_streams; i++) {
		struct bench_stream *s = &g->streams[i];

		bench_conn_close(&s->conn);
		timer_clear(s->conn.env, &s->wake);
		timer_clear(s->conn.env, &s->reconnect);
		heap_fini(&s->queue);
		mem_free(s->ring);
	}
	for (int32_t i = 0; i < g->n_lanes; i++)
		mem_free(g->lanes[i].retries_us);
	mem_free(g->streams);
	mem_free(g->lanes);
	*g = (struct bench_group){ 0 };
}

int64_t bench_group_check_timeouts(struct bench_group *g)
{
	int64_t oldest_us = 0;

	for (int32_t i = 0; i < g->n_streams; i++) {
		struct bench_stream *s = &g->streams[i];
		int64_t age_us = env_mono_us(s->conn.env);

		if (!s->conn.conn ||
		    (s->conn.is_ready && !s->conn.setup.request && s->n_pending == 0))
			continue;
		age_us -= s->n_pending ? s->ring[s->first].sent_us : s->conn.setup_began_us;
		oldest_us = i64_max(oldest_us, age_us);
		if (age_us > g->run->cli->timeout_ms * 1000)
			restart_stream(s, kerr_name(KERR_REQUEST_TIMED_OUT));
	}
	return oldest_us;
}

void bench_group_resume(struct bench_group *g)
{
	for (int32_t i = 0; i < g->n_lanes; i++)
		bench_lane_enqueue(&g->lanes[i]);
	for (int32_t i = 0; i < g->n_streams; i++)
		send_due(&g->streams[i]);
}

const struct bench_stream *bench_group_find_unready(const struct bench_group *g)
{
	for (int32_t i = 0; i < g->n_lanes; i++) {
		const struct bench_lane *lane = &g->lanes[i];
		bool is_waiting = g->role == &bench_consumer
					  ? lane->offset < 0
					  : lane->n_retries || lane->stream->n_pending;

		if (!lane->stream->conn.is_ready || is_waiting)
			return lane->stream;
	}
	return NULL;
}

bool bench_group_is_idle(const struct bench_group *g)
{
	for (int32_t i = 0; i < g->n_streams; i++)
		if (g->streams[i].n_pending > 0)
			return false;
	for (int32_t i = 0; i < g->n_lanes; i++)
		if (g->lanes[i].n_retries > 0 || g->lanes[i].has_failed)
			return false;
	return true;
}
