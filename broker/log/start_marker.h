/* start_marker.h - <offset>.start, a file whose name is a lower bound of the log start.
 *
 * It stands in for log-start-offset-checkpoint where that cannot be used: the disk has no block for
 * it, its rows may be those of an earlier log (recovery_point.c), or the replica is about to enter
 * a log directory.  The content means nothing.  Kafka and 0.3.0 ignore the file. */
#pragma once
#include "broker/log/log.h"

/* Might a start after a crash ignore what the checkpoints say about this log? */
bool start_marker_is_needed(const struct plog *);
/* Might a power loss have the same effect, unless partition_meta_sync runs first?  It can take an
 * unsynced partition.metadata away, or bring a removed recovery-point-lowered back. */
bool start_marker_is_dir_unsynced(const struct plog *);
/* Creates or raises it.  It is durable once `dir` is synced. */
must_check enum err start_marker_put(struct env *, const char *dir, int64_t start);
/* Before the log start becomes lower.  Blocks if there is a marker. */
must_check enum err start_marker_remove(struct env *, const char *dir);
/* While a log is opened: raises o->start_offset to the marker. */
must_check enum err start_marker_apply(struct env *, const struct plog_names *,
				       struct plog_options *o);
