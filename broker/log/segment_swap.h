/* segment_swap.h - a new segment takes the place of several old ones: old or new after a crash at
 * any instruction, and readers never see anything between.
 *
 *   files                          the log                         who
 *   <base>.log.cleaned, synced     old                             the caller, in jobs
 *   ... renamed to .swap           old; a start finishes it        plog_exchange_begin, loan
 *   names synced                   "                               plog_exchange_work, job
 *   old ones to .deleted           new, from one call to the next  plog_exchange_switch, loan
 *   names synced                   "                               plog_exchange_work, job
 *   new ones lose their suffix     "                               plog_exchange_end, loan
 *   .deleted unlinked              "                               plog_exchange_clear, job
 *
 * "loan" is a job that has borrowed the log (loan.h); the other jobs leave it in use.
 *
 * The last rename to .swap is the one that counts: a start that finds a .cleaned file of a segment
 * takes all of it away (recover.c).  Names and rules are Kafka's; the syncs between the steps are
 * for file systems that keep a later rename and lose an earlier one.  Readers hold the files that
 * they read.  While it is under way retention waits; a truncation undoes it, or ends it after the
 * switch. */
#pragma once
#include "broker/log/log.h"

#define EXCHANGE_SEGMENTS_MAX 64

struct plog_exchange {
	struct env *env;
	const char *dir;       /* the log's */
	int64_t base, end;     /* the offsets that are covered, by the old as by the new */
	int64_t old_bytes, bytes;
	int64_t max_time_ms, max_time_offset; /* of the new one */
	bool is_void;          /* the old segments were read while another exchange renamed them */
	uint32_t generation;   /* of the log when the old segments were read */
	int32_t n;             /* old segments */
	int64_t old[EXCHANGE_SEGMENTS_MAX]; /* their bases */
	enum err err;
};

/* ERR_INVALID: the log is not what it was when the old segments were read; nothing was done.  Any
 * other error: likewise, but for what the log says of itself (plog_failed). */
must_check enum err plog_exchange_begin(struct plog *, struct plog_exchange *);
/* Are the old segments still those that it names? */
bool plog_exchange_fits(const struct plog *, const struct plog_exchange *);
void plog_exchange_work(struct plog_exchange *);
/* ERR_INVALID: it was undone by a truncation. */
must_check enum err plog_exchange_switch(struct plog *, struct plog_exchange *);
must_check enum err plog_exchange_end(struct plog *, struct plog_exchange *);
void plog_exchange_clear(struct plog_exchange *);
/* Takes away what was made for it, in a job; for one that does not begin. */
void plog_exchange_forget(struct env *, const char *dir, int64_t base);
