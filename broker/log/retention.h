/* retention.h - deletes a log's old segments: those below its start, or past the size or time
 * limit of its config.  None goes that reaches past `bound`, the high watermark. */
#pragma once
#include "broker/log/log.h"

/* ---- without a file call --------------------------------------------------------------------- */

/* An upper bound of plog_retain's *n_segments, close once the ages of the segments were read. */
int32_t plog_estimate_expired(struct plog *, int64_t bound, int64_t now_ms);
/* False also if it would take a read to tell. */
bool plog_is_older_than(const struct plog *, int64_t below_offset, int64_t timestamp_ms);
struct plog_segment {
	int64_t base, end, bytes;
	int64_t newest_ms; /* from which it ages; INT64_MAX: it would take a read to tell */
};
struct plog_segment plog_describe_segment(struct plog *, int32_t i, int64_t now_ms);
int32_t plog_count_segments_below(const struct plog *, int64_t offset); /* that end at or below */
/* Closes the files of old segments that were not read lately. */
void plog_close_unused(struct plog *);

/* ---- these block ----------------------------------------------------------------------------- */

/* Raises the log start past the *n_segments that have expired, and renames the first to .deleted.
 * Each of the others takes a further call, which first syncs the directory and may find more.  A
 * caller that does not want to hold the log for that long syncs it between the calls, and says so.
 */
must_check enum err plog_retain(struct plog *, int64_t bound, int64_t now_ms, int32_t *n_segments);
void plog_note_delete_synced(struct plog *);
/* Where the log would start after plog_retain with these limits; changes nothing. */
must_check enum err plog_retained_from(struct plog *, int64_t retention_ms, int64_t retention_bytes,
				       int64_t bound, int64_t now_ms, int64_t *start);
/* It would leave nothing: the caller's last chance to write down what only the records say. */
bool plog_expires(struct plog *, int64_t bound, int64_t now_ms);

/* ---- unlinking the renamed segments after file.delete.delay.ms ------------------------------- */

/* Only the work blocks, and it does not use the log.  No plog_retain may run before the end. */
struct plog_purge;
/* NULL: none is due.  Segments from `saved_start` on stay while that is below the log start: after
 * a crash they show that retention has moved it. */
struct plog_purge *plog_purge_begin(struct plog *, int64_t now_ms, int64_t saved_start);
void plog_purge_work(struct plog_purge *);
void plog_purge_end(struct plog *, struct plog_purge *);
