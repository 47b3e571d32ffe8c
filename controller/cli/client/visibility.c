/* visibility.c - see visibility.h. */
#include "controller/cli/client/visibility.h"
#include "common/meta/health/census.h"

#include <stdio.h>

static const char *explain(struct cli *cli, const char *who)
{
	const char *quote = strchr(who, ' ') ? "\"" : "";
	const char *allow =
		arena_printf(&cli->mem, "weir acls allow %s%s%s describe", quote, who, quote).at;

	if (cli->sight == VISIBILITY_CLUSTER ||
	    cli->sight == (VISIBILITY_CLUSTER | VISIBILITY_QUOTAS))
		return arena_printf(&cli->mem,
				    "%s needs metadata that %s is not authorized to describe; an "
				    "administrator can allow it: %s%s cluster",
				    cli->cmd->path, who, allow,
				    cli->sight & VISIBILITY_QUOTAS ? ",describe-configs" : "")
			.at;
	return arena_printf(&cli->mem,
			    "%s needs metadata that %s is not authorized to describe; an "
			    "administrator can allow it: %s,describe-configs cluster && "
			    "%s,describe-configs \"topics/*\"",
			    cli->cmd->path, who, allow, allow)
		.at;
}

int visibility_check(struct cli *cli, const Weir__Status *status)
{
	const Weir__Hidden *hidden = status->hidden;
	bool is_json = cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;

	cli->unseen |= hidden ? hidden->parts : 0;
	if (!hidden || !cli->cmd) /* Kafka's tools say nothing of it */
		return CLI_OK;
	if (hidden->parts & cli->sight) {
		if (!cli->only_part) {
			cli->only_part = explain(cli, hidden->principal);
			cli->late_code = cli_fail(cli, CLI_DENIED, "%s", cli->only_part);
		}
		return is_json && !(cli->sight & VISIBILITY_PLANS) ? CLI_OK : cli->late_code;
	}
	visibility_note_partial(cli, hidden->principal);
	return CLI_OK;
}

void visibility_note_partial(struct cli *cli, const char *principal)
{
	if (!cli->cmd || cli->is_part_told ||
	    !(cli->sight & VISIBILITY_LISTS || (cli->cmd->can_watch && !cli->sight)))
		return;
	fprintf(stderr, "note: showing only the resources that %s is authorized to describe\n",
		text_of_user(cli, principal));
	cli->is_part_told = true;
}

int32_t visibility_min_isr(const struct cli *cli, const struct image *im,
			   const struct image_topic *t)
{
	struct str name = STR("min.insync.replicas");

	if (cli->unseen & WEIR__HIDDEN_PART__HIDDEN_CONFIGS &&
	    str_null(image_topic_config(t, name)) && str_null(image_topic_default(t, name)))
		return 0;
	return census_min_isr(im, t);
}

const char *visibility_min_isr_text(struct cli *cli, const struct image *im,
				    const struct image_topic *t)
{
	int32_t min = visibility_min_isr(cli, im, t);

	return min ? arena_printf(&cli->mem, "%d", min).at : "-";
}

void visibility_min_isr_cell(struct out *o, const struct image *im, const struct image_topic *t)
{
	int32_t min = visibility_min_isr(o->cli, im, t);

	if (min)
		out_i64(o, min);
	else
		out_none(o);
}

int visibility_need_min_isr(struct cli *cli, const struct image *im, const struct image_topic *t)
{
	if (visibility_min_isr(cli, im, t))
		return CLI_OK;
	return cli_fail(
		cli, CLI_DENIED,
		"min.insync.replicas of topic %.*s may be set in configs that you are not "
		"authorized to read: you need describe-configs on cluster and on \"topics/*\"",
		(int)t->name.n, t->name.at);
}
