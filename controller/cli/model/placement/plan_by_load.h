/* plan_by_load.h - turns the balancer's plan into reassignments that are submitted together. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/model/placement/plan.h"

/* Adds one item for each partition that `moves` changes.  Returns an exit code: the plan is refused
 * if the image has changed since, or if a disk cannot hold all its new replicas beside the old. */
must_check int plan_by_load(struct cli *, const struct image *, const Weir__BalancerPlan *moves,
			    struct plan *);
