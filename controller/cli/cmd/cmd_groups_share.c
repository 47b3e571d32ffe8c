/* cmd_groups_share.c - the table of weir groups describe for a share group.  The formats for
 * programs have the same rows for all groups, and are in cmd_groups.c. */
#include "controller/cli/base/out.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/groups/group_lag.h"
#include "controller/cli/model/groups/groups.h"

#include <inttypes.h>
#include <stdio.h>

static void print_summary(struct cli *cli, const struct group_look *g)
{
	const Weir__GroupLag *l = g->lag;
	const char *status = l && l->share && l->has_records ? group_lag_status(l->status) : NULL;

	printf("%s   share group   %s   %d members   coordinator %d\n", text_of_user(cli, g->id),
	       text_of_user_str(cli, g->said->group_state), g->said->n_members, g->coordinator->id);
	if (!status)
		return;
	printf("  %s: %s%" PRId64 " records in the backlog, %" PRId64 " in flight", status,
	       l->without_end > 0 ? "at least " : "", l->records, l->share->in_flight);
	if (l->records > 0 && l->age_ms > 0)
		printf(", the oldest is %s old", text_of_duration(cli, l->age_ms));
	putchar('\n');
	if (l->share->pending_dead_letters > 0)
		printf("  %" PRId64 " dead letters are not written yet; see: weir cluster health\n",
		       l->share->pending_dead_letters);
	if (l->deleted_records > 0)
		printf("  %" PRId64 " records were deleted before the group read them\n",
		       l->deleted_records);
}

void cmd_groups_print_share(struct cli *cli, const struct group_look *g)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },      { "P", "partition", OUT_RIGHT },
		{ "START", "committed", OUT_RIGHT }, { "END", "end", OUT_RIGHT },
		{ "BACKLOG", "lag", OUT_RIGHT },     { "OLDEST", "age_ms", OUT_RIGHT },
		{ "MEMBERS", "members", OUT_RIGHT }, GROUP_SHARE_COLUMNS,
	};
	struct out o;

	print_summary(cli, g);
	out_begin(&o, cli, "GroupPartitionList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < g->n; i++) {
		const struct group_partition *p = &g->v[i];

		out_str(&o, p->topic->name);
		out_i64(&o, p->number);
		out_known(&o, p->committed);
		out_known(&o, p->end);
		out_known(&o, group_lag(p));
		if (p->lag && p->lag->age_ms > 0)
			out_duration(&o, p->lag->age_ms);
		else
			out_none(&o);
		out_i64(&o, p->n_members);
		group_lag_share_cells(&o, p->lag ? p->lag->share : NULL);
	}
	out_end(&o);
}
