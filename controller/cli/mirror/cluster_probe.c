/* cluster_probe.c - see cluster_probe.h.  Every request has a version that Kafka 2.8 knows, or a
 * lower one if the cluster does not know that. */
#include "controller/cli/mirror/cluster_probe.h"

#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/connection_pool.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/list_offsets.h"
#include "kafka/offset_for_leader_epoch.h"

#include <stdlib.h>

#define REQUEST_TIMEOUT_MS 10000
#define KAFKA_PORT 9092
#define CHUNK_PARTITIONS 50 /* Weir limits the producers of one response */
enum { METADATA_VERSION = 10, FETCH_VERSION = 12, LIST_OFFSETS_VERSION = 5, EPOCH_VERSION = 3 };
enum { METADATA_VERSION_MIN = 7, FETCH_VERSION_MIN = 10 }; /* as for the brokers' fetchers */
enum { LIST_GROUPS_VERSION = 4, AS_CONSUMER = -1, LATEST = -1 };

static int64_t compute_deadline(const struct cli *cli)
{
	return cli_now_ms() + i64_min(cli->timeout_ms, REQUEST_TIMEOUT_MS);
}

int cluster_probe_limit_version(const struct api_versions_response *known, int api_key, int version)
{
	for (int32_t i = 0; i < known->n_api_keys; i++)
		if (known->api_keys[i].api_key == api_key)
			return i32_max(i32_min(version, known->api_keys[i].max_version),
				       api_find(api_key)->min);
	return version;
}

/* ---- opening --------------------------------------------------------------------------------- */

static enum err read_cluster(struct cluster_probe *p, struct kafka *k, int64_t deadline_ms)
{
	struct metadata_request in = { .n_topics = -1,
				       .include_cluster_authorized_operations = true,
				       .include_topic_authorized_operations = true };
	struct api_versions_request hello = { 0 };
	enum err e = kafka_exchange(
		k,
		&(struct kafka_call){ API_API_VERSIONS, 0, &api_versions_request_schema,
				      &api_versions_response_schema, &hello, &p->versions },
		deadline_ms);

	if (e || !cluster_probe_supports(p, API_METADATA, METADATA_VERSION_MIN))
		return e;
	return kafka_exchange(
		k,
		&(struct kafka_call){
			API_METADATA,
			cluster_probe_limit_version(&p->versions, API_METADATA, METADATA_VERSION),
			&metadata_request_schema, &metadata_response_schema, &in, &p->metadata },
		deadline_ms);
}

static int try_address(struct cluster_probe *p)
{
	int64_t deadline_ms = compute_deadline(p->cli);
	const char *refusal, *why;
	struct kafka k;
	enum err e = connection_pool_take(&k, p->cli, p->at, deadline_ms);

	if (!e)
		e = read_cluster(p, &k, deadline_ms);
	refusal = e ? kafka_refusal(&k) : NULL;
	connection_pool_return(&k);
	if (!e)
		return CLI_OK;
	why = e == ERR_CLOSED || e == ERR_LIMIT || e == ERR_CORRUPT
		      ? "no response in Kafka's protocol: it is no broker, or its listener needs "
			"another security.protocol"
		      : err_text(e);
	if (!refusal)
		refusal = arena_printf(&p->cli->mem, "%s:%d: %s", p->at.host, p->at.port, why).at;
	p->problem =
		arena_printf(&p->cli->mem, "%s%s%s", p->problem, *p->problem ? "; " : "", refusal)
			.at;
	return e == ERR_DENIED ? CLI_DENIED : CLI_UNREACHABLE;
}

static int compare_topics(const void *a, const void *b)
{
	return str_cmp(((const struct metadata_response_topic *)a)->name,
		       ((const struct metadata_response_topic *)b)->name);
}

static int check_cluster(struct cluster_probe *p, const char *cluster_id)
{
	struct metadata_response *m = &p->metadata;
	struct arena *mem = &p->cli->mem;

	if (!cluster_probe_supports(p, API_METADATA, METADATA_VERSION_MIN) ||
	    !cluster_probe_supports(p, API_FETCH, FETCH_VERSION_MIN) || m->cluster_id.n == 0) {
		p->problem = arena_printf(mem,
					  "%s:%d is not a broker of Weir, or of Apache Kafka "
					  "2.8 or later: a mirror needs a cluster id, Metadata "
					  "version %d and Fetch version %d",
					  p->at.host, p->at.port, METADATA_VERSION_MIN,
					  FETCH_VERSION_MIN)
				     .at;
		return CLI_FAILED;
	}
	if (cluster_id && !str_eq(m->cluster_id, str_of(cluster_id))) {
		p->problem = arena_printf(mem, "%s:%d belongs to cluster %s, not to cluster %s",
					  p->at.host, p->at.port, cli_z(p->cli, m->cluster_id),
					  cluster_id)
				     .at;
		return CLI_FAILED;
	}
	if (m->n_topics > 0)
		qsort(m->topics, (size_t)m->n_topics, sizeof(*m->topics), compare_topics);
	return CLI_OK;
}

