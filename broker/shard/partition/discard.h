/* discard.h - the one gate for removing acknowledged data from this broker.
 *
 * A caller names a reason and the evidence that it has; discard_rule.h decides; the gate logs
 * the removal with its reason and carries it out.  The gate adds the evidence that holds for the
 * whole broker (agreement.h).  `make lint` rejects any other caller of the functions that remove
 * data: tests/lint/discard.txt lists them.  With the verdict DISCARD_TO_TRASH the gate first makes
 * an entry in the trash (trash.h).  Files are changed by jobs (log_change.h).
 *
 * ERR_DENIED: the evidence is not enough, and nothing was changed. */
#pragma once
#include "broker/core/partition/discard_rule.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/tasks/former_retention.h"
#include "common/wire/kerr.h"

struct dirs_row;
struct image_topic;
struct partition;
struct shard;

struct discard {
	enum discard_reason reason;
	unsigned evidence; /* of enum discard_evidence */
};

/* Stops serving a replica and removes its directory; waiting requests get the error.  Without
 * evidence the directory is renamed to -stray and kept.  The topic, as it last was, is for the
 * trash; NULL: unknown. */
void discard_replica(struct partition *, const struct image_topic *, struct discard, enum kerr);
/* The same for a replica that has moved away, and was found at the start but never opened. */
void discard_found_replica(struct shard *, struct dirs_row *, const struct image_topic *,
			   int32_t partition, struct discard);
/* Lets the outdated copies of an open replica (second_copy.h) expire, if it is in sync. */
void discard_second_copies(struct partition *);

/* ---- the end of a log, or all of it ---------------------------------------------------------- */

enum cut_kind {
	CUT_END, /* a follower's log then ends at or below `offset` */
	/* The log is emptied, and starts at `offset`.  With `batch`, which begins there, the log
	 * is empty already and starts inside it.  It then has that batch, and the same start. */
	CUT_WHOLE,
	/* A mirror's order: the log ends at or below `offset`, also if that is below its start.
	 * These may be the records' only copies, so it fails when their entry in the trash cannot
	 * be made.  If `offset` lies in a gap, `batch`, an empty one, is appended to end there. */
	CUT_ORDERED,
};

/* In its submitter's memory.  Until it is done the replica takes no role from the metadata, and the
 * submitter neither appends to the log nor reports its end. */
struct discard_cut {
	enum cut_kind kind;
	int64_t offset;
	struct discard why;
	struct batch batch; /* `at` NULL: none */
	/* When it is its turn, before the gate decides; it may renew `why`.  May be NULL. */
	void (*prepare)(struct discard_cut *);
	/* In the job, around discard_run_cut.  May be NULL. */
	enum err (*work)(struct discard_cut *, struct plog *);
	/* Nothing was changed with ERR_DENIED, with ERR_PENDING (a producer snapshot is being
	 * written) and with ERR_CLOSED (there is newer metadata).  It is ERR_CLOSED, too, whenever
	 * the partition was dropped or has failed. */
	void (*done)(struct discard_cut *, enum err);

	struct log_change change;    /* this and the rest are the gate's */
	int64_t old_start, old_end;  /* of the log, when the job began */
	int64_t routine_before_ms;
	enum err refusal;
	struct trash_put *trash;
	struct truncation *truncation;
};
void discard_submit_cut(struct partition *, struct discard_cut *); /* one at a time */
must_check enum err discard_run_cut(struct discard_cut *, struct plog *);

/* ---- the start of a log ---------------------------------------------------------------------- */

/* Raises the log start: at once, or after a job has put the records into the trash.  A leader's
 * trim is given up if it loses the leadership before that.  Retention removes the segments.
 * With a remote log a leader's start rises at most to its start, and a follower's to its end. */
must_check enum err discard_log_start(struct partition *, int64_t offset, struct discard);
/* May the trash still have records that were trimmed from this log? */
bool discard_has_trim_in_trash(const struct partition *);
void discard_note_trim(struct partition *);

/* One plog_retain, within a change of the log. */
struct discard_expiry {
	int64_t bound, now_ms;
	bool is_continued; /* only the segments below the log start go */

	struct plog_config allowed; /* this and the rest are the gate's */
	struct retention_limits former;
	bool is_tiered;
	struct trash_put *trash;
};
/* Returns how many segments may have expired; with 0 only the end must follow. */
int32_t discard_plan_expiry(struct discard_expiry *, struct partition *);
void discard_begin_expiry(struct discard_expiry *, struct partition *); /* before the job */
must_check enum err discard_run_expiry(struct discard_expiry *, struct plog *, int32_t *n_segments);
void discard_end_expiry(struct discard_expiry *, struct partition *, enum err);

/* For compaction and for the coordinators, which remove single records themselves: may they do so
 * now?  They ask before each round. */
bool discard_is_allowed(const struct partition *, enum discard_reason);
/* An operator's request confirms the cleanup policy, so it needs no controller. */
bool discard_allows_compaction(const struct partition *, bool is_requested);
