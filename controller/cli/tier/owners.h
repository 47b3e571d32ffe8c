/* owners.h - tells which objects of a store the cluster's metadata names. */
#pragma once
#include "common/base/map.h"
#include "common/meta/remote_log.h"
#include "controller/cli/tier/catalog.h"

/* Reads the metadata with all remote segments.  The image is the caller's, also after a failure.
 * Returns an exit code. */
must_check int owners_load_image(struct cli *, struct image **out);
/* Initializes `ids` as the set of the partition's objects that have an owner. */
void owners_collect_ids(const struct image *, const struct stored_partition *, struct map *ids);
bool owners_lack_segment(const struct image *, const struct stored_topic *);
/* After catalog_load_indexes: makes the newest segment without an owner, if there is one, the
 * partition's head.  Sets its problem if that leaves out the end of another such segment. */
void owners_rewind_head(struct bucket *, const struct image *, struct stored_partition *);
