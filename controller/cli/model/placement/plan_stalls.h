/* plan_stalls.h - warns of reassignments that will stop writes, or cannot finish. */
#pragma once
#include "controller/cli/model/placement/plan.h"

void plan_warn_of_stalls(const struct image *, const struct plan *);
