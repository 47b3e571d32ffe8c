/* tiered.c - see tiered.h. */
#include "controller/cli/model/tiered.h"

#include "common/base/text.h"
#include "common/meta/topic_names.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/visibility.h"
#include "controller/cli/model/health.h"

#include <stdio.h>

#define OFFSETS_TIMEOUT_MS 3000

bool tiered_is_switched_on(const struct image_topic *t, const char *config)
{
	struct str value = image_topic_config(t, str_of(config));

	return value.n > 0 && str_same(str_trim(value), STR("true"));
}

static void add_if_named(struct cli *cli, struct tiered_partitions *all, struct tiered_partition p)
{
	bool is_named = cli->n_args == 0;
	char id[UUID_TEXT];

	uuid_text(p.topic_id, id);
	for (int i = 0; i < cli->n_args; i++)
		is_named |= strcmp(cli->args[i], p.name) == 0 || strcmp(cli->args[i], id) == 0;
	if (!is_named)
		return;
	all->v = cli_grow_array(cli, all->v, all->n, sizeof(*all->v));
	all->v[all->n++] = p;
}

struct tiered_partitions tiered_list_partitions(struct cli *cli, const struct image *image)
{
	struct tiered_partitions all = { 0 };

	for (int32_t i = 0; i < image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(image, i);
		struct tiered_partition p = { .name = cli_z(cli, t->name),
					      .topic_id = t->id,
					      .topic = t };

		p.is_enabled = tiered_is_switched_on(t, "remote.storage.enable") &&
			       !topic_name_internal(t->name);
		for (; p.number < t->n_partitions; p.number++) {
			p.log = remote_log_find(image, t->id, p.number);
			if (p.log || p.is_enabled)
				add_if_named(cli, &all, p);
		}
	}
	for (int32_t i = 0; i < meta_rows_n(image->remote_logs); i++) {
		const struct remote_log *log = meta_rows_at(image->remote_logs, i);

		if (log->deleted_ms)
			add_if_named(
				cli, &all,
				(struct tiered_partition){ .name = cli_z(cli, log->deleted_name),
							   .topic_id = log->topic_id,
							   .number = log->partition,
							   .log = log });
	}
	return all;
}

const struct partition_task *tiered_query_offsets(struct cli *cli, struct tiered_partitions all,
						  int64_t timestamp)
{
	struct partition_tasks tasks = { 0 };

	for (int i = 0; i < all.n; i++)
		dispatch_add_task(cli, &tasks, str_of(all.v[i].name), all.v[i].number,
				  all.v[i].topic ? DISPATCH_LEADER : DISPATCH_SKIP, timestamp);
	dispatch_list_offsets(cli, &tasks, UP_TO_HIGH_WATERMARK, OFFSETS_TIMEOUT_MS);
	return tasks.v;
}

int tiered_report_missing(struct cli *cli, const char *topic)
{
	return cli_fail(cli, CLI_MISSING,
			"there is no tiered topic %s; weir tier status lists them", topic);
}

void tiered_add_time_cell(struct out *o, int64_t wall_ms)
{
	if (wall_ms < 0)
		out_none(o);
	else
		out_z(o, text_of_time(o->cli, wall_ms));
}

void tiered_warn_of_store_problems(struct cli *cli, const struct view *v)
{
	struct health health;

	if (cli->unseen & VISIBILITY_CLUSTER) {
		fputs("note: the store's problems are shown only with Describe on the cluster\n",
		      stderr);
		return;
	}
	health_judge(cli, v, &health);
	for (int i = 0; i < health.n; i++)
		if (strcmp(health.v[i].check, "tiered storage") == 0 &&
		    health.v[i].grade != GRADE_OK)
			fprintf(stderr, "warning: %s\n", text_of_user(cli, health.v[i].detail));
}
