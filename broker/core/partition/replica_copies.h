/* replica_copies.h - decides between two copies of a replica in a broker's log directories, and
 * when a replica whose directory is missing may start again in another one. */
#pragma once
#include "common/meta/image.h"

struct replica_copy {
	int64_t end;
	int32_t last_epoch;  /* of its last batch; -1: it has no batch */
	int32_t order_epoch; /* of the last mirror truncation that it has carried out */
};
/* Above 0: `a` is the replica.  Below 0: `b`.  0: the content does not tell. */
int replica_copies_compare(struct replica_copy a, struct replica_copy b);

/* True if another broker leads and nobody counts on this replica, or if its loss was accepted. */
bool replica_copies_may_rebuild(const struct image *, const struct image_partition *, int32_t self);
