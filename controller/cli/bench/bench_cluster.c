/* bench_cluster.c - see bench_cluster.h. */
#include "controller/cli/bench/bench_cluster.h"

#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/link_targets.h"
#include "kafka/create_topics.h"
#include "kafka/delete_topics.h"
#include "kafka/describe_log_dirs.h"

#include <stdio.h>

#define PROBE_MS 2000 /* a paused broker accepts connections, and must not use up the timeout */
#define RETRY_MS 50
#define BROKERS_MAX 10000
#define PARTITIONS_DEFAULT 6
#define REPLICAS_DEFAULT 3
#define RETENTION_SPARE_MS 3600000

/* ---- metadata -------------------------------------------------------------------------------- */

struct bench_broker *bench_cluster_find_broker(const struct bench_cluster *c, int32_t id)
{
	for (int32_t i = 0; i < c->n_brokers && id >= 0; i++)
		if (c->brokers[i].id == id)
			return &c->brokers[i];
	return NULL;
}

static void put_broker(struct bench_cluster *c, int32_t id, struct str host, int32_t port)
{
	struct bench_broker *b = bench_cluster_find_broker(c, id);

	if (!b && c->n_brokers == BROKERS_MAX)
		return;
	if (!b) {
		c->brokers = mem_grow(c->brokers, sizeof(*b) * ((size_t)c->n_brokers + 1));
		b = &c->brokers[c->n_brokers++];
	}
	*b = (struct bench_broker){ .id = id, .addr.port = port };
	snprintf(b->addr.host, sizeof(b->addr.host), "%.*s", (int)host.n, host.n ? host.at : "");
}

struct metadata_request bench_cluster_build_request(const struct bench_cluster *c,
						    struct metadata_request_topic *topic)
{
	*topic = (struct metadata_request_topic){ .name = str_of(c->topic) };
	return (struct metadata_request){ .topics = topic, .n_topics = c->topic != NULL };
}

int32_t bench_cluster_apply_metadata(struct bench_cluster *c, const struct metadata_response *r)
{
	int32_t n_changes = 0;

	c->n_live_brokers = r->n_brokers;
	c->controller_id = r->controller_id;
	for (int32_t i = 0; i < r->n_brokers; i++)
		put_broker(c, r->brokers[i].node_id, r->brokers[i].host, r->brokers[i].port);
	for (int32_t i = 0; r->n_topics == 1 && i < r->topics->n_partitions; i++) {
		const struct metadata_response_partition *p = &r->topics->partitions[i];
		struct bench_partition *known;

		if (p->partition_index < 0 || p->partition_index >= c->n_partitions ||
		    !bench_cluster_find_broker(c, p->leader_id))
			continue;
		known = &c->partitions[p->partition_index];
		if (p->leader_epoch >= 0 && p->leader_epoch < known->leader_epoch)
			continue; /* this broker's metadata is behind */
		n_changes += known->leader != p->leader_id;
		*known = (struct bench_partition){ p->leader_id, p->leader_epoch };
	}
	return n_changes;
}

/* ---- the admin connection -------------------------------------------------------------------- */

static enum err exchange(struct bench_cluster *c, int key, const void *in, void *out,
			 int64_t deadline_ms)
{
	static const struct version_range ranges[] = {
		[API_METADATA] = { 4, 12 },
		[API_CREATE_TOPICS] = { 2, 7 },
		[API_DELETE_TOPICS] = { 1, 5 },
		[API_DESCRIBE_LOG_DIRS] = { 4, 4 },
	};
	const struct kafka_api *api = api_find(key);
	struct kafka_call call = { key, 0, api->request, api->response, in, out };
	enum err e = kafka_choose_version(&c->admin, key, ranges[key], deadline_ms, &call.version);

	return e ? e : kafka_exchange(&c->admin, &call, deadline_ms);
}

/* ERR_DENIED: admin.refusal says why, and another try would not help. */
static enum err open_admin(struct bench_cluster *c, int32_t index, int64_t deadline_ms)
{
	const struct peer_addr *to = &c->brokers[index].addr;
	int version;
	enum err e;

	kafka_close(&c->admin);
	e = kafka_open(&c->admin, c->cli,
		       (struct addr){ cli_z(c->cli, str_of(to->host)), to->port }, deadline_ms);
	if (!e)
		e = kafka_choose_version(&c->admin, API_PRODUCE, (struct version_range){ 3, 12 },
					 deadline_ms, &version);
	if (e == ERR_UNSUPPORTED)
		c->admin.refusal = arena_printf(&c->cli->mem,
						"%s:%d has no version of Produce that weir "
						"supports: is it a broker?",
						to->host, to->port)
					   .at;
	else if (e)
		c->admin.refusal = kafka_refusal(&c->admin);
	if (e || c->admin.refusal)
		kafka_close(&c->admin);
	return c->admin.refusal ? ERR_DENIED : e;
}

