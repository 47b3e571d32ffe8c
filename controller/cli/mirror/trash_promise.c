#include "controller/cli/mirror/trash_promise.h"

#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "controller/cli/client/cluster.h"

#include <inttypes.h>
#include <stdio.h>

#define RETENTION "log.trash.retention.ms"
#define DELAY "log.segment.delete.delay.ms"
#define BRIEF_MS 600000
enum { FROM_DEFAULT = 5 };

struct broker_trash {
	int64_t retention_ms; /* -1: unknown */
	int64_t delay_ms;     /* -1: not set; else it replaces a retention above 0 */
};

static void take_configs(const struct describe_configs_response *out, struct broker_trash *to)
{
	for (int32_t i = 0; out->n_results == 1 && i < out->results->n_configs; i++) {
		const struct describe_configs_response_config *c = &out->results->configs[i];
		int64_t ms;

		if (str_null(c->value) || parse_i64(c->value, &ms))
			continue;
		if (str_eq(c->name, STR(RETENTION)))
			to->retention_ms = ms;
		else if (str_eq(c->name, STR(DELAY)) && c->config_source != FROM_DEFAULT)
			to->delay_ms = ms;
	}
}

/* Only the broker knows its options file. */
static struct broker_trash *read_brokers(struct cli *cli, const struct image *image)
{
	struct broker_trash *v = arena_must(&cli->mem, sizeof(*v) * ((size_t)image->n_brokers + 1));
	struct describe_configs_response *out =
		schema_new(&describe_configs_response_schema, &cli->mem, image->n_brokers);
	struct cluster_parts all = {
		.v = arena_must(&cli->mem, sizeof(*all.v) * ((size_t)image->n_brokers + 1))
	};

	for (int32_t i = 0; i < image->n_brokers; i++) {
		struct str name = arena_printf(&cli->mem, "%d", image->brokers[i]->id);

		v[i] = (struct broker_trash){ -1, -1 };
		if (image->brokers[i]->is_fenced)
			continue;
		all.v[all.n].broker = image->brokers[i]->id;
		all.v[all.n++].call = requests_build_describe_configs(&cli->mem, IMAGE_BROKER,
								      &name, 1, false, &out[i]);
	}
	cluster_send_each(cli, &all, CLUSTER_REQUEST_MS);
	for (int32_t i = 0, k = 0; i < image->n_brokers; i++)
		if (!image->brokers[i]->is_fenced && !all.v[k++].err)
			take_configs(&out[i], &v[i]);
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

bool trash_promise_shortens_remote(const struct image *image, const struct image_topic *t,
				   int32_t partition, int64_t offset)
{
	const struct remote_log *remote = remote_log_find(image, t->id, partition);

	return remote && remote->n_segments > 0 && offset < remote->end;
}

int trash_promise_check_remote(struct cli *cli, struct map *shown, const struct image *image,
			       const struct image_topic *t, int32_t partition, int64_t offset)
{
	const struct remote_log *remote = remote_log_find(image, t->id, partition);
	struct str loss;

	if (!trash_promise_shortens_remote(image, t, partition, offset))
		return CLI_OK;
	loss = arena_printf(&cli->mem,
			    "%s-%d: the truncation removes offsets %" PRId64 " to %" PRId64
			    " from the object store, and the trash keeps only those that a broker "
			    "still has on its disk",
			    cli_z(cli, t->name), partition, i64_max(offset, remote->start),
			    remote->end - 1);
	if (!cli_switch(cli, "accept-loss") && !cli_switch(cli, "dry-run"))
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s. Save them with weir backup if you need them, then add --accept-loss",
			loss.at);
	warnings_print_new(cli, shown, loss);
	return CLI_OK;
}
