/* health_groups.c - the findings that consumer groups give: who is stuck, for whom a rebalance
 * waits, which offsets are about to expire.  Each coordinator names only those with such trouble.
 *
 * An application that stands still is no reason to hold up a rolling restart: the cluster stays
 * HEALTHY, the finding is told, and `cluster check` has exit code 1. */
#include "controller/cli/group_lag.h"
#include "controller/cli/health.h"
#include "controller/cli/out.h"

#define ASK_MS 2000
#define HELD_MS                                                                                    \
	5000 /* members hear of a rebalance with their next heartbeat, 3 s apart by default */

struct look {
	struct cli *cli;
	struct finding groups, offsets;
};

static void look_at(struct look *l, const Weir__GroupLag *g)
{
	struct cli *cli = l->cli;
	const char *id = cli_z(cli, (struct str){ (const char *)g->group.data, g->group.len });

	if (g->status == WEIR__LAG_STATUS__LAG_STUCK)
		finding_tell(&cli->mem, &l->groups,
			     arena_printf(&cli->mem,
					  "group %s is stuck: records wait, and it has committed "
					  "nothing for %s",
					  id, text_of_duration(cli, g->still_ms))
				     .at);
	if (g->n_awaited > 0 && g->rebalancing_ms >= HELD_MS)
		finding_tell(&cli->mem, &l->groups,
			     arena_printf(&cli->mem,
					  "the rebalance of group %s has waited %s for %s", id,
					  text_of_duration(cli, g->rebalancing_ms),
					  group_lag_awaited(cli, g))
				     .at);
	if (g->has_expires_in_ms)
		finding_tell(&cli->mem, &l->offsets,
			     arena_printf(&cli->mem,
					  "offsets of group %s expire in %s: let a member join, or "
					  "raise offsets.retention.minutes",
					  id, text_of_duration(cli, g->expires_in_ms))
				     .at);
}

void health_of_groups(struct cli *cli, const struct view *v, struct health *h)
{
	struct str home = STR("__consumer_offsets"); /* its leaders coordinate groups */
	const struct group_lag_ask ask = { .only_troubled = true, .patience_ms = ASK_MS };
	struct look l = {
		.cli = cli,
		.groups = { .check = "groups",
			    .detail = "none is known to be stuck",
			    .can_wait = true,
			    .is_of_clients = true },
		.offsets = { .check = "committed offsets",
			     .detail = "none is about to expire",
			     .can_wait = true,
			     .is_of_clients = true },
	};

	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		const Weir__GroupLags *all = b->is_fenced || !health_leads_any(v, home, b->id)
						     ? NULL
						     : group_lag_ask(cli, b, &ask);

		for (size_t g = 0; all && g < all->n_groups; g++)
			look_at(&l, all->groups[g]);
	}
	l.groups.grade = l.groups.n_told ? GRADE_WARNING : GRADE_OK;
	l.groups.next = l.groups.n_told ? "groups lag" : NULL;
	l.offsets.grade = l.offsets.n_told ? GRADE_WARNING : GRADE_OK;
	health_find(h, l.groups);
	health_find(h, l.offsets);
}
