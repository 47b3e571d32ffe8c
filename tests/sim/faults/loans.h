/* loans.h - borrows logs for changes that do nothing, so that all their users meet a stand-in. */
#pragma once
#include "tests/sim/world/cluster.h"

void loans_borrow_log(struct partition *); /* on its shard */
void loans_begin(struct cluster *);        /* at random moments, until the cluster is quiet */
