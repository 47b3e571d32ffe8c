/* demotion.h - log directories that the controller has found slow or hung.
 *
 *   slow   its replicas lead only if no other can.  Leaders keep them in the ISR only while
 *          min.insync.replicas needs them.
 *   hung   the controller takes its replicas out of every ISR that has another possible leader,
 *          and admits them to none.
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
bool demotion_affects_broker(const struct image *, int32_t broker);
bool demotion_affects_cluster(const struct image *);
