/* discard_objects.h - the part of the discard gate (discard.h) for the object store.  It takes a
 * shard, because the objects of a deleted topic have no partition. */
#pragma once
#include "common/base/base.h"

struct object_removal;
struct shard;

bool discard_allows_objects(const struct shard *, unsigned evidence);
/* ERR_DENIED: the job was not submitted. */
must_check enum err discard_objects(struct shard *, struct object_removal *, struct str topic,
				    unsigned evidence);
