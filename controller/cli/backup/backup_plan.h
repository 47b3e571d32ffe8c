/* backup_plan.h - what a restore writes to one partition, found by checking all of its files.
 *
 * It is the saved batches below `files_end`, then a tail that is made here:
 *   - the records of the next batch that are not later than --until,
 *   - an abort marker for each transaction that is open there, so that no consumer waits for it,
 *   - for an empty log, a batch without records that moves the log end to the saved offset.
 * The same backup and time always give the same bytes, so an interrupted restore can go on. */
#pragma once
#include "controller/cli/backup/backup_read.h"

struct partition_plan {
	int64_t files_end;   /* offset */
	/* before the markers that were added; no group is restored beyond it */
	int64_t records_end;
	int64_t end;
	struct str tail;
	int64_t records, bytes;
	int64_t oldest_ms; /* the lowest of the batches' newest timestamps; INT64_MAX: none */
	int32_t n_open;    /* transactions that the tail aborts */
};

/* An exit code.  The tail lies in `mem`. */
must_check int backup_plan_partition(const struct backup_dir *, struct backup_scan *,
				     const Weir__BackupTopic *, int32_t number, int64_t until_ms,
				     struct arena *mem, struct partition_plan *);
