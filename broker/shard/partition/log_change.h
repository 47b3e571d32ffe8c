/* log_change.h - changes a partition's log in a job of its directory, one change at a time.
 *
 * The job borrows the log, and p->log is a stand-in (broker/log/loan.h).  Appends and reads of
 * this partition wait meanwhile, so a change should make few calls.  Other partitions go on.
 *
 * One event can ask for a change of thousands of logs.  A shard then lends only as many as the
 * directory's threads can work on, and the others are served until it is their turn. */
#pragma once
#include "broker/log/loan.h"

struct partition;

/* Embedded in its submitter's memory.  The partition stays until `end` has returned. */
struct log_change {
	/* On the shard, when it is this change's turn.  It checks that the change is still wanted,
	 * and copies what `work` needs.  False: there is no job.  May be NULL. */
	bool (*begin)(struct log_change *);
	/* In the job.  It must not use the partition. */
	enum err (*work)(struct log_change *, struct plog *);
	/* Instead of `work`, for a change that spans two disks.  On the shard, with the log lent:
	 * it starts jobs of its own, which may use `log` until log_change_release. */
	void (*hold)(struct log_change *);
	/* On the shard, once, with the log back in place.  ERR_CLOSED: `work` did not run, because
	 * `begin` declined, or the partition was dropped or had failed.  Either of those may also
	 * have happened while it ran. */
	void (*end)(struct log_change *, enum err);
	enum job_priority priority;
	bool is_prompt; /* it does not wait for a turn; see LANE_PROMPT */
	bool outlasts_drop; /* it also runs for a partition that was dropped */

	struct partition *p; /* this and the rest are set by log_change_submit */
	struct plog *log;    /* while it is lent */
	struct list node;
	struct list in_turns; /* while it waits for a turn */
	bool awaits_turn;
	struct change_turns *turns; /* while it has a turn */
	struct job job;
	enum err err;
};

/* Calls nothing before it returns. */
void log_change_submit(struct partition *, struct log_change *);
void log_change_release(struct log_change *, enum err); /* after `hold`; calls `end` */
/* For a callback that needs the log itself, such as the done() of a flush.  True: the log is lent,
 * and mail->fn runs after the change's `end`.  The caller holds the partition until then. */
bool log_change_defer(struct partition *, struct mail *);
