/* persist_now.h - blocking reads and writes of the leader epochs and producer snapshots beside a
 * log.  persist.h does the same in jobs. */
#pragma once
#include "broker/log/format/producer_file.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/txn_checksums.h"
#include "broker/shard/partition/partition.h"

/* Of producers and aborted transactions just before `offset`, for a snapshot of them. */
struct producers_copy {
	int64_t offset;
	struct txn_index_row *aborts; /* heap */
	int32_t n_aborts;
	struct txn_checksums checksums;
	bool updates_checksums;
	int32_t n;
	char dir[PARTITION_PATH_MAX];
	struct producer_row rows[];
};
struct producers_copy *producers_copy(const struct partition *, int64_t offset);
/* Adds the checksums of the aborted transactions, by the segments of that log. */
void producers_copy_add_checksums(struct producers_copy *, const struct partition *,
				  const struct plog *);
/* The same, and the rows of all its segments. */
void producers_copy_add_aborts(struct producers_copy *, const struct partition *,
			       const struct plog *);
must_check enum err producers_copy_write_aborts(struct env *, const struct producers_copy *);
must_check enum err producers_copy_write(struct env *, const struct producers_copy *);
void producers_copy_free(struct producers_copy *);

bool persist_is_saved(const struct partition *); /* its epochs are */
must_check enum err persist_epochs_now(struct partition *);
must_check enum err persist_producers_unsynced(struct partition *); /* producer_file_put */
must_check enum err persist_producers_now(struct partition *); /* at the log's end */

/* A corrupt epoch file counts as empty. */
must_check enum err persist_load_epochs(struct env *, struct partition *, const char *dir);
/* Producers become the newest snapshot at or below `upto`; *at is its offset, -1: none. */
must_check enum err persist_load_producers(struct env *, struct producers *, const char *dir,
					   struct plog_names *, int64_t upto, int64_t *at);
