/* cold_read.h - loads cold data for the readers of a shard, in JOB_READ jobs of its directory.
 *
 * It is the loader of the shard's logs (broker/log/lookup.h): a read that returns ERR_PENDING has
 * asked for its load already, or its log is lent.  The reader waits, and then repeats the read with
 * all of its checks. */
#pragma once
#include "broker/log/log.h"
#include "common/wire/kerr.h"

struct partition;
struct shard;

void cold_read_init(struct shard *); /* after the budget of open files */
void cold_read_free(struct shard *); /* after the partitions */

struct disk_waiter { /* zeroed at first */
	struct list node;
	void (*resume)(struct disk_waiter *); /* NULL: it is not waiting */
	int64_t since_us, disk_wait_us;       /* the latter: of all its waits that have ended */
};
/* After ERR_PENDING.  `resume` runs once, when a retry may have another result: a load or a change
 * of the log has ended, the disk is stalled, or the partition is no longer led or served. */
void cold_read_wait(struct partition *, struct disk_waiter *, void (*resume)(struct disk_waiter *));
void cold_read_cancel(struct disk_waiter *); /* it need not be waiting */
bool cold_read_is_served(const struct partition *); /* false: nothing would resume a waiter */
bool cold_read_is_loading(struct partition *);       /* a job reads its log */
/* The retriable error that a request gets instead of a wait; KERR_NONE: it may wait. */
enum kerr cold_read_check_wait(const struct partition *);

/* For a span that goes into a response: notes its disk, for jobs that have to load it again. */
void cold_read_note_disk(const struct partition *, struct plog_read *);
bool cold_read_is_old(const struct plog_read *, int64_t now_us); /* it may have been evicted */
/* On any shard, before a span is sent.  True: it was evicted while its request waited, and `done`
 * runs when it is loaded again, or with is_loaded false when its disk is stalled. */
bool cold_read_reload(struct shard *, const struct plog_read *,
		      void (*done)(void *request, void *op, bool is_loaded), void *request,
		      void *op);

/* partition_listeners.c */
void cold_read_note_changing(struct partition *);
void cold_read_wake(struct partition *);
void cold_read_interrupt(struct partition *, enum kerr);
void cold_read_forget(struct partition *);
