/* dispatch.c - see dispatch.h.  Responses are read through their schemas, because Kafka's APIs give
 * the fields that matter here the same names. */
#include "controller/cli/client/dispatch.h"

#include "common/wire/kerr.h"
#include "kafka/describe_producers.h"

#include <stdio.h>

#define MOVE_MS 5000 /* for a move that a broker has reported to finish */
#define LIST_OFFSETS_BATCH 1000
#define PRODUCERS_BATCH 50 /* Weir limits the producers of one response */

void dispatch_warn_silent(struct cli *cli, int32_t broker)
{
	for (int i = 0; i < cli->n_silent_brokers; i++)
		if (cli->silent_brokers[i] == broker)
			return;
	if (cli->n_silent_brokers < CLI_SILENT_MAX)
		cli->silent_brokers[cli->n_silent_brokers++] = broker;
	if (!cli_flag(cli, "saved"))
		fprintf(stderr, "warning: broker %d%s does not respond\n", broker,
			cluster_get_suffix(cli));
}

static int64_t compute_deadline(const struct cli *cli, int64_t ms)
{
	return cli_now_ms() + i64_min(ms, cli->timeout_ms);
}

/* ---- responses ------------------------------------------------------------------------------- */

struct entry { /* a response, or an element of one of its arrays */
	const struct schema *schema;
	const char *at;
};

static const struct schema_row *find_row(struct entry e, const char *name)
{
	for (int i = 0; i < e.schema->n_rows; i++)
		if (strcmp(e.schema->rows[i].name, name) == 0)
			return &e.schema->rows[i];
	return NULL;
}

static const void *get_field(struct entry e, const char *name)
{
	const struct schema_row *row = find_row(e, name);

	ASSERT(row);
	return e.at + row->at;
}

/* False: past the end of the array. */
static bool get_element(struct entry e, const char *array, int32_t i, struct entry *out)
{
	const struct schema_row *row = find_row(e, array);
	const char *const *first = get_field(e, array);
	int32_t n;

	ASSERT(row && row->is_array && row->sub);
	memcpy(&n, e.at + row->n_at, sizeof(n));
	if (i >= n)
		return false;
	*out = (struct entry){ row->sub, *first + (size_t)i * row->sub->size };
	return true;
}

/* Without a code of its own, an entry repeats a coordinator's error in each of its elements. */
static int find_error(struct entry e)
{
	struct entry first;

	if (find_row(e, "error_code"))
		return *(const int16_t *)get_field(e, "error_code");
	for (int i = 0; i < e.schema->n_rows; i++)
		if (e.schema->rows[i].sub && get_element(e, e.schema->rows[i].name, 0, &first))
			return find_error(first);
	return KERR_NONE;
}

static int get_outcome(const struct cluster_part *part)
{
	return part->err ? KERR_NETWORK_EXCEPTION
			 : find_error((struct entry){ part->call.out_schema, part->call.out });
}

/* ---- coordinators ---------------------------------------------------------------------------- */

bool dispatch_is_coordinator_moving(int error)
{
	return error == KERR_NOT_COORDINATOR || error == KERR_COORDINATOR_NOT_AVAILABLE ||
	       error == KERR_COORDINATOR_LOAD_IN_PROGRESS;
}

int dispatch_find_coordinator(struct cli *cli, enum coordinator_kind kind, const char *key,
			      struct coordinator **out)
{
	*out = coordinator_new(cli, kind, str_of(key));
	coordinator_find_all(cli, out, 1);
	return coordinator_check_found(cli, *out);
}

static enum routes_action choose_action(const struct cluster_part *p, bool may_repeat)
{
	int error = p->err && (may_repeat || !p->is_sent) ? KERR_NOT_COORDINATOR : get_outcome(p);

	if (p->is_rejected || (!p->err && !dispatch_is_coordinator_moving(error)))
		return ROUTES_DONE;
	return routes_classify_error(p->call.key, error);
}

struct coordinator_round {
	struct coordinator_request **pending;
	struct cluster_parts parts; /* one for each pending request */
	struct coordinator **moved;
	int n_moved;
};

