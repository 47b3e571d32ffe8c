/* bench_cluster.c - see bench_cluster.h. */
#include "controller/cli/bench/bench_cluster.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/bootstrap.h"
#include "kafka/create_topics.h"
#include "kafka/delete_topics.h"
#include "kafka/init_producer_id.h"

#define SHORT_TIMEOUT_MS 2000
#define PARTITIONS_DEFAULT 6
#define REPLICAS_DEFAULT 3
#define RETENTION_SPARE_MS 3600000

enum { CREATE_VERSION = 7, DELETE_BY_NAME_VERSION = 5, INIT_PRODUCER_VERSION = 4 };

int32_t bench_cluster_apply_metadata(struct bench_cluster *c, const struct metadata_response *r)
{
	struct routes *routes = cluster_get_routes(c->cli);
	int32_t n_changes = 0;

	if (routes_learn_brokers(routes, r))
		routes_learn_leaders(routes, r);
	for (int32_t i = 0; i < c->n_partitions; i++) {
		int32_t leader = routes_find_leader(routes, str_of(c->topic), i);

		if (leader != c->leaders[i] && routes_find_broker(routes, leader)) {
			c->leaders[i] = leader;
			n_changes++;
		}
	}
	return n_changes;
}

void bench_cluster_fini(struct bench_cluster *c)
{
	mem_free(c->leaders);
	mem_free(c->producer_ids);
}

int64_t bench_cluster_measure_free_bytes(struct bench_cluster *c)
{
	struct cluster_parts all = cluster_request_all(
		c->cli, requests_build_describe_log_dirs(false, NULL), SHORT_TIMEOUT_MS);
	int64_t least = INT64_MAX;

	for (int i = 0; i < all.n; i++) {
		const struct describe_log_dirs_response *out = all.v[i].call.out;

		for (int32_t d = 0; !all.v[i].err && d < out->n_results; d++)
			if (!out->results[d].error_code && out->results[d].usable_bytes >= 0)
				least = i64_min(least, out->results[d].usable_bytes);
	}
	return least == INT64_MAX ? -1 : least;
}

/* The topic's name is random, so creating and deleting it are as safe to repeat as a read. */
static bool await_retry(int code, int64_t deadline_ms)
{
	return cluster_await_retry(API_METADATA, code, deadline_ms);
}

/* Repeats the request until a broker responds.  `last_code` is the error of the previous response:
 * a cluster with ZooKeeper creates and deletes topics only on its controller. */
static struct cluster_part send_request(struct cli *cli, struct kafka_call call, int last_code,
					int64_t deadline_ms)
{
	struct cluster_part p;

	do {
		const struct metadata_response *found;

		p = bootstrap_find_broker(cli, deadline_ms);
		if (p.err)
			continue;
		found = p.call.out;
		p = (struct cluster_part){ .to = last_code == KERR_NOT_CONTROLLER
							 ? cluster_find_address(
								   cli, found->controller_id)
							 : p.to,
					   .call = call };
		if (!cluster_send(cli, &p, deadline_ms - cli_now_ms()))
			break;
	} while (!p.is_rejected && p.err != ERR_UNSUPPORTED &&
		 await_retry(KERR_NETWORK_EXCEPTION, deadline_ms));
	return p;
}

static int fail_request(struct cli *cli, const char *action, const struct cluster_part *p)
{
	return cli_fail(cli, p->err == ERR_UNSUPPORTED ? CLI_FAILED : CLI_UNREACHABLE, "%s: %s",
			action, p->err ? p->problem : "the response is malformed");
}

static int32_t choose_replication_factor(const struct routes *routes)
{
	int32_t n_brokers = 0;

	for (int32_t i = 0; i < routes->n; i++)
		n_brokers += routes->v[i].is_listed;
	return i32_max(1, i32_min(REPLICAS_DEFAULT, n_brokers));
}

/* The retention also removes the records of a run that was killed.  The short delay frees the
 * space soon after the deletion, and keeps the topic out of Weir's trash.  The consumers of
 * `weir bench app` must find every record, however far they lag. */
int bench_cluster_create_topic(struct bench_cluster *c, const struct bench_options *o)
{
	struct arena *mem = &c->cli->mem;
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;
	double fill_s = o->backlog_bytes ? (double)o->backlog_bytes / o->record_bytes / o->rate : 0;
	int64_t retention_ms =
		(int64_t)(fill_s * 1000) + o->warmup_ms + o->duration_ms + RETENTION_SPARE_MS;
	int32_t replicas = choose_replication_factor(cluster_get_routes(c->cli));
	struct create_topics_request_config configs[] = {
		{ STR("cleanup.policy"), STR("delete") },
		{ STR("retention.bytes"), str_of(o->mode == BENCH_APP ? "-1" : "268435456") },
		{ STR("segment.bytes"), STR("134217728") },
		{ STR("retention.ms"), arena_printf(mem, "%lld", (long long)retention_ms) },
		{ STR("file.delete.delay.ms"), STR("1000") },
	};
	struct create_topics_request_topic topic = {
		.name = str_of(c->topic),
		.num_partitions = o->partitions ? o->partitions : PARTITIONS_DEFAULT,
		.replication_factor =
			(int16_t)(o->replication_factor ? o->replication_factor : replicas),
		.configs = configs,
		.n_configs = ARRAY_LEN(configs),
	};
	struct create_topics_request in = { .topics = &topic,
					    .n_topics = 1,
					    .timeout_ms = (int32_t)c->cli->timeout_ms };
	struct create_topics_response out;
	struct kafka_call call = requests_make_call(API_CREATE_TOPICS, CREATE_VERSION, &in, &out);
	const char *action = arena_printf(mem, "create topic %s", c->topic).at;
	struct cluster_part p;
	int code = KERR_NONE;

	do {
		p = send_request(c->cli, call, code, deadline_ms);
		c->must_delete_topic = p.err != ERR_UNSUPPORTED;
		if (p.err || out.n_topics != 1)
			return fail_request(c->cli, action, &p);
		code = out.topics->error_code;
	} while (await_retry(code, deadline_ms));
	/* The name is random, so an existing topic comes from an earlier try of this run. */
	if (code == KERR_NONE || code == KERR_TOPIC_ALREADY_EXISTS)
		return CLI_OK;
	c->must_delete_topic = kerr_retriable(code);
	return cli_fail_code(c->cli, code, out.topics->error_message, "%s", action);
}

