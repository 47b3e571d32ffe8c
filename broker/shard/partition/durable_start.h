/* durable_start.h - tracks how much of a replica's log start would survive a power failure.
 *
 * A leader counts only this offset for DeleteRecords, and a follower reports only this one, so an
 * acknowledged trim is on the disk of every live replica.  All partitions of a log directory share
 * one write of its checkpoint (checkpoints.h); start_marker.h covers the cases where that fails. */
#pragma once
#include "common/base/base.h"

struct partition;

/* After a change of the log's range.  True: its start needs a new checkpoint. */
bool durable_start_note_change(struct partition *);
/* Returns the offset for the checkpoint that is being collected. */
int64_t durable_start_begin_checkpoint(struct partition *);
void durable_start_end_checkpoint(struct partition *, enum err written);
