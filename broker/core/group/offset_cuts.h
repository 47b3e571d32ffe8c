/* offset_cuts.h - applies the cuts of a log (common/meta/log_cuts.h) to committed offsets.
 *
 * An offset is stored as it was committed, and lowered whenever it is read.  Pure. */
#pragma once
#include "broker/core/group/offsets.h"
#include "common/meta/image.h"

/* For this long after a cut, a consumer may still commit what it read before: twice the default of
 * max.poll.interval.ms. */
#define LATE_COMMIT_MS 600000

/* Like offsets_of_topic, but returns where the group continues.  The result may be in `lowered`. */
const struct offset_entry *offsets_find_position(const struct offsets *, const struct image_topic *,
						 int32_t partition, struct offset_entry *lowered);
/* Sets the cut_epoch of an offset that a client commits now.  The partition must exist. */
void offsets_stamp_commit(const struct offsets *, const struct image_topic *, int32_t partition,
			  int64_t wall_ms, struct offset_entry *);
