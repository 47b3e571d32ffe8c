/* aborts.h - what a partition knows of aborted transactions (aborted_txns.h), and their files.
 *
 * Rows are found in the markers as these are appended or replayed.  The files are written together
 * with the producers' snapshots, so whatever lies below the newest snapshot is in them.  A start
 * checks them against their checksums (txn_checksums.h). */
#pragma once
#include "broker/core/partition/aborted_txns.h"
#include "broker/core/partition/producer.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/txn_checksums.h"

struct partition;
struct plog;

/* Before the producers take note of a batch. */
void aborts_note(struct aborted *, const struct producers *, const struct producer_append *);
/* After a truncation.  The files follow in the rebuild (partition_rebuild.h). */
void aborts_cut(struct partition *, int64_t end);
void aborts_drop_deleted(struct partition *); /* those of segments that no longer exist */

/* Those below `upto` that are not saved yet, with all of their segments; heap.  *n may be 0. */
struct txn_index_row *aborts_unsaved(const struct partition *, int64_t upto, int32_t *n);
/* By the segments of `copy`, which need not be those of its own log. */
struct txn_index_row *aborts_all(const struct partition *, const struct plog *copy, int32_t *n);
void aborts_saved(struct partition *, int64_t upto);
bool aborts_may_have_checksums(const struct partition *); /* on disk, or due to be written */
/* The files tell of every one below. */
int64_t aborts_told_to(const struct partition *);

struct loaded_aborts {
	int64_t upto;        /* the snapshot's offset */
	int64_t last_marker; /* the highest of all rows in the files, or -1 */
	int64_t lost_segment; /* the first that may be gone with its rows, or INT64_MAX */
	bool is_damaged;     /* aborts_restore must follow */
	struct txn_checksums verified; /* the caller frees it, also after an error */
};
/* From a job: loads and checks the rows below the snapshot at `upto`. */
must_check enum err aborts_load(struct env *, struct partition *, const char *dir,
				const struct plog_names *, int64_t upto, struct loaded_aborts *);
/* From the same job, once the log is open: replays all markers, and corrects the files. */
must_check enum err aborts_restore(struct env *, struct partition *, struct plog *, const char *dir,
				   const struct loaded_aborts *);
