/* health.h - runs the checks of common/meta/health/health.h for `cluster health`, `cluster check`
 * and `cluster top`, and derives their exit codes. */
#pragma once
#include "common/meta/health/health.h"
#include "controller/cli/client/view.h"

/* view_load that waits briefly for missing reports, as after a change of the controller. */
must_check int health_load_view(struct cli *, enum metadata_need, struct view *);
/* The same, but brokers and voters must have responded since this call: a fault may have just
 * begun. */
must_check int health_load_fresh_view(struct cli *, enum metadata_need, struct view *);
struct health_facts health_get_facts(const struct cli *, const struct view *);
void health_judge(struct cli *, const struct view *, struct health *);
/* health_clients.c: asks the coordinators now about groups and transactions. */
const Weir__NodeFindings *health_check_clients(struct cli *, const struct view *);
