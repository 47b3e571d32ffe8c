/* verify_cluster.c - see verify_cluster.h. */
#include "controller/cli/mirror/verify_cluster.h"

#include "common/wire/kerr.h"
#include "controller/cli/mirror/cluster_probe.h"
#include "kafka/apis.h"
#include "kafka/metadata.h"

#include <stdarg.h>
#include <stdio.h>

#define BROKERS_MAX 4096
#define PAUSE_MS 200
#define BRIEF_MS 1000 /* the timeout after the first one has passed */

enum { METADATA_VERSION = 11, DESCRIBE_CONFIGS_VERSION = 2 };

void verify_cluster_init(struct verify_cluster *c, const struct cli *owner, const char *name)
{
	*c = (struct verify_cluster){ .cli = *owner, .name = name };
	c->cli.link = NULL;
	arena_init(&c->cli.mem, owner->mem.max_bytes);
}

void verify_cluster_fini(struct verify_cluster *c)
{
	for (int32_t i = 0; i < c->n_brokers; i++) {
		kafka_close(&c->brokers[i]->connection);
		mem_free(c->brokers[i]);
	}
	mem_free(c->brokers);
	mem_free(c->leaders);
	arena_fini(&c->cli.mem);
}

/* ---- failures -------------------------------------------------------------------------------- */

printf_like(3, 4) static bool fail(struct verify_cluster *c, int code, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(c->why, sizeof(c->why), format, ap);
	va_end(ap);
	c->code = code;
	c->is_final = code != CLI_UNREACHABLE;
	return false;
}

bool verify_cluster_check_io(struct verify_cluster *c, struct kafka *k, enum err e)
{
	const char *refusal = e ? kafka_refusal(k) : NULL;

	if (!e)
		return true;
	kafka_close(k);
	if (refusal) {
		(void)fail(c, e == ERR_DENIED ? CLI_DENIED : CLI_UNREACHABLE, "%s: %s", c->name,
			   refusal);
		c->is_final = true;
		return false;
	}
	return fail(c, CLI_UNREACHABLE, "%s does not respond at %s:%d: %s", c->name, k->to.host,
		    k->to.port, err_text(e));
}

