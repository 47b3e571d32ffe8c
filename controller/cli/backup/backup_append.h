/* backup_append.h - writes planned partitions to their leaders with WeirAppend.
 *
 * After any error the leader's log end is read again and its last batch compared with the backup's,
 * so nothing is written twice or behind other data.  Functions return an exit code. */
#pragma once
#include "controller/cli/backup/backup_cluster.h"
#include "controller/cli/backup/backup_plan.h"

struct append_task;
struct append_reader { /* supplies the batches below plan.files_end in place of files */
	/* Fills the empty buffer, from the first batch that ends behind `offset`. */
	int (*read)(const struct append_task *, int64_t offset, struct codec_buf *);
	bool (*must_wait)(const struct append_task *); /* true after backup_note_problem */
};

struct append_task {
	struct backup_task task; /* of the topic that is filled */
	const Weir__BackupTopic *source;
	struct append_reader *reader; /* or NULL */
	struct partition_plan plan;
	int64_t log_end;  /* the leader's; -1: unknown */
	bool is_in_doubt; /* a request with records has no good response yet */
	size_t file;      /* where to read on; behind the last file: in the tail */
	int64_t at;
};

/* Checks that every broker in service has the API, and that the caller may use it. */
must_check int backup_append_probe(struct backup_cluster *);
/* Fills the cluster's tasks, which are append_tasks, and moves their log starts. */
must_check int backup_append_all(struct backup_cluster *, const struct backup_dir *);
