/* plan_effects.h - warns where new replicas or a throttle override an operator's earlier choice. */
#pragma once
#include "controller/cli/model/placement/plan.h"

void plan_warn_of_drained(const struct image *, int32_t broker, int n_new_replicas);
void plan_warn_of_effects(const struct image *, const struct plan *);