bool verify_cluster_check_code(struct verify_cluster *c, int error_code, const char *operation)
{
	if (error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return fail(c, CLI_DENIED, "%s denies %s on this topic", c->name, operation);
	return !error_code || fail(c, kerr_retriable(error_code) ? CLI_UNREACHABLE : CLI_PARTLY,
				   "%s responds with %s", c->name, kerr_name(error_code));
}

/* ---- brokers --------------------------------------------------------------------------------- */

static struct verify_broker *find_broker(const struct verify_cluster *c, int32_t id)
{
	for (int32_t i = 0; id != VERIFY_ANY_BROKER && i < c->n_brokers; i++)
		if (c->brokers[i]->id == id)
			return c->brokers[i];
	return NULL;
}

static void learn_broker(struct verify_cluster *c, int32_t id, struct str host, int32_t port)
{
	struct verify_broker *b = find_broker(c, id);

	if (host.n == 0 || host.n >= sizeof(b->host) || (!b && c->n_brokers == BROKERS_MAX))
		return;
	if (!b) {
		c->brokers = mem_grow(c->brokers, sizeof(void *) * (size_t)(c->n_brokers + 1));
		c->brokers[c->n_brokers++] = b = mem_alloc(sizeof(*b));
		b->connection.fd = -1;
	}
	if (b->port != port || !str_eq(str_of(b->host), host))
		kafka_close(&b->connection);
	b->id = id;
	b->port = port;
	(void)snprintf(b->host, sizeof(b->host), "%.*s", (int)host.n, host.at);
}

void verify_cluster_add_address(struct verify_cluster *c, struct addr address)
{
	learn_broker(c, VERIFY_ANY_BROKER, str_of(address.host), address.port);
}

int64_t verify_cluster_get_deadline(const struct verify_cluster *c)
{
	return cli_now_ms() +
	       (c->has_given_up ? i64_min(BRIEF_MS, c->cli.timeout_ms) : c->cli.timeout_ms);
}

/* A connection with an unread response, such as an unused read-ahead, is replaced. */
static bool connect_broker(struct verify_cluster *c, struct verify_broker *b, int64_t deadline_ms)
{
	struct kafka *k = &b->connection;

	if (k->fd >= 0 && k->answered_id == k->correlation_id)
		return true;
	kafka_close(k);
	return verify_cluster_check_io(
		c, k, kafka_open(k, &c->cli, (struct addr){ b->host, b->port }, deadline_ms));
}

bool verify_cluster_connect(struct verify_cluster *c, int32_t partition, struct kafka **out)
{
	struct verify_broker *b =
		partition < c->n_partitions ? find_broker(c, c->leaders[partition]) : NULL;

	if (!b)
		return fail(c, CLI_UNREACHABLE, "the partition has no leader in %s", c->name);
	*out = &b->connection;
	return connect_broker(c, b, verify_cluster_get_deadline(c));
}

/* Stays with a broker until it fails.  A dead one may take only a part of the time. */
static bool ask_any_broker(struct verify_cluster *c, const struct kafka_call *call)
{
	int64_t now_ms = cli_now_ms(), deadline_ms = verify_cluster_get_deadline(c);
	struct verify_broker *b;

	if (c->n_brokers == 0)
		return fail(c, CLI_UNREACHABLE, "%s has no broker", c->name);
	b = c->brokers[c->next_broker];
	if (c->n_brokers > 1)
		deadline_ms = now_ms + (deadline_ms - now_ms) / 3;
	if (connect_broker(c, b, deadline_ms) &&
	    verify_cluster_check_io(c, &b->connection,
				    kafka_exchange(&b->connection, call, deadline_ms)))
		return true;
	c->next_broker = (c->next_broker + 1) % c->n_brokers;
	return false;
}

/* ---- topics ---------------------------------------------------------------------------------- */

static bool take_topic(struct verify_cluster *c, const struct metadata_response_topic *topic)
{
	if (topic->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return fail(c, CLI_MISSING, "%s does not have this topic", c->name);
	if (!verify_cluster_check_code(c, topic->error_code, "DESCRIBE"))
		return false;
	if (!uuid_is_zero(c->topic_id) && !uuid_eq(c->topic_id, topic->topic_id))
		return fail(c, CLI_PARTLY, "%s recreated the topic during the comparison", c->name);
	c->topic_id = topic->topic_id;
	c->n_partitions = topic->n_partitions;
	c->leaders = mem_grow(c->leaders, sizeof(*c->leaders) * (size_t)(c->n_partitions + 1));
	for (int32_t i = 0; i < c->n_partitions; i++)
		c->leaders[i] = -1;
	for (int32_t i = 0; i < c->n_partitions; i++)
		if ((uint32_t)topic->partitions[i].partition_index < (uint32_t)c->n_partitions)
			c->leaders[topic->partitions[i].partition_index] =
				topic->partitions[i].leader_id;
	return true;
}

static bool negotiate_version(struct verify_cluster *c)
{
	struct api_versions_request in = { 0 };
	struct api_versions_response out = { 0 };

	if (!ask_any_broker(c,
			    &(struct kafka_call){ API_API_VERSIONS, 0, &api_versions_request_schema,
						  &api_versions_response_schema, &in, &out }))
		return false;
	c->metadata_version = cluster_probe_limit_version(&out, API_METADATA, METADATA_VERSION);
	return true;
}

static bool load_metadata(void *arg)
{
	struct verify_cluster *c = arg;
	struct metadata_request_topic topic = { .name = c->topic };
	struct metadata_request in = { .topics = &topic, .n_topics = 1 };
	struct metadata_response out = { 0 };

	if (c->metadata_version == 0 && !negotiate_version(c))
		return false;
	if (!ask_any_broker(c, &(struct kafka_call){ API_METADATA, c->metadata_version,
						     &metadata_request_schema,
						     &metadata_response_schema, &in, &out }))
		return false;
	if (c->cluster_id && !str_eq(out.cluster_id, str_of(c->cluster_id)))
		return fail(c, CLI_UNSAFE,
			    "the cluster at this address is not the mirror's source: its id is %s, "
			    "not %s",
			    cli_z(&c->cli, out.cluster_id), c->cluster_id);
	c->has_responded = true;
	for (int32_t i = 0; i < out.n_brokers; i++)
		if (out.brokers[i].node_id >= 0)
			learn_broker(c, out.brokers[i].node_id, out.brokers[i].host,
				     out.brokers[i].port);
	return out.n_topics == 1 ? take_topic(c, out.topics)
				 : verify_cluster_check_io(
					   c, &c->brokers[c->next_broker]->connection, ERR_CORRUPT);
}

/* Reports the attempt's failure, unless the lookup's is final and so explains more. */
static void refresh_leaders(struct verify_cluster *c)
{
	char why[sizeof(c->why)];

	memcpy(why, c->why, sizeof(why));
	if (!load_metadata(c) && !c->is_final)
		memcpy(c->why, why, sizeof(why));
}

bool verify_cluster_retry(struct verify_cluster *c, bool (*attempt)(void *arg), void *arg)
{
	int64_t deadline_ms = verify_cluster_get_deadline(c);

	for (int i = 0;; i++) {
		arena_reset(&c->cli.mem);
		c->has_failed = !attempt(arg);
		if (!c->has_failed)
			return true;
		/* The first retry is free: the connection may have been idle for too long. */
		if (c->is_final || (i > 0 && cli_now_ms() >= deadline_ms))
			break;
		cli_sleep_ms(i > 0 ? PAUSE_MS : 0);
		if (attempt != load_metadata)
			refresh_leaders(c);
		if (c->is_final)
			break;
	}
	c->has_given_up |= !c->is_final;
	return false;
}

bool verify_cluster_load_topic(struct verify_cluster *c, struct str topic)
{
	c->topic = topic;
	c->topic_id = (struct uuid){ 0 };
	return verify_cluster_retry(c, load_metadata, c);
}

struct configs_query {
	struct verify_cluster *cluster;
	struct describe_configs_response_result *result;
};

static bool describe_configs(void *arg)
{
	struct configs_query *q = arg;
	struct describe_configs_request_resource topic = { .resource_type = IMAGE_TOPIC,
							   .resource_name = q->cluster->topic,
							   .n_configuration_keys = -1 };
	struct describe_configs_request in = { .resources = &topic, .n_resources = 1 };
	struct describe_configs_response out = { 0 };

	if (!ask_any_broker(q->cluster,
			    &(struct kafka_call){ API_DESCRIBE_CONFIGS, DESCRIBE_CONFIGS_VERSION,
						  &describe_configs_request_schema,
						  &describe_configs_response_schema, &in, &out }))
		return false;
	if (out.n_results != 1)
		return verify_cluster_check_code(q->cluster, KERR_UNKNOWN_SERVER_ERROR, "");
	*q->result = out.results[0];
	return verify_cluster_check_code(q->cluster, q->result->error_code, "DESCRIBE_CONFIGS");
}

bool verify_cluster_describe_configs(struct verify_cluster *c,
				     struct describe_configs_response_result *out)
{
	return verify_cluster_retry(c, describe_configs, &(struct configs_query){ c, out });
}
