/* store_id.h - checks in a job that the store is still the cluster's.  Both calls block.
 *
 * A share may be unmounted, or a bucket replaced, between two probes of store_monitor.h.  Puts and
 * removals then succeed, but must not count. */
#pragma once
#include "common/env/store.h"

must_check enum err store_id_check(struct store *, const char *cluster_id, uint64_t id,
				   struct text *why);
/* Also writes the same id again, which tests writes without leaving an object. */
must_check enum err store_id_rewrite(struct store *, const char *cluster_id, uint64_t id,
				     struct text *why);
