/* state_client.c - routes operations to their coordinators, and retries them.
 *
 *   send -> queue -> dispatch -> a call to a shard, or a request to a broker -> finish -> done
 *                       ^---------------------- pause --------------------------'
 *
 * An operation is copied, because its caller may cancel it while another shard reads it.  Retries
 * have a connection of their own: responses come in order, and those of a stalled coordinator
 * would otherwise hold up all others of its broker. */
#include "broker/coord/share/state_client.h"

#include "broker/coord/connections.h"
#include "broker/coord/share/state_wire.h"
#include "broker/coord/share/states.h"
#include "broker/coord/topic_creation.h"
#include "broker/shard/base/shard.h"
#include "common/env/nudge.h"
#include "kafka/apis.h"

#define PAUSE_MIN_MS 5
#define PAUSE_MAX_MS 100
#define SERVE_MS (CONNECTIONS_SILENCE_MS - 500)
#define REQUEST_OPS_MAX 1000
#define REQUEST_RANGES_MAX 200000
#define OPEN_REQUESTS_MAX 32 /* that one dispatch fills at a time */
#define GROUP_BYTES_MAX INT16_MAX
#define DECODED_BYTES_MAX ((size_t)256 << 20)
#define ARENA_BYTES_MAX (4 * DECODED_BYTES_MAX)

struct share_state_pending {
	struct list node;   /* in the queue or in a request */
	struct list in_all; /* of the client */
	struct share_state_client *client;
	struct share_state_op *op; /* the caller's; NULL: cancelled or timed out */
	struct share_state_call call;
	struct str key;
	struct timer deadline, pause;
	int32_t pause_ms; /* 0: this is the first attempt */
	bool is_in_flight, is_local_only;
	struct state_range ranges[]; /* the key follows them */
};
struct remote_request {
	struct list node; /* of the client */
	struct share_state_client *client;
	struct peer_call call;
	struct list pendings;
	int32_t broker, n_ops, n_ranges;
};
struct share_state_client {
	struct shard *shard;
	struct connections *connections;
	struct list all, queue, requests;
	struct nudge dispatch;
	struct topic_creation creation;
	struct arena scratch;
};

/* ---- results --------------------------------------------------------------------------------- */

static void free_pending(struct share_state_pending *p)
{
	timer_clear(p->client->shard->env, &p->deadline);
	timer_clear(p->client->shard->env, &p->pause);
	list_remove(&p->node);
	list_remove(&p->in_all);
	mem_free(p->call.read);
	mem_free(p);
}

void share_state_cancel(struct share_state_op *op)
{
	struct share_state_pending *p = op->pending;

	if (!p)
		return;
	op->pending = NULL;
	p->op = NULL;
	timer_clear(p->client->shard->env, &p->deadline);
	if (!p->is_in_flight)
		free_pending(p);
}

static void on_deadline(void *arg)
{
	struct share_state_op *op = ((struct share_state_pending *)arg)->op;

	share_state_cancel(op);
	op->error = KERR_COORDINATOR_NOT_AVAILABLE;
	op->message = NULL;
	op->done(op);
}

static void enqueue(void *arg)
{
	struct share_state_pending *p = arg;

	list_push_back(&p->client->queue, &p->node);
	nudge_send(p->client->shard->env, &p->client->dispatch);
}

