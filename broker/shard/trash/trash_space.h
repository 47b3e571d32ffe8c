/* trash_space.h - the free space that the trash leaves.  It gives way well before producers are
 * refused. */
#pragma once
#include "broker/shard/base/broker.h"
#include "broker/shard/trash/trash_index.h"

/* Would so many more bytes leave that log directory short of space?  Any thread. */
bool trash_is_short(const struct broker *, int dir, int64_t more_bytes);
/* Repeated trims give way earlier, so that they leave space for all other entries. */
bool trash_is_short_for_trims(const struct broker *, int dir);
/* Blocks to query the disk itself: the figures of the other two are up to a second old. */
bool trash_lacks_space(const struct broker *, const struct trash_index *, enum trash_rank);
