/* health.h - how the cluster is, for `cluster health`, `cluster check`, `cluster top` and their
 * exit codes: the checks of common/meta/health.h. */
#pragma once
#include "common/meta/health.h"
#include "controller/cli/client/view.h"

void health_judge(struct cli *, const struct view *, struct health *);
/* health_clients.c: asks the coordinators now about groups and transactions. */
const Weir__NodeFindings *health_check_clients(struct cli *, const struct view *);
