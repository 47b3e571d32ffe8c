/* trash_remnants.h - finds the files that may still hold records after a purge. */
#pragma once
#include "broker/shard/trash/trash_index.h"
#include "common/base/arena.h"

/* Adds those of one log directory to out->remnants, in the arena, for a request with a topic and
 * find_remnants.  Blocks if the directory is online, and changes no file. */
void trash_remnants_find(struct arena *, const struct trash_index *, bool is_online,
			 const Weir__TrashRequest *, Weir__TrashEntries *out);
