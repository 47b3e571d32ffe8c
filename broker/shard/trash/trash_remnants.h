/* trash_remnants.h - finds the files that may still hold records after a purge. */
#pragma once
#include "broker/shard/trash/trash_index.h"
#include "common/base/arena.h"

struct dirs;

/* Sets out->remnants, in the arena, for a request with a topic and find_remnants.  There is one
 * index for each log directory.  Blocks, and changes no file. */
void trash_remnants_find(struct arena *, struct dirs *, const struct trash_index *,
			 const Weir__TrashRequest *, Weir__TrashEntries *out);