/* Tries each address in turn.  While some are only silent, it goes round again and waits longer. */
static enum err open_any(struct bench_cluster *c, int64_t deadline_ms)
{
	enum err e = ERR_TIMEOUT;
	bool is_silent = true;

	for (int64_t probe_ms = PROBE_MS; is_silent && cli_now_ms() < deadline_ms; probe_ms *= 2) {
		is_silent = false;
		for (int32_t i = 0; i < c->n_brokers && cli_now_ms() < deadline_ms; i++) {
			int32_t index = c->next_broker % c->n_brokers;

			c->next_broker = index + 1;
			e = open_admin(c, index, i64_min(deadline_ms, cli_now_ms() + probe_ms));
			if (!e || e == ERR_DENIED)
				return e;
			is_silent |= e == ERR_TIMEOUT;
		}
	}
	return e;
}

/* Repeats the request, on other brokers too, until one responds. */
static enum err call_any(struct bench_cluster *c, int key, const void *in, void *out,
			 int64_t deadline_ms)
{
	enum err e;

	for (;; cli_sleep_ms(RETRY_MS)) {
		e = c->admin.fd >= 0 ? ERR_OK : open_any(c, deadline_ms);
		if (!e && !(e = exchange(c, key, in, out, deadline_ms)))
			return ERR_OK;
		kafka_close(&c->admin);
		if (e == ERR_DENIED || e == ERR_UNSUPPORTED || cli_now_ms() >= deadline_ms)
			return e;
	}
}

/* A cluster with ZooKeeper creates and deletes topics only on this broker. */
static void prefer_controller(struct bench_cluster *c)
{
	const struct bench_broker *b = bench_cluster_find_broker(c, c->controller_id);

	kafka_close(&c->admin);
	if (b)
		c->next_broker = (int32_t)(b - c->brokers);
}

static int fail_call(struct bench_cluster *c, const char *action, enum err e)
{
	const char *hint = "";

	if (c->admin.refusal)
		return cli_fail(c->cli, CLI_UNREACHABLE, "%s: %s", action, c->admin.refusal);
	if (!c->topic && (e == ERR_CLOSED || e == ERR_LIMIT))
		hint = arena_printf(&c->cli->mem,
				    ". Is it a broker, and does it need TLS or SASL (%s)?",
				    client_conf_describe_remedy(c->cli))
			       .at;
	else if (!c->topic)
		hint = ". Give the cluster's address with -b host:port, or start a cluster: weir "
		       "local up";
	return cli_fail(c->cli, e == ERR_UNSUPPORTED ? CLI_FAILED : CLI_UNREACHABLE,
			"%s: %s:%d: %s%s", action, c->admin.to.host ? c->admin.to.host : "",
			c->admin.to.port, err_text(e), hint);
}

int bench_cluster_connect(struct bench_cluster *c, struct cli *cli)
{
	int64_t deadline_ms = cli_now_ms() + cli->timeout_ms;
	struct target targets[TARGETS_MAX];
	struct metadata_request_topic topic;
	struct metadata_request in;
	struct metadata_response out;
	enum err e;
	int n;

	*c = (struct bench_cluster){ .cli = cli, .admin.fd = -1 };
	if (!link_find_targets(cli, targets, &n))
		return CLI_USAGE;
	for (int i = 0; i < n; i++)
		if (!targets[i].is_controller)
			put_broker(c, BENCH_NO_BROKER, str_of(targets[i].addr.host),
				   targets[i].addr.port);
	if (c->n_brokers == 0)
		return cli_fail(cli, CLI_USAGE,
				"weir bench needs a broker, not a controller: use -b host:port");
	in = bench_cluster_build_request(c, &topic);
	if ((e = open_any(c, deadline_ms)) ||
	    (e = call_any(c, API_METADATA, &in, &out, deadline_ms)))
		return fail_call(c, "cannot reach the cluster", e);
	bench_cluster_apply_metadata(c, &out);
	return CLI_OK;
}

void bench_cluster_fini(struct bench_cluster *c)
{
	kafka_close(&c->admin);
	mem_free(c->brokers);
	mem_free(c->partitions);
}

int64_t bench_cluster_measure_free_bytes(struct bench_cluster *c)
{
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms, least = INT64_MAX;
	struct describe_log_dirs_request in = { 0 }; /* of no partitions */
	struct describe_log_dirs_response out;

	for (int32_t i = 0; i < c->n_brokers && cli_now_ms() < deadline_ms; i++) {
		int64_t probe_end_ms = cli_now_ms() + PROBE_MS;

		if (c->brokers[i].id == BENCH_NO_BROKER || open_admin(c, i, probe_end_ms) ||
		    exchange(c, API_DESCRIBE_LOG_DIRS, &in, &out, probe_end_ms))
			continue;
		for (int32_t d = 0; d < out.n_results; d++)
			if (!out.results[d].error_code && out.results[d].usable_bytes >= 0)
				least = i64_min(least, out.results[d].usable_bytes);
	}
	kafka_close(&c->admin);
	return least == INT64_MAX ? -1 : least;
}

