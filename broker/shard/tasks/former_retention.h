/* former_retention.h - the retention that a replica had before it was shortened.  Segments that it
 * would have kept go to the trash; all other retention is routine.
 *
 * It counts for one log.trash.retention.ms from the first time that the shorter one is applied.  A
 * file beside the log, "retention-limits", carries it over a restart, which also covers a change in
 * the options file or while the broker was down.  Kafka ignores the file. */
#pragma once
#include "common/base/base.h"

struct retention_limits {
	int64_t ms, bytes; /* -1: no limit */
};
struct former_retention {
	struct retention_limits current;
	struct retention_limits limits; /* never shorter than the current ones */
	struct retention_limits saved;  /* in the file */
	int64_t applied_ms;             /* monotonic; 0: the current ones were not applied yet */
	int saved_dir;                  /* a move to another log directory leaves the file behind */
	bool has_file, is_saving;
};

struct partition;
/* After p->conf has changed; touches no file. */
void former_retention_note(struct partition *);
/* The current limits may be out of date: they count as shortened from no limits. */
void former_retention_lift_limits(struct partition *);
/* In the job that opens the log in `dir`.  Fails only for lack of descriptors. */
must_check enum err former_retention_load(struct partition *, const char *dir);
/* A job writes the file after a change; an empty log gets none. */
void former_retention_persist(struct partition *);
void former_retention_persist_now(struct partition *); /* blocks; when the log is closed */
/* Retention has run, with all of the current limits or not. */
void former_retention_note_run(struct partition *, bool is_complete);