/* Keeps the requests that may be sent again. */
static void send_round(struct cli *cli, struct coordinator_round *r, int64_t timeout_ms)
{
	int n = r->parts.n;

	for (int i = 0; i < n; i++)
		r->parts.v[i] = (struct cluster_part){ .broker = r->pending[i]->to->id,
						       .call = r->pending[i]->call };
	cluster_send_each(cli, &r->parts, timeout_ms);
	r->parts.n = r->n_moved = 0;
	for (int i = 0; i < n; i++) {
		enum routes_action action =
			choose_action(&r->parts.v[i], r->pending[i]->may_repeat);

		r->pending[i]->err = r->parts.v[i].err;
		if (action == ROUTES_DONE || action == ROUTES_FAIL)
			continue;
		if (action != ROUTES_RETRY)
			r->moved[r->n_moved++] = r->pending[i]->to;
		r->pending[r->parts.n] = r->pending[i];
		r->parts.v[r->parts.n++] = r->parts.v[i];
	}
}

/* Drops the requests whose coordinator is still the broker that did not respond. */
static void reroute_round(struct cli *cli, struct coordinator_round *r)
{
	int n = r->parts.n;

	coordinator_find_all(cli, r->moved, r->n_moved);
	r->parts.n = 0;
	for (int i = 0; i < n; i++)
		if (!r->pending[i]->err || r->pending[i]->to->id != r->parts.v[i].broker)
			r->pending[r->parts.n++] = r->pending[i];
}

void dispatch_to_each_coordinator(struct cli *cli, struct coordinator_request *v, int n,
				  int64_t timeout_ms)
{
	size_t capacity = (size_t)n + 1;
	struct coordinator_round r = {
		.pending = arena_must(&cli->mem, capacity * sizeof(*r.pending)),
		.parts = { .v = arena_must(&cli->mem, capacity * sizeof(*r.parts.v)), .n = n },
		.moved = arena_must(&cli->mem, capacity * sizeof(*r.moved)),
	};

	for (int i = 0; i < n; i++) {
		r.pending[i] = &v[i];
		if (!v[i].call.out)
			v[i].call.out = schema_new(v[i].call.out_schema, &cli->mem, 1);
	}
	for (int64_t deadline_ms = 0; r.parts.n > 0; reroute_round(cli, &r)) {
		send_round(cli, &r, timeout_ms);
		if (!deadline_ms)
			deadline_ms = compute_deadline(cli, MOVE_MS);
		if (r.parts.n == 0 ||
		    !cluster_await_retry(v->call.key, KERR_NOT_COORDINATOR, deadline_ms))
			break;
	}
}

enum err dispatch_to_coordinator(struct cli *cli, struct coordinator *c, struct kafka_call call,
				 int64_t timeout_ms)
{
	struct coordinator_request request = { .to = c, .call = call };

	dispatch_to_each_coordinator(cli, &request, 1, timeout_ms);
	return request.err;
}

struct cluster_parts dispatch_to_coordinators(struct cli *cli, struct kafka_call call,
					      int64_t timeout_ms)
{
	struct cluster_parts all = cluster_request_all(cli, call, timeout_ms);
	int64_t deadline_ms = compute_deadline(cli, i64_min(MOVE_MS, timeout_ms));

	all.n_failed = 0;
	for (int i = 0; i < all.n; i++) {
		struct cluster_part *p = &all.v[i];

		while (dispatch_is_coordinator_moving(get_outcome(p)) &&
		       cluster_await_retry(call.key, get_outcome(p), deadline_ms))
			p->err = cluster_request(cli, p->broker, p->call, timeout_ms);
		if (!p->err && (p->refusal = (int16_t)get_outcome(p)))
			p->err = ERR_INVALID;
		all.n_failed += p->err != ERR_OK;
	}
	return all;
}

/* ---- partitions ------------------------------------------------------------------------------ */

struct task_batch { /* the tasks of one request */
	struct partition_task **v;
	int n;
	int next; /* where a search starts, because most responses keep the request's order */
};

void dispatch_add_task(struct cli *cli, struct partition_tasks *all, struct str topic,
		       int32_t partition, int32_t replica, int64_t position)
{
	all->v = cli_grow_array(cli, all->v, all->n, sizeof(*all->v));
	all->v[all->n++] = (struct partition_task){
		.query = { .topic = topic,
			   .partition = partition,
			   .position = position,
			   .leader_epoch = -1 },
		.replica = replica,
	};
}

