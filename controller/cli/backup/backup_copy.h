/* backup_copy.h - copies the partitions' logs into a backup, from where the last run ended.
 *
 * A pass reads the log start and high watermark of every partition and fetches up to there,
 * uncommitted transactions included.  A partition is copied from its start again if
 *   - the leader's batch at the backup's end is another one (an unclean election),
 *   - offsets are missing behind the backup's end (compaction may have removed a tombstone), or
 *   - the log starts earlier than before (records came back from the trash). */
#pragma once
#include "controller/cli/backup/backup_cluster.h"
#include "controller/cli/backup/backup_dir.h"
#include "controller/cli/backup/backup_progress.h"

struct copy_task {
	struct backup_task task;
	Weir__BackupPartition *saved; /* of the new manifest; its files grow with BACKUP_PUSH */
	int64_t target;               /* the pass copies up to here */
	int32_t checked_epoch;        /* leader epoch in which the last batch was compared */
	int64_t copied_bytes;
	bool is_incremental; /* it has batches of an earlier run, and no pass has ended */
	int n_restarts;
	const char *note; /* why it was copied again; or NULL */
};

struct backup_copy {
	struct backup_cluster *cluster; /* its tasks are copy_tasks */
	struct backup_dir *dir;
	int64_t generation;
	struct backup_progress progress;
	/* Copy up to the high watermark of any response with a gap, instead of needing another
	 * pass. */
	bool follows_compaction;
	/* Set by a pass.  Compaction may have replaced a record by one behind the target, or
	 * retention has overtaken the copy. */
	bool needs_pass;
	bool is_atomic; /* set by a pass: no transaction is committed in only some partitions */
};

/* Adds the task of a partition.  before: its state in the last run, or NULL. */
struct copy_task *backup_copy_add(struct backup_copy *, const Weir__BackupTopic *, int32_t number,
				  const Weir__BackupPartition *before, bool is_compacted);
must_check int backup_copy_pass(struct backup_copy *); /* an exit code */
