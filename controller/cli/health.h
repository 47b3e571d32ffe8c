/* health.h - how the cluster is, for `cluster health`, `cluster check`, `cluster top` and their
 * exit codes: common/meta/health.h, and what only coordinators know of groups and transactions. */
#pragma once
#include "common/meta/health.h"
#include "controller/cli/view.h"

void health_judge(struct cli *, const struct view *, struct health *);
/* health_groups.c: groups that are stuck or wait, offsets that are about to expire. */
void health_of_groups(struct cli *, const struct view *, struct health *);
/* health_txns.c: transactions that hold readers up. */
void health_of_txns(struct cli *, const struct view *, struct health *);
/* Does that broker lead a partition of the topic? */
bool health_leads_any(const struct view *, struct str topic, int32_t broker);
