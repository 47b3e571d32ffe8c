/* exchange_run.h - runs the steps of segment_swap.h for compaction and repair.
 *
 * Only the renames borrow the log, so appends do not wait for the syncs between them.  A partition
 * that fails on the way is left as after a crash. */
#pragma once
#include "broker/log/segment_swap.h"
#include "broker/shard/partition/log_change.h"

struct exchange_run {
	struct plog_exchange *exchange;
	void (*switched)(struct exchange_run *); /* before the new segment is read; may be NULL */
	/* ERR_INVALID: the log has changed, or is no longer served. */
	void (*done)(struct exchange_run *, enum err);

	int step; /* this and the rest are set by exchange_run_start */
	struct log_change change;
	struct job sync;
};

void exchange_run_start(struct partition *, struct exchange_run *); /* the caller holds it */