static void finish_task(struct task_batch *batch, struct entry topic, struct entry partition)
{
	const struct str *name = get_field(topic, "name");
	const int32_t *index = get_field(partition, "partition_index");

	for (int i = 0; i < batch->n; i++) {
		struct partition_task *t = batch->v[batch->next];

		batch->next = (batch->next + 1) % batch->n;
		if (t->query.partition == *index && str_eq(t->query.topic, *name)) {
			t->error = find_error(partition);
			t->result = t->error ? NULL : partition.at;
			return;
		}
	}
}

static void finish_batch(struct task_batch *batch, const struct cluster_part *part)
{
	struct entry response = { part->call.out_schema, part->call.out }, topic, partition;

	for (int32_t i = 0; !part->err && get_element(response, "topics", i, &topic); i++)
		for (int32_t k = 0; get_element(topic, "partitions", k, &partition); k++)
			finish_task(batch, topic, partition);
}

static void send_pending(struct cli *cli, struct partition_tasks *all,
			 const struct partition_api *api, const void *arg, int64_t timeout_ms)
{
	struct partition_task **unused = arena_must(&cli->mem, (size_t)all->n * sizeof(*unused));
	struct cluster_parts parts = { 0 };
	struct task_batch *batches = NULL;

	for (struct partition_task *first = all->v, *end = first + all->n; first < end; first++) {
		struct task_batch batch = { .v = unused };
		struct partition_query *queries;
		struct kafka_call call;

		if (!first->is_pending || first->broker < 0)
			continue;
		for (struct partition_task *t = first; t < end && batch.n < api->batch_max; t++)
			if (t->is_pending && t->broker == first->broker && t->arg == first->arg)
				batch.v[batch.n++] = t;
		unused += batch.n;
		queries = arena_must(&cli->mem, (size_t)batch.n * sizeof(*queries));
		for (int i = 0; i < batch.n; i++) {
			queries[i] = batch.v[i]->query;
			batch.v[i]->is_pending = false;
			batch.v[i]->error = KERR_NETWORK_EXCEPTION;
		}
		call = api->build(cli, queries, batch.n, first->arg ? first->arg : arg);
		batches = cli_grow_array(cli, batches, parts.n, sizeof(*batches));
		batches[parts.n] = batch;
		cluster_add_part(cli, &parts, first->broker, call);
	}
	cluster_send_each(cli, &parts, timeout_ms);
	for (int i = 0; batches && i < parts.n; i++)
		finish_batch(&batches[i], &parts.v[i]);
}

static bool needs_leader(const struct partition_task *t, enum api_key key)
{
	if (t->replica != DISPATCH_LEADER)
		return false;
	return t->error == KERR_NOT_LEADER_OR_FOLLOWER || t->error == KERR_LEADER_NOT_AVAILABLE ||
	       t->error == KERR_OFFSET_NOT_AVAILABLE ||
	       (t->error == KERR_NETWORK_EXCEPTION && routes_is_repeatable((int)key));
}

/* Looks up the leaders of failed tasks again.  False: no task is worth another attempt. */
static bool reroute_tasks(struct cli *cli, struct partition_tasks *all, enum api_key key,
			  int64_t timeout_ms)
{
	bool waits = all->leader_wait_ms > 0, has_pending = false;
	const char **topics = NULL;
	int n = 0;

	for (struct partition_task *t = all->v; t < all->v + all->n; t++) {
		t->is_pending = needs_leader(t, key) && (waits || t->broker >= 0);
		if (t->is_pending && (n == 0 || !str_eq(str_of(topics[n - 1]), t->query.topic))) {
			topics = cli_grow_array(cli, topics, n, sizeof(*topics));
			topics[n++] = cli_z(cli, t->query.topic);
		}
	}
	if (n == 0 || cli_flag(cli, "saved"))
		return false;
	(void)cluster_load_metadata(cli, topics, n, i64_min(timeout_ms, MOVE_MS));
	for (struct partition_task *t = all->v; t < all->v + all->n; t++) {
		int32_t leader = cluster_find_leader(cli, t->query.topic, t->query.partition);
		bool is_down =
			leader < 0 || (leader == t->broker && t->error == KERR_NETWORK_EXCEPTION);

		t->is_pending &= waits || !is_down;
		if (t->is_pending)
			t->broker = leader;
		has_pending |= t->is_pending;
	}
	return has_pending;
}