/* ---- the topic ------------------------------------------------------------------------------- */

static bool retry_later(struct bench_cluster *c, int code, int64_t deadline_ms)
{
	if (!kerr_retriable(code) || cli_now_ms() + RETRY_MS >= deadline_ms)
		return false;
	if (code == KERR_NOT_CONTROLLER)
		kafka_close(&c->admin); /* the next broker may be the controller */
	cli_sleep_ms(RETRY_MS);
	return true;
}

/* The retention also removes the records of a run that was killed.  The short delay frees the
 * space soon after the deletion, and keeps the topic out of Weir's trash. */
int bench_cluster_create_topic(struct bench_cluster *c, const struct bench_options *o)
{
	struct arena *mem = &c->cli->mem;
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;
	int64_t retention_ms = o->warmup_ms + o->duration_ms + RETENTION_SPARE_MS;
	int32_t replicas = i32_max(1, i32_min(REPLICAS_DEFAULT, c->n_live_brokers));
	struct create_topics_request_config configs[] = {
		{ STR("cleanup.policy"), STR("delete") },
		{ STR("retention.bytes"), STR("268435456") },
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
	const char *action = arena_printf(mem, "create topic %s", c->topic).at;
	enum err e;
	int code;

	prefer_controller(c);
	do {
		e = call_any(c, API_CREATE_TOPICS, &in, &out, deadline_ms);
		c->must_delete_topic = e != ERR_UNSUPPORTED;
		if (e || out.n_topics != 1)
			return fail_call(c, action, e ? e : ERR_CORRUPT);
		code = out.topics->error_code;
	} while (retry_later(c, code, deadline_ms));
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
					    .timeout_ms = PROBE_MS };
	struct delete_topics_response out;
	const char *action =
		arena_printf(&c->cli->mem, "the topic %s may be left; delete it yourself", c->topic)
			.at;
	enum err e;
	int code;

	prefer_controller(c);
	do {
		e = call_any(c, API_DELETE_TOPICS, &in, &out, deadline_ms);
		if (e || out.n_responses != 1)
			return fail_call(c, action, e ? e : ERR_CORRUPT);
		code = out.responses->error_code;
		if (code == KERR_NONE || code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			return CLI_OK;
	} while (retry_later(c, code, deadline_ms));
	return cli_fail_code(c->cli, code, out.responses->error_message, "%s", action);
}

/* Returns Kafka's error code. */
static int take_partitions(struct bench_cluster *c, const struct metadata_response *r,
			   int32_t n_wanted)
{
	const struct metadata_response_topic *t = r->topics;

	if (t->error_code || t->n_partitions < 1)
		return t->error_code ? t->error_code : KERR_LEADER_NOT_AVAILABLE;
	c->n_partitions = n_wanted ? i32_min(n_wanted, t->n_partitions) : t->n_partitions;
	c->replication_factor = i32_max(1, t->partitions->n_replica_nodes);
	c->partitions = mem_grow(c->partitions, sizeof(*c->partitions) * (size_t)c->n_partitions);
	for (int32_t i = 0; i < c->n_partitions; i++)
		c->partitions[i] = (struct bench_partition){ BENCH_NO_BROKER, -1 };
	bench_cluster_apply_metadata(c, r);
	for (int32_t i = 0; i < c->n_partitions; i++)
		if (c->partitions[i].leader == BENCH_NO_BROKER)
			return KERR_LEADER_NOT_AVAILABLE;
	return KERR_NONE;
}

int bench_cluster_load_topic(struct bench_cluster *c, const struct bench_options *o)
{
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;
	const char *action = arena_printf(&c->cli->mem, "describe topic %s", c->topic).at;
	struct metadata_request_topic topic;
	struct metadata_request in = bench_cluster_build_request(c, &topic);
	struct metadata_response out;
	enum err e;
	int code;

	do {
		e = call_any(c, API_METADATA, &in, &out, deadline_ms);
		if (e || out.n_topics != 1)
			return fail_call(c, action, e ? e : ERR_CORRUPT);
		code = take_partitions(c, &out, o->partitions);
	} while ((o->owns_topic || code != KERR_UNKNOWN_TOPIC_OR_PARTITION) &&
		 retry_later(c, code, deadline_ms));
	kafka_close(&c->admin);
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
