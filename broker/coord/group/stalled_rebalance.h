/* stalled_rebalance.h - logs the members that a rebalance waits for: those that have not rejoined,
 * the leader that has not sent the assignment, or those that have not revoked partitions. */
#pragma once
#include "broker/coord/group/group.h"

void coord_stall_watch(struct coord_group *); /* a rebalance has begun */
void coord_stall_check(void *group);          /* the function of its timer `stall` */
