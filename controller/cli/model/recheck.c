/* recheck.c - see recheck.h. */
#include "controller/cli/model/recheck.h"

#include "common/meta/remote_log.h"
#include "controller/cli/base/out.h"

int recheck_refuse(struct cli *cli, const char *change)
{
	return cli_fail(cli, CLI_UNSAFE,
			"%s during the prompt; nothing was changed. Run the command again", change);
}

/* For a topic that is gone, the request itself has the right error. */
static int compare_topic_ids(struct cli *cli, const struct view *shown, const struct view *now,
			     const char *name)
{
	const struct image_topic *was = image_topic_named(shown->image, str_of(name));
	const struct image_topic *is = image_topic_named(now->image, str_of(name));

	if (!is || (was && uuid_eq(was->id, is->id)))
		return CLI_OK;
	return recheck_refuse(cli, arena_printf(&cli->mem, "a new topic %s was created", name).at);
}

int recheck_topics(struct cli *cli, enum metadata_need need, const struct view *shown,
		   const char *const *names, int n)
{
	struct view now;
	int code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	if ((code = view_load_with_need(cli, need, &now)))
		return code;
	for (int i = 0; !code && i < n; i++)
		code = compare_topic_ids(cli, shown, &now, names[i]);
	view_fini(&now);
	return code;
}

static int compare_commits(struct cli *cli, const struct group_look *shown,
			   const struct group_look *now, const struct offset_plan *plan)
{
	int code = group_check_loaded(cli, now, true);

	for (int i = 0; !code && i < plan->n; i++) {
		const struct group_partition *p = &plan->v[i].at;

		if (group_find_committed(shown, p->topic, p->number) !=
		    group_find_committed(now, p->topic, p->number))
			code = recheck_refuse(
				cli,
				arena_printf(&cli->mem, "the offset of group %s for %s-%d changed",
					     text_of_user(cli, shown->id),
					     cli_z(cli, p->topic->name), p->number)
					.at);
	}
	return code;
}

int recheck_offsets(struct cli *cli, const struct view *shown, const struct group_look *groups,
		    const struct offset_plan *plans, int n)
{
	const char **ids = arena_must(&cli->mem, (size_t)n * sizeof(*ids)), **topics = NULL;
	const struct group_look *now;
	int n_topics = 0, code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	for (int k = 0; k < n; k++) {
		ids[k] = groups[k].id;
		for (int i = 0; i < plans[k].n; i++) {
			topics = cli_grow_array(cli, topics, n_topics, sizeof(*topics));
			topics[n_topics++] = cli_z(cli, plans[k].v[i].at.topic->name);
		}
	}
	if ((code = recheck_topics(cli, METADATA_BASIC, shown, topics, n_topics)))
		return code;
	/* In the same way as before: the lag has a share group's newer start offsets. */
	now = group_load_all(cli, shown, ids, n, groups->lag ? GROUP_LAG : GROUP_OFFSETS);
	for (int k = 0; !code && k < n; k++)
		code = compare_commits(cli, &groups[k], &now[k], &plans[k]);
	return code;
}

int recheck_topic_configs(struct cli *cli, const struct view *shown,
			  const Weir__AlterConfigsResource *changes)
{
	const char *name = changes->name;
	const struct image_topic *was = image_topic_named(shown->image, str_of(name)), *is;
	struct view now;
	int code = CLI_OK;

	if (cli_switch(cli, "yes") || (code = view_load_for_change(cli, &now)))
		return code;
	code = compare_topic_ids(cli, shown, &now, name);
	is = image_topic_named(now.image, str_of(name));
	for (size_t i = 0; !code && was && is && i < changes->n_configs; i++) {
		struct str key = str_of(changes->configs[i]->name);

		if (!str_eq(image_topic_config(was, key), image_topic_config(is, key)))
			code = recheck_refuse(
				cli,
				arena_printf(&cli->mem, "%s of %s was changed", key.at, name).at);
	}
	view_fini(&now);
	return code;
}

static bool has_topic(const struct config_loss *loss, struct str topic)
{
	for (int32_t i = 0; i < loss->n; i++)
		if (str_eq(loss->v[i].topic, topic))
			return true;
	return false;
}

int recheck_config_loss(struct cli *cli, const Weir__AlterConfigsResource *changes,
			const struct config_loss *shown)
{
	struct config_loss loss;
	struct view now;
	int code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	if ((code = view_load_for_change(cli, &now)))
		return code;
	config_loss_find(cli, &now, changes, &loss);
	for (int32_t i = 0; !code && i < loss.n; i++)
		if (!has_topic(shown, loss.v[i].topic))
			code = recheck_refuse(
				cli, arena_printf(&cli->mem,
						  "topic %s, which would lose records too, changed",
						  cli_z(cli, loss.v[i].topic))
					     .at);
	view_fini(&now);
	return code;
}

/* Later trims extend an item.  Each partition counts once, so a follower's late copy does not. */
static int64_t sum_ends(const struct trash_item *item)
{
	int64_t sum = 0, end = 0;

	for (int32_t i = 0; i < item->n_copies; i++) {
		const Weir__TrashEntry *e = item->copies[i].entry;

		end = i64_max(end, e->end);
		if (i + 1 == item->n_copies ||
		    item->copies[i + 1].entry->partition != e->partition) {
			sum += end;
			end = 0;
		}
	}
	return sum;
}

static bool has_same_item(const struct trash_list *list, const struct trash_item *shown)
{
	for (const struct trash_item *i = list->items; i < list->items + list->n_items; i++)
		if (strcmp(i->id, shown->id) == 0)
			return sum_ends(i) == sum_ends(shown);
	return false;
}

int recheck_trash(struct cli *cli, const struct view *v, const char *topic,
		  const struct trash_list *shown)
{
	struct trash_list now;
	int code;

	if (cli_switch(cli, "yes") || shown->n_items == 0)
		return CLI_OK;
	code = trash_collect(cli, v, topic, &now);
	for (const struct trash_item *i = shown->items; !code && i < shown->items + shown->n_items;
	     i++)
		if (!has_same_item(&now, i))
			code = recheck_refuse(cli,
					      arena_printf(&cli->mem,
							   "item %s of %s grew, or left the trash,",
							   i->id, i->newest->topic)
						      .at);
	return code;
}

/* Grows when records of the topic are deleted in the object store. */
static int64_t sum_remote_starts(const struct image *im, struct uuid topic_id)
{
	int64_t sum = 0;

	REMOTE_LOGS_FOR (r, im, topic_id)
		sum += r->deleted_ms > 0 ? r->end + 1 : r->start;
	return sum;
}

int recheck_remote_trash(struct cli *cli, const struct view *shown, const struct remote_topic *v,
			 int32_t n)
{
	struct view now;
	int code;

	if (cli_switch(cli, "yes") || n == 0)
		return CLI_OK;
	if ((code = view_load_for_change(cli, &now)))
		return code;
	for (const struct remote_topic *t = v; !code && t < v + n; t++)
		if (sum_remote_starts(now.image, t->id) > sum_remote_starts(shown->image, t->id))
			code = recheck_refuse(
				cli,
				arena_printf(&cli->mem, "more records of %s were deleted", t->name)
					.at);
	view_fini(&now);
	return code;
}
