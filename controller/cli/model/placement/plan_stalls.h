/* plan_stalls.h - warns of reassignments that will stop writes, or cannot finish. */
#pragma once
#include "controller/cli/client/view.h"
#include "controller/cli/model/placement/plan.h"

void plan_warn_of_stalls(const struct image *, const struct plan *);
/* Warns of throttled moves whose partitions refuse writes until the copy is in sync. */
void plan_warn_of_throttled_outage(const struct image *, const struct plan *running);
/* Warns of running moves whose leader reports damaged records.  False: there are none. */
bool plan_warn_of_damage(struct cli *, const struct view *, const struct plan *);
