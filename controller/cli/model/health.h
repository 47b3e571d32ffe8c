/* health.h - runs the checks of common/meta/health/health.h for `cluster health`, `cluster check`
 * and `cluster top`, and derives their exit codes. */
#pragma once
#include "common/meta/health/health.h"
#include "controller/cli/client/view.h"

void health_judge(struct cli *, const struct view *, struct health *);
/* health_clients.c: asks the coordinators now about groups and transactions. */
const Weir__NodeFindings *health_check_clients(struct cli *, const struct view *);