int cluster_probe_open(struct cluster_probe *p, struct cli *cli, const char *bootstrap,
		       const char *cluster_id)
{
	struct str rest = str_of(bootstrap), one;
	int code = CLI_UNREACHABLE;

	*p = (struct cluster_probe){ .cli = cli, .problem = "" };
	while (code == CLI_UNREACHABLE && str_cut(&rest, ',', &one))
		if (addr_parse(cli, str_trim(one), KAFKA_PORT, &p->at))
			code = try_address(p);
	return code ? code : check_cluster(p, cluster_id);
}

const char *cluster_probe_list_brokers(struct cli *reader, const struct image *image)
{
	const char *all = "";

	for (int32_t i = 0; i < image->n_brokers; i++) {
		struct addr at;
		bool is_ipv6;

		if (image->brokers[i]->is_fenced || image->brokers[i]->n_endpoints == 0)
			continue;
		at = kafka_addr(reader, image->brokers[i]);
		is_ipv6 = strchr(at.host, ':') != NULL;
		all = arena_printf(&reader->mem, "%s%s%s%s%s:%d", all, *all ? "," : "",
				   is_ipv6 ? "[" : "", at.host, is_ipv6 ? "]" : "", at.port)
			      .at;
	}
	return all;
}

bool cluster_probe_supports(const struct cluster_probe *p, int api_key, int version)
{
	for (int32_t i = 0; i < p->versions.n_api_keys; i++)
		if (p->versions.api_keys[i].api_key == api_key)
			return p->versions.api_keys[i].max_version >= version;
	return false;
}

static const struct metadata_response_topic *find_topic(const struct cluster_probe *p,
							struct str name)
{
	struct metadata_response_topic key = { .name = name };

	return p->metadata.n_topics <= 0
		       ? NULL
		       : bsearch(&key, p->metadata.topics, (size_t)p->metadata.n_topics,
				 sizeof(key), compare_topics);
}

/* A broker that has timed out loses its port, so that it costs only one timeout. */
bool cluster_probe_request(struct cluster_probe *p, int32_t broker, const struct kafka_call *call)
{
	struct kafka_call limited = *call;

	limited.version = cluster_probe_limit_version(&p->versions, call->key, call->version);
	for (int32_t i = 0; i < p->metadata.n_brokers; i++) {
		struct metadata_response_broker *b = &p->metadata.brokers[i];
		int64_t deadline_ms = compute_deadline(p->cli);
		struct kafka k;
		enum err e;

		if (b->node_id != broker || b->port == 0)
			continue;
		e = connection_pool_take(
			&k, p->cli, (struct addr){ cli_z(p->cli, b->host), b->port }, deadline_ms);
		if (!e)
			e = kafka_exchange(&k, &limited, deadline_ms);
		connection_pool_return(&k);
		if (e == ERR_TIMEOUT)
			b->port = 0;
		return !e;
	}
	return false;
}

/* ---- many partitions ------------------------------------------------------------------------- */

static int compare_partitions(const void *x, const void *y)
{
	const struct probed_partition *a = x, *b = y;
	int by_topic = str_cmp(a->topic, b->topic);

	return by_topic ? by_topic : (a->number > b->number) - (a->number < b->number);
}

struct probed_partitions cluster_probe_select(struct cluster_probe *p, const struct str *topics,
					      int n)
{
	struct probed_partitions all = { 0 };
	size_t capacity = 1;

	for (int i = 0; i < n; i++) {
		const struct metadata_response_topic *t = find_topic(p, topics[i]);

		capacity += t ? (size_t)t->n_partitions : 0;
	}
	all.v = arena_must(&p->cli->mem, sizeof(*all.v) * capacity);
	for (int i = 0; i < n; i++) {
		const struct metadata_response_topic *t = find_topic(p, topics[i]);

		for (int32_t k = 0; t && k < t->n_partitions; k++)
			all.v[all.n++] =
				(struct probed_partition){ t->name,
							   t->partitions[k].partition_index,
							   t->partitions[k].leader_id, -1, NULL };
	}
	qsort(all.v, (size_t)all.n, sizeof(*all.v), compare_partitions);
	return all;
}

struct probed_partition *cluster_probe_find_partition(struct probed_partitions all,
						      struct str topic, int32_t number)
{
	struct probed_partition key = { .topic = topic, .number = number };

