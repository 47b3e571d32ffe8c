/* full_disks.h - brokers' disks fill up and get space again, without a restart; rules 79 and 80. */
#pragma once
#include "tests/sim/faults/strike.h"

void full_disks_draw(struct swarm *, uint64_t seed);
bool full_disks_need_copying(const struct schedule *); /* some fault is one of copy-on-write */
strikes full_disks_strike;
/* After the faults of a run that has this one: with every disk at the reserve the cluster must
 * become whole, end its transactions and commit what its groups have read. */
void full_disks_settle(const struct swarm *, struct cluster *);
