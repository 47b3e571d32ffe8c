/* lookup.h - reads of a log that do not wait for the disk.
 *
 * A lookup is a function that only reads a log.  On a shard it runs against open files and cached
 * pages.  After a miss the shard's loader runs the same function in a job, on a snapshot of the
 * log, and the caller gets ERR_PENDING.  Its retry usually finds the files open and the pages
 * cached.  If not, it gets the job's result, so progress never depends on the page cache.
 *
 * A log that no shard has (open_files.h) has no loader, and its lookups block. */
#pragma once
#include "broker/log/batch_walk.h"
#include "broker/log/log.h"

struct log_lookup {
	/* It uses only its arguments.  Lookups that it makes are a part of it. */
	enum err (*run)(struct plog *, struct log_lookup *);
	/* `out` has a job's result, and the log may have grown or been trimmed since.  Completes
	 * the result, or returns false to refuse it.  NULL: it is always good. */
	bool (*accept)(struct plog *, struct log_lookup *, const struct log_lookup *done);
	int64_t key[3]; /* a retry has the same `run` and key; the rest may differ */
	union {
		struct {
			int64_t bound, max_bytes;
			bool min_one;
		};
		struct batch batch;
	} in;
	struct str data; /* further input; a job gets a copy */
	int64_t bytes;   /* that a job would read beyond indexes and headers; `run` may set it */
	union {          /* holds no reference after a job */
		struct plog_read span;
		struct plog_time time;
		struct batch header;
		int64_t numbers[3];
	} out;
};
must_check enum err plog_look_up(struct plog *, struct log_lookup *);

/* For `run`: plog_read that ignores whether the span is cached, and a walk over such a span. */
must_check enum err plog_locate(struct plog *, int64_t offset, int64_t bound, int64_t max_bytes,
				struct plog_read *);
void plog_walk_span(const struct plog *, const struct plog_read *, struct log_walk *);

/* Lookups, like those of log.h. */
/* plog_read for a job that reads the span itself: its bytes are not loaded. */
must_check enum err plog_find_span(struct plog *, int64_t offset, int64_t bound, int64_t max_bytes,
				   struct plog_read *);
/* Of the first batch that reaches `offset`; its `at` is NULL.  ERR_NOT_FOUND: there is none. */
must_check enum err plog_read_header(struct plog *, int64_t offset, struct batch *);
/* After it has succeeded, the ages of all segments are known without a read. */
must_check enum err plog_load_times(struct plog *);
must_check enum err plog_get_max_time(struct plog *, int64_t *timestamp_ms); /* -1: none */

/* ---- for the loader -------------------------------------------------------------------------- */

struct log_loader {
	/* Gets the result of each attempt on the shard, and returns the result for the caller. */
	enum err (*complete)(void *owner, struct log_lookup *, enum err);
};
/* For an observer that is not the shard: lookups block although the log has a loader. */
void plog_set_blocking(struct plog *, bool);

struct log_snapshot;
/* `stamp` is not 0, and differs from that of all earlier snapshots of the partition. */
struct log_snapshot *log_snapshot_take(struct plog *, uint32_t stamp);
must_check enum err log_snapshot_run(struct log_snapshot *, struct log_lookup *); /* in the job */
/* Gives the log the files and times that the job has loaded, and closes the other files.  The log
 * is not lent; NULL: it is gone. */
void log_snapshot_merge(struct log_snapshot *, struct plog *);
/* After the merge.  ERR_PENDING: the result is of no use, because the log has changed. */
must_check enum err log_snapshot_use(const struct log_snapshot *, struct plog *,
				     struct log_lookup *, const struct log_lookup *done);
void log_snapshot_free(struct log_snapshot *); /* after the merge; NULL is fine */

struct log_walk;
/* Searches the walk's batch, from an offset on.  Sets the result only if its offset is -1. */
must_check enum err plog_find_time_in_batch(const struct log_walk *, int64_t timestamp_ms,
					    int64_t from, struct plog_time *);
