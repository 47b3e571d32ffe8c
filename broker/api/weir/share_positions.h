/* share_positions.h - positions.h for a list in which some positions are of share partitions.
 *
 * Their start offsets are read from the share coordinators first, because a leader has nothing
 * loaded while a group has no consumers.  Neither step changes any state. */
#pragma once
#include "broker/api/weir/positions.h"

/* Like positions_ask.  A state that could not be read keeps the state epoch -1. */
void share_positions_read(struct req *, struct position *, int32_t n,
			  void (*done)(struct req *, void *arg), void *arg);