	return bsearch(&key, all.v, (size_t)all.n, sizeof(key), compare_partitions);
}

struct partition_chunk { /* of one leader */
	const struct probed_partition *v[CHUNK_PARTITIONS];
	int32_t n;
};

static void visit_leaders(struct cluster_probe *p, struct probed_partitions all,
			  void (*read)(struct cluster_probe *, struct probed_partitions,
				       const struct partition_chunk *))
{
	for (int32_t b = 0; b < p->metadata.n_brokers; b++) {
		struct partition_chunk chunk = { 0 };

		for (int32_t i = 0; i < all.n; i++) {
			if (all.v[i].leader == p->metadata.brokers[b].node_id)
				chunk.v[chunk.n++] = &all.v[i];
			if (chunk.n == CHUNK_PARTITIONS || (chunk.n > 0 && i == all.n - 1)) {
				read(p, all, &chunk);
				chunk.n = 0;
			}
		}
	}
}

static bool list_offsets(struct cluster_probe *p, const struct partition_chunk *chunk,
			 int64_t timestamp_ms, struct list_offsets_response *out)
{
	struct list_offsets_request_partition partitions[CHUNK_PARTITIONS];
	struct list_offsets_request_topic topics[CHUNK_PARTITIONS];
	struct list_offsets_request in = { .replica_id = AS_CONSUMER, .topics = topics };

	for (int32_t i = 0; i < chunk->n; i++) {
		schema_init(&list_offsets_request_partition_schema, &partitions[i]);
		partitions[i].partition_index = chunk->v[i]->number;
		partitions[i].timestamp = timestamp_ms;
		if (i == 0 || !str_eq(chunk->v[i]->topic, chunk->v[i - 1]->topic))
			topics[in.n_topics++] =
				(struct list_offsets_request_topic){ .name = chunk->v[i]->topic,
								     .partitions = &partitions[i] };
		topics[in.n_topics - 1].n_partitions++;
	}
	return cluster_probe_request(p, chunk->v[0]->leader,
				     &(struct kafka_call){ API_LIST_OFFSETS, LIST_OFFSETS_VERSION,
							   &list_offsets_request_schema,
							   &list_offsets_response_schema, &in,
							   out });
}

static void read_ends(struct cluster_probe *p, struct probed_partitions all,
		      const struct partition_chunk *chunk)
{
	struct list_offsets_response out;

	if (!list_offsets(p, chunk, LATEST, &out))
		return;
	for (int32_t t = 0; t < out.n_topics; t++)
		for (int32_t i = 0; i < out.topics[t].n_partitions; i++) {
			const struct list_offsets_response_partition *r =
				&out.topics[t].partitions[i];
			struct probed_partition *to = cluster_probe_find_partition(
				all, out.topics[t].name, r->partition_index);

			if (to && !r->error_code)
				to->end = r->offset;
		}
}

void cluster_probe_read_ends(struct cluster_probe *p, struct probed_partitions all)
{
	visit_leaders(p, all, read_ends);
}

static void read_producers(struct cluster_probe *p, struct probed_partitions all,
			   const struct partition_chunk *chunk)
{
	struct describe_producers_request_topic topics[CHUNK_PARTITIONS];
	struct describe_producers_request in = { .topics = topics };
	struct describe_producers_response out;
	int32_t numbers[CHUNK_PARTITIONS];

	for (int32_t i = 0; i < chunk->n; i++) {
		numbers[i] = chunk->v[i]->number;
		if (i == 0 || !str_eq(chunk->v[i]->topic, chunk->v[i - 1]->topic))
			topics[in.n_topics++] = (struct describe_producers_request_topic){
				.name = chunk->v[i]->topic, .partition_indexes = &numbers[i]
			};
		topics[in.n_topics - 1].n_partition_indexes++;
	}
	if (!cluster_probe_request(p, chunk->v[0]->leader,
				   &(struct kafka_call){ API_DESCRIBE_PRODUCERS, 0,
							 &describe_producers_request_schema,
							 &describe_producers_response_schema, &in,
							 &out }))
		return;
	for (int32_t t = 0; t < out.n_topics; t++)
		for (int32_t i = 0; i < out.topics[t].n_partitions; i++) {
			const struct describe_producers_response_partition *r =
				&out.topics[t].partitions[i];
			struct probed_partition *to = cluster_probe_find_partition(
				all, out.topics[t].name, r->partition_index);

			if (to && !r->error_code)
				to->producers = r;
		}
}

void cluster_probe_read_producers(struct cluster_probe *p, struct probed_partitions all)
{
	if (cluster_probe_supports(p, API_DESCRIBE_PRODUCERS, 0))
		visit_leaders(p, all, read_producers);
}

