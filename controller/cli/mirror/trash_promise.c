#include "controller/cli/mirror/trash_promise.h"

#include "common/base/text.h"
#include "controller/cli/mirror/cluster_probe.h"
#include "kafka/apis.h"
#include "kafka/describe_configs.h"

#include <inttypes.h>
#include <stdio.h>

#define RETENTION "log.trash.retention.ms"
#define DELAY "log.segment.delete.delay.ms"
#define BRIEF_MS 600000
enum { CONFIGS_VERSION = 4, FROM_DEFAULT = 5 };

struct broker_trash {
	int64_t retention_ms; /* -1: unknown */
	int64_t delay_ms;     /* -1: not set; else it replaces a retention above 0 */
};

/* Only the broker knows its options file. */
static void read_broker(struct cluster_probe *probe, int32_t id, struct broker_trash *to)
{
	struct str keys[] = { STR(RETENTION), STR(DELAY) };
	struct describe_configs_request_resource resource = {
		.resource_type = IMAGE_BROKER,
		.resource_name = arena_printf(&probe->cli->mem, "%d", id),
		.configuration_keys = keys,
		.n_configuration_keys = ARRAY_LEN(keys),
	};
	struct describe_configs_request in = { .resources = &resource, .n_resources = 1 };
	struct describe_configs_response out;

	if (!cluster_probe_request(probe, id,
				   &(struct kafka_call){ API_DESCRIBE_CONFIGS, CONFIGS_VERSION,
							 &describe_configs_request_schema,
							 &describe_configs_response_schema, &in,
							 &out }) ||
	    out.n_results != 1)
		return;
	for (int32_t i = 0; i < out.results->n_configs; i++) {
		const struct describe_configs_response_config *c = &out.results->configs[i];
		int64_t ms;

		if (parse_i64(c->value, &ms))
			continue;
		if (str_eq(c->name, STR(RETENTION)))
			to->retention_ms = ms;
		else if (str_eq(c->name, STR(DELAY)) && c->config_source != FROM_DEFAULT)
			to->delay_ms = ms;
	}
}

static struct broker_trash *read_brokers(struct cli *cli, const struct image *image)
{
	struct broker_trash *v = arena_must(&cli->mem, sizeof(*v) * ((size_t)image->n_brokers + 1));
	struct cluster_probe probe;
	int code = cluster_probe_open(&probe, cli, cluster_probe_list_brokers(cli, image), NULL);

	for (int32_t i = 0; i < image->n_brokers; i++) {
		v[i] = (struct broker_trash){ -1, -1 };
		if (code == CLI_OK)
			read_broker(&probe, image->brokers[i]->id, &v[i]);
	}
	return v;
}

static int64_t compute_keep_ms(struct broker_trash broker, const struct image_topic *t)
{
	int64_t ms;

	if (broker.retention_ms <= 0)
		return broker.retention_ms;
	if (parse_i64(image_topic_config(t, STR(MIRROR_DELETE_DELAY)), &ms) == ERR_OK)
		return ms;
	return broker.delay_ms >= 0 ? broker.delay_ms : broker.retention_ms;
}

struct trash_promise trash_promise_begin(const struct mirror_state *cluster)
{
	return (struct trash_promise){ cluster, NULL, INT64_MAX };
}

int64_t trash_promise_add(struct trash_promise *p, const struct image_topic *t, int32_t partition)
{
	const struct image *image = p->cluster->view.image;
	int64_t ms = -1;

	if (!p->brokers)
		p->brokers = read_brokers(p->cluster->cli, image);
	for (int32_t i = 0; i < image->n_brokers; i++)
		if (image_ids_has(&image_partition(t, partition)->isr, image->brokers[i]->id))
			ms = i64_max(ms, compute_keep_ms(p->brokers[i], t));
	p->keep_ms = ms == 0 || p->keep_ms == 0 ? 0 : i64_min(p->keep_ms, ms);
	return ms;
}

void trash_promise_warn(const struct trash_promise *p, const char *cluster_name)
{
	if (p->keep_ms < 0)
		fprintf(stderr,
			"warning: the brokers of %s do not describe " RETENTION
			": if it is 0, the truncated records are deleted permanently\n",
			cluster_name);
	else if (p->keep_ms == 0)
		fprintf(stderr,
			"warning: the trash of %s is disabled, so the truncated records are "
			"deleted permanently. To keep them, " RETENTION
			" and any delete delay must be above 0\n",
			cluster_name);
	else if (p->keep_ms < BRIEF_MS)
		fprintf(stderr,
			"warning: the trash of %s keeps the truncated records for only %" PRId64
			" ms: see " RETENTION " and the delete delay\n",
			cluster_name, p->keep_ms);
}
