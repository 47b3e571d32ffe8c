/* append_queue.h - appends that wait for their partition's log, in the order of their arrival.
 *
 * A shard appends only if that cannot wait for the disk (broker/log/append.h).  Otherwise
 * append_queue_write returns ERR_PENDING and has a job prepare the log.  The caller parks a waiter,
 * and starts over, with all its checks, when that is retried.  Appends also wait while the log is
 * lent (log_change.h), and while too much of it is not flushed (dirty_bytes.h). */
#pragma once
#include "common/env/env.h"
#include "common/wire/kerr.h"

struct partition;
struct plog_batch;
struct shard;

struct append_waiter { /* zeroed at first; it has left the queue when either function is called */
	/* `records`: see append_queue_keep; valid during the call. */
	void (*retry)(struct append_waiter *, struct str records);
	/* The timeout is over, the disk has stalled, or the leadership or the partition is gone.
	 * NULL: the waiter outlasts all that, and its owner cancels it. */
	void (*fail)(struct append_waiter *, struct partition *, enum kerr);
	int64_t waited_us; /* in total */

	struct partition *p; /* while it waits */
	struct list node;
	struct timer deadline;
	int64_t ticket; /* from append_queue_admits; 0: it goes first, and is never throttled */
	int64_t since_us;
	char *kept;
	size_t n_kept;
};

struct append_queue { /* of a partition */
	struct list waiters;
	struct timer timer;
	struct preparation *preparation; /* or NULL */
	int64_t n_tickets, n_parked;
	enum err shortage; /* that the preparation has met, while its waiters are retried */
	int32_t n_reclaims; /* preparations in a row that found no descriptor */
};

/* The shard's own batches, and those of its clients, wait at least so long. */
#define APPEND_WAIT_MS_MIN 5000

void append_queue_init_shard(struct shard *);
void append_queue_init(struct partition *);
/* For bulk data, before its checks.  False: it must wait, if only behind an earlier append. */
bool append_queue_admits(struct partition *, struct append_waiter *);
/* Like plog_append; it also saves the producers at a roll, and notes gaps (holes.h). */
must_check enum err append_queue_write(struct partition *, const struct plog_batch *, int n);
/* Calls nothing before it returns.  The timeout covers all waits of this waiter. */
void append_queue_park(struct partition *, struct append_waiter *, int64_t timeout_ms);
/* Copies fetched records for the retry of a parked waiter.  If the shard has too many such copies,
 * the retry gets none and fetches them again. */
void append_queue_keep(struct append_waiter *, struct str records);
void append_queue_cancel(struct append_waiter *); /* it need not be parked */

void append_queue_resume(struct partition *);
void append_queue_note_stall(struct partition *);
void append_queue_fail(struct partition *, enum kerr);
void append_queue_close(struct partition *, enum kerr);
