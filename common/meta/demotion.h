/* demotion.h - log directories that the controller has found slow, hung or full.
 *
 *   slow   its replicas lead only if no other can.  Leaders keep them in the ISR only while
 *          min.insync.replicas needs them.
 *   hung   the controller takes its replicas out of every ISR that has another possible leader,
 *          and admits them to none.
 *   full   independent of those.  Elections prefer replicas with space, but no leader is moved:
 *          that would fill the other disks, too.
 *
 * A demoted replica has lost nothing, so the usual rules of the ELR apply.  A demotion ends with
 * the broker's process, and with the controller's term: a successor renews it in its first batch,
 * unless it is of an older release, which would never lift it. */
#pragma once
#include "common/meta/image.h"

#define DEMOTION_DIRS_MAX 16

enum demotion { DEMOTION_NONE, DEMOTION_SLOW, DEMOTION_HUNG };

enum demotion demotion_of_dir(const struct image_broker *, int32_t position);
/* A replica that is not assigned to a directory counts as being in the broker's worst one. */
enum demotion demotion_of_replica(const struct image *, const struct image_partition *,
				  int32_t broker);
bool demotion_is_replica_full(const struct image *, const struct image_partition *, int32_t broker);
bool demotion_is_broker_full(const struct image_broker *); /* in all of its directories */
/* The state of its disk that keeps a replica from replacing a working leader; NULL: none. */
const char *demotion_find_obstacle(const struct image *, const struct image_partition *,
				   int32_t broker);
bool demotion_affects_broker(const struct image *, int32_t broker);
bool demotion_affects_cluster(const struct image *);