/* The coordinator's metadata may lag behind this broker's. */
static bool is_retriable(const struct share_state_pending *p, enum kerr e)
{
	const struct image *im = p->client->shard->image;
	const struct image_topic *t;

	if (e != KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return e == KERR_COORDINATOR_NOT_AVAILABLE || e == KERR_NOT_COORDINATOR ||
		       e == KERR_COORDINATOR_LOAD_IN_PROGRESS;
	t = image_topic_by_id(im, p->call.op.topic_id);
	return t && p->call.op.partition < t->n_partitions;
}

static void copy_results(struct share_state_op *op, const struct share_state_op *from)
{
	int64_t n_complete = 0;

	op->state_epoch = from->state_epoch;
	op->start_offset = from->start_offset;
	if (op->verb == SHARE_STATE_SUMMARIZE) {
		op->leader_epoch = from->leader_epoch;
		op->n_complete = from->n_complete;
		return;
	}
	op->ranges = from->ranges;
	op->n_ranges = from->n_ranges;
	for (const struct state_range *r = from->ranges; r && r != op->ranges + op->n_ranges; r++)
		if (record_state_is_final(r->state))
			n_complete += i64_min(r->last - r->first, INT32_MAX) + 1;
	op->n_complete = (int32_t)i64_min(n_complete, INT32_MAX); /* the response lacks it */
}

/* `result` is needed only for a READ or SUMMARIZE that succeeded. */
static void finish_attempt(struct share_state_pending *p, enum kerr e,
			   const struct share_state_op *result)
{
	struct share_state_op *op = p->op;

	list_remove(&p->node);
	p->is_in_flight = false;
	if (op && !p->is_local_only && is_retriable(p, e)) {
		p->pause_ms = i32_min(i32_max(2 * p->pause_ms, PAUSE_MIN_MS), PAUSE_MAX_MS);
		timer_after_ms(p->client->shard->env, &p->pause, p->pause_ms);
		return;
	}
	if (op) {
		op->pending = NULL;
		op->error = e;
		op->message = result ? result->message : NULL;
		if (e == KERR_NONE && result &&
		    (op->verb == SHARE_STATE_READ || op->verb == SHARE_STATE_SUMMARIZE))
			copy_results(op, result);
		op->done(op);
	}
	free_pending(p);
}

/* ---- a coordinator on this broker ------------------------------------------------------------ */

static void on_local_result(struct coord_request *request)
{
	struct share_state_pending *p =
		CONTAINER_OF(request, struct share_state_pending, call.request);

	finish_attempt(p, request->error, &p->call.op);
}

static void send_local(struct share_state_pending *p, const struct image_topic *t,
		       int32_t partition)
{
	struct shard *s = p->client->shard;

	p->call.request = (struct coord_request){ .topic_id = t->id,
						  .partition = partition,
						  .work = coord_serve_share_state,
						  .group = p->key,
						  .done = on_local_result };
	coord_ask(&p->call.request, s, broker_shard(s->broker, t->id, partition));
}

/* ---- a coordinator on another broker --------------------------------------------------------- */

static struct share_state_pending *get_first_pending(const struct list *l)
{
	return LIST_FIRST(l, struct share_state_pending, node);
}

static const struct share_state_op *read_results(struct remote_request *r, struct reader *in,
						 struct arena *a)
{
	const struct kafka_api *api =
		state_wire_get_api(get_first_pending(&r->pendings)->call.op.verb);
	void *response = schema_new(api->response, a, 1);
	const struct share_state_op *results;
	int32_t n;

	a->max_bytes = DECODED_BYTES_MAX;
	if (schema_decode(api->response, api->max, in, a, response))
		return NULL;
	a->max_bytes = ARENA_BYTES_MAX;
	results = state_wire_read(api->response, response, r->n_ops, a, &n);
	return n == r->n_ops ? results : NULL;
}

/* `done` only queues new operations, so nothing else uses the scratch arena meanwhile. */
static void on_response(struct peer_call *call, enum err e, struct reader *in)
{
	struct remote_request *r = CONTAINER_OF(call, struct remote_request, call);
	struct arena *a = &r->client->scratch;
	const struct share_state_op *results = e ? NULL : read_results(r, in, a);
	struct share_state_pending *p;

	for (int32_t i = 0; (p = get_first_pending(&r->pendings)); i++)
		if (results && uuid_eq(results[i].topic_id, p->call.op.topic_id) &&
		    results[i].partition == p->call.op.partition)
			finish_attempt(p, results[i].error, &results[i]);
		else
			finish_attempt(p, KERR_COORDINATOR_NOT_AVAILABLE, NULL);
	arena_reset(a);
	list_remove(&r->node);
	mem_free(r);
}

static void send_request(struct remote_request *r)
{
	struct share_state_client *c = r->client;
	const struct share_state_pending *first = get_first_pending(&r->pendings);
	const struct kafka_api *api = state_wire_get_api(first->call.op.verb);
	struct share_state_op *ops = arena_must(&c->scratch, sizeof(*ops) * (size_t)r->n_ops);
	void *request = schema_new(api->request, &c->scratch, 1);
	int32_t n = 0;

	LIST_FOR (p, &r->pendings, struct share_state_pending, node)
		ops[n++] = p->call.op;
	state_wire_fill(api->request, request, ops, n, &c->scratch);
	r->call =
		(struct peer_call){ .done = on_response,
				    .timeout_ms = c->shard->broker->conf->share_write_timeout_ms };
	peer_send(
		connections_get(c->connections, r->broker,
				first->pause_ms > 0 ? LINE_OF_SHARE_RETRIES : LINE_OF_SHARE_STATE),
		&r->call, api->key, api->max, request);
	arena_reset(&c->scratch);
}

static bool fits_request(const struct remote_request *r, const struct share_state_pending *p,
			 int32_t broker)
{
	const struct share_state_pending *first = get_first_pending(&r->pendings);

	return r->broker == broker && r->n_ops < REQUEST_OPS_MAX &&
	       r->n_ranges < REQUEST_RANGES_MAX && first->call.op.verb == p->call.op.verb &&
	       (first->pause_ms > 0) == (p->pause_ms > 0) &&
	       str_eq(first->call.op.group, p->call.op.group);
}

/* ---- dispatching ----------------------------------------------------------------------------- */

struct open_requests {
	struct remote_request *v[OPEN_REQUESTS_MAX];
	int n;
};

static void send_requests(struct open_requests *open)
{
	for (int i = 0; i < open->n; i++)
		send_request(open->v[i]);
	open->n = 0;
}

static void add_to_request(struct open_requests *open, struct share_state_pending *p,
			   int32_t broker)
{
	struct remote_request *r = NULL;

	for (int i = 0; !r && i < open->n; i++)
		if (fits_request(open->v[i], p, broker))
			r = open->v[i];
	if (!r) {
		if (open->n == OPEN_REQUESTS_MAX)
			send_requests(open);
		r = open->v[open->n++] = mem_alloc(sizeof(*r));
		r->client = p->client;
		r->broker = broker;
		list_init(&r->pendings);
		list_push_back(&p->client->requests, &r->node);
	}
	list_push_back(&r->pendings, &p->node);
	r->n_ops++;
	r->n_ranges += p->call.op.n_ranges;
}

static void handle_missing_topic(struct share_state_pending *p)
{
	static const struct share_state_op none = { .leader_epoch = -1,
						    .n_complete = -1,
						    .start_offset = -1 };
	struct share_state_client *c = p->client;
	enum share_state_verb verb = p->call.op.verb;

	if (verb == SHARE_STATE_SUMMARIZE && !p->is_local_only && c->shard->image) {
		finish_attempt(p, KERR_NONE, &none);
		return;
	}
	if ((verb == SHARE_STATE_INITIALIZE || verb == SHARE_STATE_DELETE) && !p->is_local_only &&
	    topic_creation_begin(&c->creation, c->shard))
		topic_creation_send(
			&c->creation,
			topic_creation_of_coordinators(&c->creation.arena, c->shard, SHARE_TOPIC));
	finish_attempt(p, KERR_NOT_COORDINATOR, NULL);
}

static void route_pending(struct open_requests *open, struct share_state_pending *p)
{
	const struct shard *s = p->client->shard;
	const struct image_topic *t = s->image ? image_topic_named(s->image, SHARE_TOPIC) : NULL;
	const struct share_state_op *op = &p->call.op;
	int32_t partition = t ? coord_partition_of(p->key, t) : -1;
	int32_t leader = t ? image_partition(t, partition)->leader : -1;

	p->is_in_flight = true;
	if (op->group.n == 0 || op->group.n > GROUP_BYTES_MAX || op->partition < 0)
		finish_attempt(p, KERR_INVALID_REQUEST,
			       &(struct share_state_op){
				       .message = "The group id or the partition is invalid." });
	else if (!t)
		handle_missing_topic(p);
	else if (leader == s->broker->conf->node_id)
		send_local(p, t, partition);
	else if (leader < 0 || p->is_local_only || s->is_stopping)
		finish_attempt(p, KERR_NOT_COORDINATOR, NULL);
	else
		add_to_request(open, p, leader);
}

/* Operations that a `done` sends meanwhile wait for the next dispatch. */
static void dispatch_queue(struct nudge *n)
{
	struct share_state_client *c = CONTAINER_OF(n, struct share_state_client, dispatch);
	struct open_requests open = { .n = 0 };
	struct share_state_pending *p;
	struct list due;

	list_insert_before(&c->queue, &due);
	list_remove(&c->queue);
	while ((p = get_first_pending(&due))) {
		list_remove(&p->node);
		route_pending(&open, p);
	}
	send_requests(&open);
}

static void submit_op(struct shard *s, struct share_state_op *op, bool is_local_only)
{
	int32_t n_ranges = op->verb == SHARE_STATE_WRITE ? op->n_ranges : 0;
	size_t ranges_bytes = sizeof(*op->ranges) * (size_t)n_ranges;
	struct share_state_pending *p =
		mem_alloc(sizeof(*p) + ranges_bytes + op->group.n + SHARE_KEY_EXTRA_BYTES);

	p->client = s->share_state_client;
	p->op = op;
	p->is_local_only = is_local_only;
	p->key = share_state_format_key((char *)p->ranges + ranges_bytes, op->group, op->topic_id,
					op->partition);
	if (n_ranges > 0)
		memcpy(p->ranges, op->ranges, ranges_bytes);
	p->call.op = *op;
	p->call.op.group.at = p->key.at;
	p->call.op.ranges = p->ranges;
	p->call.op.n_ranges = n_ranges;
	p->call.op.message = NULL;
	op->pending = p;
	timer_init(&p->pause, enqueue, p);
	timer_init(&p->deadline, on_deadline, p);
	timer_after_ms(s->env, &p->deadline,
		       is_local_only ? SERVE_MS : s->broker->conf->share_write_timeout_ms);
	list_push_back(&p->client->all, &p->in_all);
	enqueue(p);
}

void share_state_send(struct shard *s, struct share_state_op *op)
{
	submit_op(s, op, false);
}

void share_state_send_local(struct shard *s, struct share_state_op *op)
{
	submit_op(s, op, true);
}

/* ---- with the shard -------------------------------------------------------------------------- */

void share_state_client_start(struct shard *s)
{
	struct share_state_client *c = s->share_state_client = mem_alloc(sizeof(*c));

	c->shard = s;
	c->connections = connections_new(s, "share", CONNECTIONS_SILENCE_MS);
	list_init(&c->all);
	list_init(&c->queue);
	list_init(&c->requests);
	nudge_init(&c->dispatch, dispatch_queue);
	topic_creation_init(&c->creation);
	arena_init(&c->scratch, ARENA_BYTES_MAX);
}

void share_state_client_stop(struct shard *s)
{
	struct share_state_client *c = s->share_state_client;
	struct share_state_pending *p;
	struct list open;

	list_insert_before(&c->all, &open);
	list_remove(&c->all);
	while ((p = LIST_FIRST(&open, struct share_state_pending, in_all))) {
		list_remove(&p->in_all);
		list_push_back(&c->all, &p->in_all);
		if (p->op)
			on_deadline(p);
	}
}

void share_state_client_free(struct shard *s)
{
	struct share_state_client *c = s->share_state_client;

	connections_free(c->connections);
	LIST_FOR (p, &c->all, struct share_state_pending, in_all)
		free_pending(p);
	LIST_FOR (r, &c->requests, struct remote_request, node)
		mem_free(r);
	topic_creation_fini(&c->creation);
	arena_fini(&c->scratch);
	mem_free(c);
	s->share_state_client = NULL;
}
