/* plan_space.h - compares the bytes that a reassignment copies with the free space of its
 * targets. */
#pragma once
#include "controller/cli/client/view.h"
#include "controller/cli/model/placement/plan.h"

/* The plan is sorted.  Partitions whose leaders do not report a size count as empty. */
void plan_warn_of_space(struct cli *, const struct view *, const struct plan *);
