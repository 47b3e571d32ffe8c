/* append.h - plog_append in two halves, for a shard, which must not wait for the disk.
 *
 * plog_try_append only writes into open files and cached pages.  If the batches need more, a job
 * borrows the log (loan.h) for plog_prepare_append, after which the same append succeeds. */
#pragma once
#include "broker/log/log.h"

#define PAGE_CACHED_MS 1000 /* a page that was used this recently is not probed */

struct append_plan { /* describes the batches of one append */
	int64_t bytes, first_offset, last_offset, max_time_ms;
	int64_t now_ms;
	int32_t n_batches;
	bool has_gap;       /* between batches, or within one of a compacted log */
	bool opens_indexes; /* of an empty segment, so that no later append waits for them */
};

/* ERR_PENDING: nothing was written, and the plan is filled in unless the log is lent.  After
 * ERR_NOSPACE the file may have a torn tail, for plog_catch_up or the next preparation. */
must_check enum err plog_try_append(struct plog *, const struct plog_batch *, int n, int64_t now_ms,
				    struct append_plan *, struct plog_appended *);
/* Blocks.  A roll is reported even if a later step fails. */
must_check enum err plog_prepare_append(struct plog *, const struct append_plan *,
					struct plog_appended *);
/* A write into the middle of an evicted page reads it first.  The active segment must be open. */
bool plog_is_tail_cached(struct plog *);

/* ---- other work that a shard leaves to a job ------------------------------------------------- */

bool plog_owes_rewrite(const struct plog *);      /* plog_flush_begin would block */
bool plog_has_stale_point(const struct plog *);   /* recovery-point-lowered may be removed */
bool plog_must_write_to_sleep(const struct plog *); /* plog_sleep would block */
bool plog_close_clean_files(struct plog *);       /* plog_sleep without its writes */
void plog_cancel_closing(struct plog *); /* the budget of open files no longer counts on it */
/* Writes the buffer, truncates a torn tail, rewrites, and removes a stale point.  Blocks. */
must_check enum err plog_catch_up(struct plog *);
void plog_prefetch(const struct plog *); /* into the processor's cache, before an append */
