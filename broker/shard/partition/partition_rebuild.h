/* partition_rebuild.h - what a partition knows of producers and of transactions that were aborted:
 * noted with each batch, built again after a truncation. */
#pragma once
#include "broker/shard/partition/partition.h"

/* Before an append, or anything else that must know the producers.  ERR_PENDING: a change of the
 * log rebuilds them.  Another shortage: that has just failed. */
must_check enum err partition_know_producers(struct partition *);
/* The same, blocking, for a job that has the whole partition: it is being opened or closed. */
must_check enum err partition_rebuild_now(struct partition *, struct plog *);
/* Likewise blocking: the aborted transactions that the log's batches alone show. */
must_check enum err partition_replay_aborts(const struct partition *, struct plog *,
					    struct aborted *);
/* Notes a batch as it stands in a log, without questions; a control batch is whole. */
void partition_note(struct partition *, const struct batch *, int64_t now_ms);
void partition_noted(struct partition *, const struct producer_append *); /* it was appended */

/* A rebuild as a part of another job.  Only the work blocks, and it does not use the partition. */
struct rebuild {
	bool is_retry; /* an earlier one has failed */
	struct env *env;
	struct producers producers;
	struct aborted aborted; /* of the markers that were replayed */
	int64_t next;           /* everything below is in `producers`; -1: nothing was loaded */
	int64_t end;            /* of the log */
	bool has_holes, is_complete;
	char dir[PARTITION_PATH_MAX];
};
void rebuild_begin(struct rebuild *, const struct partition *);
must_check enum err rebuild_work(struct rebuild *, struct plog *);
void rebuild_end(struct rebuild *, struct partition *); /* also if the work has failed or not run */
