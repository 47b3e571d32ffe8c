/* group_request.c - routes each group of a request to the shard that coordinates it. */
#include "broker/api/group/group_request.h"

#include "broker/client/client.h"
#include "broker/client/authz.h"
#include "common/audit/audit.h"
#include "kafka/apis.h"

#define REPLY_BYTES_MAX ((size_t)64 << 20) /* of memory; a list of groups may repeat one */

static bool walk(struct group_request *);
static bool ask_one(struct group_request *);
static void answered(struct coord_request *);
static struct str host_of(struct req *);
static void on_hurry(struct req *);
static void hurry_work(struct call *);
static void hurry_done(struct call *);

struct group_request *group_request_new(struct req *q, int32_t n,
					void (*prepare)(struct group_request *),
					void (*refused)(struct group_request *, enum kerr))
{
	struct group_request *g = ARENA_NEW(q, struct group_request, 1);

	*g = (struct group_request){
		.q = q, .home = COORD_TOPIC, .n = n, .prepare = prepare, .refused = refused
	};
	g->ask = (struct coord_request){
		.version = q->head.api_version,
		.arena = &q->arena,
		.client_id = str_null(q->head.client_id) ? STR("") : q->head.client_id,
		.client_host = host_of(q),
		.principal = authz_applies(q) ? q->caller->who.principal : STR(""),
		.audit = q->audit && q->audit->category == AUDIT_ADMIN ? q->audit : NULL,
		.arrived_us = q->client ? q->at_us : 0,
		.done = answered,
		.arg = g
	};
	return g;
}

/* Kafka writes a member's host with a slash in front, and tools expect it. */
static struct str host_of(struct req *q)
{
	struct str host = q->caller->who.host;
	char *text = arena_must(&q->arena, host.n + 1);

	text[0] = '/';
	if (host.n > 0)
		memcpy(text + 1, host.at, host.n);
	return (struct str){ text, host.n + 1 };
}

enum api_ret group_request_send(struct group_request *g, void (*finish)(struct req *))
{
	g->finish = finish;
	g->q->work = g;
	g->q->hurry = on_hurry;
	return walk(g) ? API_DONE : API_WAIT;
}

/* A coordinator on this very shard answers inside coord_request: a loop, not a recursion.  True:
 * all are answered, and the reply may leave. */
static bool walk(struct group_request *g)
{
	g->is_walking = true;
	for (; g->i < g->n; g->i++) {
		g->is_back = false;
		if (ask_one(g) && !g->is_back) {
			g->is_walking = false;
			return false;
		}
	}
	if (g->then) {
		g->then(g);
		return false;
	}
	if (g->finish)
		g->finish(g->q);
	return true;
}

static bool waits_for_members(const struct req *q)
{
	return q->head.api_key == API_JOIN_GROUP || q->head.api_key == API_SYNC_GROUP;
}

static bool ask_one(struct group_request *g)
{
	const struct image_topic *t = api_topic(g->q, g->home, (struct uuid){ { 0 } });
	struct coord_request *a = &g->ask;
	struct shard *owner;

	g->partition = -1;
	g->prepare(g);
	if (!t) {
		g->refused(g, KERR_COORDINATOR_NOT_AVAILABLE);
		return false;
	}
	if (g->partition < 0 && g->i > 0 && g->q->arena.used_bytes > REPLY_BYTES_MAX) {
		g->refused(g, KERR_INVALID_REQUEST);
		return false;
	}
	a->topic_id = t->id;
	a->partition = g->partition >= 0 ? g->partition : coord_partition_of(a->group, t);
	owner = broker_shard(g->q->shard->broker, t->id, a->partition);
	if (g->q->head.api_key == API_HEARTBEAT || g->q->head.api_key == API_OFFSET_COMMIT ||
	    g->q->head.api_key == API_CONSUMER_GROUP_HEARTBEAT ||
	    g->q->head.api_key == API_SHARE_GROUP_HEARTBEAT)
		client_note_owner(g->q, owner);
	if (a->may_wait || waits_for_members(g->q))
		g->q->timing.idle_max_us = INT64_MAX;
	coord_ask(a, g->q->shard, owner);
	return true;
}

static void answered(struct coord_request *a)
{
	struct group_request *g = a->arg;

	if (!waits_for_members(g->q))
		request_time_note_partition(&g->q->timing, a->delay);
	if (a->error != KERR_NONE)
		g->refused(g, a->error);
	g->is_back = true;
	if (g->is_walking)
		return;
	g->i++;
	if (!walk(g))
		return;
	g->is_over = true;
	if (!g->is_hurrying)
		req_done(g->q);
}

/* The answer may be on its way already; the request stays until both are back. */
static void on_hurry(struct req *q)
{
	struct group_request *g = q->work;

	if (!g->ask.may_wait || !g->ask.call.to)
		return;
	g->is_hurrying = true;
	g->hurry = (struct call){
		.from = q->shard, .to = g->ask.call.to, .work = hurry_work, .done = hurry_done
	};
	call_send(&g->hurry);
}

static void hurry_work(struct call *c)
{
	coord_hurry(&CONTAINER_OF(c, struct group_request, hurry)->ask);
	call_return(c);
}

static void hurry_done(struct call *c)
{
	struct group_request *g = CONTAINER_OF(c, struct group_request, hurry);

	g->is_hurrying = false;
	if (g->is_over)
		req_done(g->q);
}
