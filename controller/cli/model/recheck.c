/* recheck.c - see recheck.h. */
#include "controller/cli/model/recheck.h"

#include "controller/cli/base/out.h"

#define AGAIN "; nothing was changed. Run the command again"

int recheck_topics(struct cli *cli, enum metadata_need need, const struct view *shown,
		   const char *const *names, int n)
{
	struct view now;
	int code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	if ((code = view_load_with_need(cli, need, &now)))
		return code;
	/* For a topic that is gone, the request itself has the right error. */
	for (int i = 0; !code && i < n; i++) {
		const struct image_topic *was = image_topic_named(shown->image, str_of(names[i]));
		const struct image_topic *is = image_topic_named(now.image, str_of(names[i]));

		if (is && !(was && uuid_eq(was->id, is->id)))
			code = cli_fail(cli, CLI_UNSAFE,
					"a new topic %s was created during the prompt" AGAIN,
					names[i]);
	}
	view_fini(&now);
	return code;
}

int recheck_offsets(struct cli *cli, const struct view *shown, const struct group_look *g,
		    const struct offset_plan *plan)
{
	const char **topics = arena_must(&cli->mem, (size_t)plan->n * sizeof(*topics) + 1);
	struct group_look now;
	int code;

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	for (int i = 0; i < plan->n; i++)
		topics[i] = cli_z(cli, plan->v[i].at.topic->name);
	if ((code = recheck_topics(cli, METADATA_BASIC, shown, topics, plan->n)))
		return code;
	/* In the same way as before: the lag has a share group's newer start offsets. */
	code = g->lag ? group_look(cli, shown, g->id, true, &now)
		      : group_load_offsets(cli, shown, g->id, true, &now);
	for (int i = 0; !code && i < plan->n; i++) {
		const struct group_partition *p = &plan->v[i].at;

		if (group_find_committed(g, p->topic, p->number) !=
		    group_find_committed(&now, p->topic, p->number))
			code = cli_fail(
				cli, CLI_UNSAFE,
				"the offset of group %s for %s-%d changed during the prompt" AGAIN,
				text_of_user(cli, g->id), topics[i], p->number);
	}
	return code;
}