int bench_cluster_delete_topic(struct bench_cluster *c)
{
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;
	struct str name = str_of(c->topic);
	struct delete_topics_request in = { .topic_names = &name,
					    .n_topic_names = 1,
					    .timeout_ms = SHORT_TIMEOUT_MS };
	struct delete_topics_response out;
	struct kafka_call call =
		requests_make_call(API_DELETE_TOPICS, DELETE_BY_NAME_VERSION, &in, &out);
	const char *action =
		arena_printf(&c->cli->mem, "the topic %s may be left; delete it yourself", c->topic)
			.at;
	struct cluster_part p;
	int code = KERR_NONE;

	do {
		p = send_request(c->cli, call, code, deadline_ms);
		if (p.err || out.n_responses != 1)
			return fail_request(c->cli, action, &p);
		code = out.responses->error_code;
		if (code == KERR_NONE || code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			return CLI_OK;
	} while (await_retry(code, deadline_ms));
	return cli_fail_code(c->cli, code, out.responses->error_message, "%s", action);
}

int bench_cluster_init_producers(struct bench_cluster *c, int32_t n)
{
	static const char action[] = "get a producer id";
	struct init_producer_id_request in = { .transaction_timeout_ms = INT32_MAX,
					       .producer_id = -1,
					       .producer_epoch = -1 };
	struct init_producer_id_response out;
	struct kafka_call call =
		requests_make_call(API_INIT_PRODUCER_ID, INIT_PRODUCER_VERSION, &in, &out);

	c->producer_ids = mem_alloc(sizeof(*c->producer_ids) * (size_t)n);
	for (int32_t i = 0; i < n; i++) {
		int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;

		do {
			struct cluster_part p = send_request(c->cli, call, KERR_NONE, deadline_ms);

			if (p.err)
				return fail_request(c->cli, action, &p);
		} while (await_retry(out.error_code, deadline_ms));
		if (out.error_code)
			return cli_fail_code(c->cli, out.error_code,
					     str_of(kerr_text(out.error_code)), "%s", action);
		c->producer_ids[i] = out.producer_id;
	}
	return CLI_OK;
}

/* Returns Kafka's error code. */
static int take_partitions(struct bench_cluster *c, const struct metadata_response *r,
			   int32_t n_wanted)
{
	const struct metadata_response_topic *t = r->topics;

	if (t->error_code || t->n_partitions < 1)
		return t->error_code ? t->error_code : KERR_LEADER_NOT_AVAILABLE;
	c->n_partitions = n_wanted ? i32_min(n_wanted, t->n_partitions) : t->n_partitions;
	c->topic_id = t->topic_id;
	c->replication_factor = i32_max(1, t->partitions->n_replica_nodes);
	c->leaders = mem_grow(c->leaders, sizeof(*c->leaders) * (size_t)c->n_partitions);
	for (int32_t i = 0; i < c->n_partitions; i++)
		c->leaders[i] = ROUTES_NO_BROKER;
	return bench_cluster_apply_metadata(c, r) == c->n_partitions ? KERR_NONE
								     : KERR_LEADER_NOT_AVAILABLE;
}

int bench_cluster_load_topic(struct bench_cluster *c, const struct bench_options *o)
{
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;
	const char *action = arena_printf(&c->cli->mem, "describe topic %s", c->topic).at;
	struct metadata_response out;
	struct kafka_call call = requests_build_metadata(&c->cli->mem, &c->topic, 1, false, &out);
	struct cluster_part p;
	int code = KERR_NONE;

	do {
		p = send_request(c->cli, call, code, deadline_ms);
		if (p.err || out.n_topics != 1)
			return fail_request(c->cli, action, &p);
		code = take_partitions(c, &out, o->partitions);
	} while ((o->owns_topic || code != KERR_UNKNOWN_TOPIC_OR_PARTITION) &&
		 await_retry(code, deadline_ms));
	if (code)
		return cli_fail_code(c->cli, code, str_of(kerr_text(code)), "%s", action);
	if (out.topics->is_internal && o->mode != BENCH_CONSUME)
		return cli_fail(c->cli, CLI_UNSAFE, "%s is an internal topic: name another one",
				c->topic);
	if (o->partitions > c->n_partitions)
		return cli_fail(c->cli, CLI_USAGE, "--partitions %d: topic %s has only %d",
				o->partitions, c->topic, c->n_partitions);
	return CLI_OK;
}