/* ---- one partition --------------------------------------------------------------------------- */

bool cluster_probe_find_offset(struct cluster_probe *p, const struct probed_partition *of,
			       int64_t timestamp_ms, int64_t *offset)
{
	struct list_offsets_response out;

	if (!list_offsets(p, &(struct partition_chunk){ { of }, 1 }, timestamp_ms, &out) ||
	    out.n_topics != 1 || out.topics[0].n_partitions != 1 ||
	    out.topics[0].partitions[0].error_code)
		return false;
	*offset = out.topics[0].partitions[0].offset;
	return true;
}

bool cluster_probe_find_epoch_end(struct cluster_probe *p, const struct probed_partition *of,
				  int32_t epoch, struct epoch_end *found)
{
	struct offset_for_leader_epoch_request_partition partition = { .partition = of->number,
								       .current_leader_epoch = -1,
								       .leader_epoch = epoch };
	struct offset_for_leader_epoch_request_topic topic = { .topic = of->topic,
							       .partitions = &partition,
							       .n_partitions = 1 };
	struct offset_for_leader_epoch_request in = { .replica_id = AS_CONSUMER,
						      .topics = &topic,
						      .n_topics = 1 };
	struct offset_for_leader_epoch_response out;

	if (!cluster_probe_request(p, of->leader,
				   &(struct kafka_call){ API_OFFSET_FOR_LEADER_EPOCH, EPOCH_VERSION,
							 &offset_for_leader_epoch_request_schema,
							 &offset_for_leader_epoch_response_schema,
							 &in, &out }) ||
	    out.n_topics != 1 || out.topics[0].n_partitions != 1 ||
	    out.topics[0].partitions[0].error_code)
		return false;
	*found = (struct epoch_end){ out.topics[0].partitions[0].leader_epoch,
				     out.topics[0].partitions[0].end_offset };
	return true;
}

bool cluster_probe_fetch(struct cluster_probe *p, const struct probed_partition *of, int64_t offset,
			 int32_t max_bytes, struct records *records)
{
	struct fetch_request_partition partition;
	struct fetch_request_topic topic = { .topic = of->topic,
					     .partitions = &partition,
					     .n_partitions = 1 };
	struct fetch_request in;
	struct fetch_response out;

	schema_init(&fetch_request_schema, &in);
	schema_init(&fetch_request_partition_schema, &partition);
	partition.partition = of->number;
	partition.fetch_offset = offset;
	partition.partition_max_bytes = max_bytes;
	in.topics = &topic;
	in.n_topics = 1;
	if (!cluster_probe_request(p, of->leader,
				   &(struct kafka_call){ API_FETCH, FETCH_VERSION,
							 &fetch_request_schema,
							 &fetch_response_schema, &in, &out }) ||
	    out.n_responses != 1 || out.responses[0].n_partitions != 1 ||
	    out.responses[0].partitions[0].error_code)
		return false;
	*records = out.responses[0].partitions[0].records;
	return true;
}

/* ---- groups ---------------------------------------------------------------------------------- */

static int compare_groups(const void *a, const void *b)
{
	return str_cmp(((const struct probed_group *)a)->listed.group_id,
		       ((const struct probed_group *)b)->listed.group_id);
}

bool cluster_probe_list_groups(struct cluster_probe *p, struct probed_group **groups, int32_t *n)
{
	const struct metadata_response *m = &p->metadata;
	struct list_groups_response *out =
		arena_must(&p->cli->mem, sizeof(*out) * (size_t)m->n_brokers + 1);
	struct list_groups_request in = { 0 };
	bool is_complete = true;
	size_t capacity = 1;

	for (int32_t b = 0; b < m->n_brokers; b++) {
		if (!cluster_probe_request(
			    p, m->brokers[b].node_id,
			    &(struct kafka_call){ API_LIST_GROUPS, LIST_GROUPS_VERSION,
						  &list_groups_request_schema,
						  &list_groups_response_schema, &in, &out[b] }))
			out[b] = (struct list_groups_response){ .error_code =
									KERR_NETWORK_EXCEPTION };
		is_complete &= out[b].error_code == KERR_NONE;
		capacity += (size_t)out[b].n_groups;
	}
	*groups = arena_must(&p->cli->mem, sizeof(**groups) * capacity);
	*n = 0;
	for (int32_t b = 0; b < m->n_brokers; b++)
		for (int32_t i = 0; i < out[b].n_groups; i++)
			(*groups)[(*n)++] =
				(struct probed_group){ out[b].groups[i], m->brokers[b].node_id };
	qsort(*groups, (size_t)*n, sizeof(**groups), compare_groups);
	return is_complete;
}
