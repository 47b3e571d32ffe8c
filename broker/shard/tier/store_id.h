/* store_id.h - the object that identifies the cluster's store.  All calls block.
 *
 * A share may be unmounted, or a bucket replaced, between two probes of store_monitor.h.  Puts and
 * removals then succeed, but must not count. */
#pragma once
#include "common/env/store.h"

/* *id is 0 after an error, or if the object is malformed. */
must_check enum err store_id_read(struct store *, const char *cluster_id, uint64_t *id,
				  struct text *why);
/* An existing id stays, and is no error. */
must_check enum err store_id_write(struct store *, const char *cluster_id, uint64_t id,
				   struct text *why);
must_check enum err store_id_check(struct store *, const char *cluster_id, uint64_t id,
				   struct text *why);
/* Also writes the same id again, which tests writes without leaving an object. */
must_check enum err store_id_rewrite(struct store *, const char *cluster_id, uint64_t id,
				     struct text *why);
