/* staged_names.h - the staged replicas (trash_stage.h) of one log directory, in memory, so that a
 * shard can place a new replica without reading a disk. */
#pragma once
#include <stdatomic.h>

#include "broker/shard/trash/trash_index.h"

struct staged_names { /* zeroed: none */
	atomic_flag lock;
	struct strmap map;
};

/* Reads the index's log directory; after an error the names stay.  Blocks; one job at a time. */
must_check enum err staged_names_load(struct staged_names *, const struct trash_index *);
/* What trash_stage_read would have returned at the last load.  Any thread. */
enum err staged_names_find(struct staged_names *, struct uuid topic_id, int32_t partition);
void staged_names_fini(struct staged_names *);
