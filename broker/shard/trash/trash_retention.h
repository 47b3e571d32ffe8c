/* trash_retention.h - how long the trash keeps an entry.
 *
 * An operator who has set a delete delay has said when deleted data must be gone, so that delay
 * applies instead of log.trash.retention.ms. */
#pragma once
#include "cluster/trash.pb-c.h"

struct image_topic;
struct shard;

/* For a new entry; 0: none is made.  The topic may be NULL. */
int64_t trash_retention_choose(const struct shard *, const struct image_topic *);
/* The least for existing entries: a raised log.trash.retention.ms applies to them. */
int64_t trash_retention_get_floor(const struct shard *);
int64_t trash_retention_apply_floor(const Weir__TrashEntry *, int64_t floor_ms);