void dispatch_to_partitions(struct cli *cli, struct partition_tasks *all,
			    const struct partition_api *api, const void *arg, int64_t timeout_ms)
{
	int64_t retry_ms = i64_max(all->leader_wait_ms, i64_min(MOVE_MS, timeout_ms));
	int64_t deadline_ms = 0;

	if (all->n == 0)
		return;
	for (struct partition_task *t = all->v; t < all->v + all->n; t++) {
		t->broker = t->replica;
		if (t->replica == DISPATCH_LEADER)
			t->broker = cluster_find_leader(cli, t->query.topic, t->query.partition);
		t->error = KERR_LEADER_NOT_AVAILABLE;
		t->result = NULL;
		t->is_pending = true;
	}
	while (!api->may_send || api->may_send(cli, arg)) {
		send_pending(cli, all, api, arg, timeout_ms);
		if (!deadline_ms)
			deadline_ms = compute_deadline(cli, retry_ms);
		if (!reroute_tasks(cli, all, api->key, timeout_ms) ||
		    !cluster_await_retry((int)api->key, KERR_NOT_LEADER_OR_FOLLOWER, deadline_ms))
			break;
	}
	for (const struct partition_task *t = all->v; t < all->v + all->n; t++)
		if (t->error == KERR_NETWORK_EXCEPTION && t->broker >= 0)
			dispatch_warn_silent(cli, t->broker);
}

static struct kafka_call build_list_offsets(struct cli *cli, const struct partition_query *v, int n,
					    const void *limit)
{
	return requests_build_list_offsets(&cli->mem, v, n, *(const enum read_limit *)limit, NULL);
}

void dispatch_list_offsets(struct cli *cli, struct partition_tasks *all, enum read_limit limit,
			   int64_t timeout_ms)
{
	static const struct partition_api api = { API_LIST_OFFSETS, LIST_OFFSETS_BATCH,
						  build_list_offsets, NULL };

	dispatch_to_partitions(cli, all, &api, &limit, timeout_ms);
}

void dispatch_find_times(struct cli *cli, struct partition_tasks *all)
{
	static const struct partition_api api = { API_LIST_OFFSETS, 1, build_list_offsets, NULL };
	static const enum read_limit limit = UP_TO_HIGH_WATERMARK;

	dispatch_to_partitions(cli, all, &api, &limit, CLUSTER_REQUEST_MS);
}

int64_t dispatch_get_offset(const struct partition_task *t)
{
	const struct list_offsets_response_partition *found = t->result;

	return found ? found->offset : -1;
}

static struct kafka_call build_describe_producers(struct cli *cli, const struct partition_query *v,
						  int n, const void *arg)
{
	struct describe_producers_request *in = arena_must(&cli->mem, sizeof(*in));
	int32_t *numbers = arena_must(&cli->mem, (size_t)n * sizeof(*numbers));

	(void)arg;
	in->topics = schema_new(&describe_producers_request_topic_schema, &cli->mem, n);
	for (int i = 0; i < n; i++) {
		numbers[i] = v[i].partition;
		if (i == 0 || !str_eq(v[i].topic, v[i - 1].topic))
			in->topics[in->n_topics++] =
				(struct describe_producers_request_topic){ v[i].topic, &numbers[i],
									   0 };
		in->topics[in->n_topics - 1].n_partition_indexes++;
	}
	return requests_make_call(API_DESCRIBE_PRODUCERS, 0, in, NULL);
}

void dispatch_describe_producers(struct cli *cli, struct partition_tasks *all)
{
	static const struct partition_api api = { API_DESCRIBE_PRODUCERS, PRODUCERS_BATCH,
						  build_describe_producers, NULL };

	dispatch_to_partitions(cli, all, &api, NULL, CLUSTER_REQUEST_MS);
}
