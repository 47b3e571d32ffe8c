/* trash_markers.h - transactions that are open at the end of a staged log.  Everything blocks. */
#pragma once
#include "broker/log/log.h"
#include "cluster/trash.pb-c.h"

/* Sets staged->open_from.  With `live_root`, the log was the start of a replica in that log
 * directory, and first gets the markers that the replica still has. */
must_check enum err trash_markers_complete(struct env *, struct plog *, const char *live_root,
					   Weir__TrashEntry *staged);
