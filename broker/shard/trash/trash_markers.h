/* trash_markers.h - transactions that are open at the end of a staged log.  Everything blocks. */
#pragma once
#include "broker/log/log.h"
#include "broker/shard/trash/trash_stage.h"

/* Sets staged->open_from.  With `log_start`, its last source, the log was the start of a replica
 * in that log directory, and first gets the markers that the replica still has. */
must_check enum err trash_markers_complete(struct env *, struct plog *,
					   const struct trash_source *log_start,
					   Weir__TrashEntry *staged);
