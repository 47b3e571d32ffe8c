/* cluster_probe.c - see cluster_probe.h.  Every request has a version that Kafka 2.8 knows, or a
 * lower one if the cluster does not know that. */
#include "controller/cli/mirror/cluster_probe.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/mirror/stale_metadata.h"
#include "kafka/offset_for_leader_epoch.h"

#include <stdlib.h>

enum { METADATA_VERSION_MIN = 7, FETCH_VERSION_MIN = 10 }; /* as for the brokers' fetchers */
enum { LIST_GROUPS_VERSION = 4, AS_CONSUMER = -1, EPOCH_VERSION = 3 };

/* ---- opening --------------------------------------------------------------------------------- */

static int ask_any_broker(struct cluster_probe *p, struct kafka_call call)
{
	struct cluster_part part = { .broker = CLUSTER_ANY_BROKER, .call = call };
	enum err e = cluster_send(p->cli, &part, CLUSTER_REQUEST_MS);

	if (!e && call.key == API_METADATA)
		(void)stale_metadata_replace(p->cli, &part);
	p->at = part.to;
	if (!e)
		return CLI_OK;
	p->problem = part.problem;
	if (!part.is_rejected && (e == ERR_CLOSED || e == ERR_LIMIT || e == ERR_CORRUPT))
		p->problem =
			arena_printf(&p->cli->mem,
				     "%s: no response in Kafka's protocol: it is no broker, or "
				     "its listener needs another security.protocol",
				     part.problem)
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

int cluster_probe_open(struct cluster_probe *p, struct cli *cli, const char *cluster_id)
{
	struct api_versions_request hello = { 0 };
	int code;

	*p = (struct cluster_probe){ .cli = cli, .problem = "" };
	code = ask_any_broker(p, requests_make_call(API_API_VERSIONS, 0, &hello, &p->versions));
	if (!code && cluster_probe_supports(p, API_METADATA, METADATA_VERSION_MIN))
		code = ask_any_broker(p,
				      requests_build_metadata(&cli->mem, NULL, METADATA_ALL_TOPICS,
							      true, &p->metadata));
	return code ? code : check_cluster(p, cluster_id);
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

bool cluster_probe_request(struct cluster_probe *p, int32_t broker, struct kafka_call call)
{
	return cluster_request(p->cli, broker, call, CLUSTER_REQUEST_MS) == ERR_OK;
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
			all.v[all.n++] = (struct probed_partition){
				t->name, t->partitions[k].partition_index, -1, NULL
			};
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

static struct partition_tasks make_tasks(struct cli *cli, const struct probed_partition *v,
					 int32_t n, int64_t position)
{
	struct partition_tasks tasks = { 0 };

	for (int32_t i = 0; i < n; i++)
		dispatch_add_task(cli, &tasks, v[i].topic, v[i].number, DISPATCH_LEADER, position);
	return tasks;
}

void cluster_probe_read_ends(struct cluster_probe *p, struct probed_partitions all)
{
	struct partition_tasks tasks = make_tasks(p->cli, all.v, all.n, LIST_LATEST);

	dispatch_list_offsets(p->cli, &tasks, UP_TO_HIGH_WATERMARK, CLUSTER_REQUEST_MS);
	for (int i = 0; i < tasks.n; i++)
		all.v[i].end = dispatch_get_offset(&tasks.v[i]);
}

void cluster_probe_read_producers(struct cluster_probe *p, struct probed_partitions all)
{
	struct partition_tasks tasks = make_tasks(p->cli, all.v, all.n, 0);

	if (cluster_probe_supports(p, API_DESCRIBE_PRODUCERS, 0))
		dispatch_describe_producers(p->cli, &tasks);
	for (int i = 0; i < tasks.n; i++)
		all.v[i].producers = tasks.v[i].result;
}

/* ---- one partition --------------------------------------------------------------------------- */

bool cluster_probe_find_offset(struct cluster_probe *p, const struct probed_partition *of,
			       int64_t timestamp_ms, int64_t *offset)
{
	struct partition_tasks tasks = make_tasks(p->cli, of, 1, timestamp_ms);

	dispatch_list_offsets(p->cli, &tasks, UP_TO_HIGH_WATERMARK, CLUSTER_REQUEST_MS);
	*offset = dispatch_get_offset(tasks.v);
	return tasks.v->error == KERR_NONE;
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

	if (!cluster_probe_request(
		    p, cluster_find_leader(p->cli, of->topic, of->number),
		    requests_make_call(API_OFFSET_FOR_LEADER_EPOCH, EPOCH_VERSION, &in, &out)) ||
	    out.n_topics != 1 || out.topics[0].n_partitions != 1 ||
	    out.topics[0].partitions[0].error_code)
		return false;
	*found = (struct epoch_end){ out.topics[0].partitions[0].leader_epoch,
				     out.topics[0].partitions[0].end_offset };
	return true;
}

bool cluster_probe_send_fetch(struct cluster_probe *p, const struct probed_partition *of,
			      int64_t offset, struct fetch_limits limits,
			      struct fetch_response_partition *found)
{
	struct partition_query query = { of->topic, of->number, offset, .leader_epoch = -1 };
	struct fetch_response out;

	if (!cluster_probe_request(p, cluster_find_leader(p->cli, of->topic, of->number),
				   requests_build_fetch(&p->cli->mem, &query, 1, limits, &out)) ||
	    out.n_responses != 1 || out.responses[0].n_partitions != 1)
		return false;
	*found = out.responses[0].partitions[0];
	return true;
}

bool cluster_probe_fetch(struct cluster_probe *p, const struct probed_partition *of, int64_t offset,
			 int32_t max_bytes, struct records *records)
{
	struct fetch_limits limits = { .partition_bytes = max_bytes };
	struct fetch_response_partition found;

	if (!cluster_probe_send_fetch(p, of, offset, limits, &found) || found.error_code)
		return false;
	*records = found.records;
	return true;
}

/* ---- groups ---------------------------------------------------------------------------------- */

static int compare_groups(const void *a, const void *b)
{
	return str_cmp(((const struct probed_group *)a)->listed.group_id,
		       ((const struct probed_group *)b)->listed.group_id);
}

/* No broker lists the groups of a partition without a leader. */
static bool check_coordinators(struct cluster_probe *p)
{
	const struct metadata_response_topic *t = find_topic(p, STR("__consumer_offsets"));

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		if (t->partitions[i].leader_id < 0) {
			p->problem = "a partition of __consumer_offsets has no leader";
			return false;
		}
	return true;
}

bool cluster_probe_list_groups(struct cluster_probe *p, struct probed_group **groups, int32_t *n)
{
	struct list_groups_request in = { 0 };
	struct cluster_parts all = cluster_request_all(
		p->cli, requests_make_call(API_LIST_GROUPS, LIST_GROUPS_VERSION, &in, NULL),
		CLUSTER_REQUEST_MS);
	size_t capacity = 1;

	for (int b = 0; b < all.n; b++) {
		struct list_groups_response *out = all.v[b].call.out;

		if (all.v[b].err) {
			out->n_groups = 0;
		} else if (out->error_code) {
			all.v[b].err = ERR_REFUSED;
			all.n_failed++;
		}
		capacity += (size_t)out->n_groups;
	}
	*groups = arena_must(&p->cli->mem, sizeof(**groups) * capacity);
	*n = 0;
	for (int b = 0; b < all.n; b++) {
		const struct list_groups_response *out = all.v[b].call.out;

		for (int32_t i = 0; i < out->n_groups; i++)
			(*groups)[(*n)++] =
				(struct probed_group){ out->groups[i], all.v[b].broker };
	}
	qsort(*groups, (size_t)*n, sizeof(**groups), compare_groups);
	if (all.n_failed > 0)
		p->problem = arena_printf(&p->cli->mem, "%s did not list all groups",
					  cluster_name_failed(p->cli, &all))
				     .at;
	return all.n_failed == 0 && check_coordinators(p);
}
