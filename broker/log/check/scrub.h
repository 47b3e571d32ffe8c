/* scrub.h - reads a segment again to detect corruption.  A corrupt closed segment is replaced by a
 * new one, with batches from another replica in place of the corrupt ones.
 *
 *   scrub_new      shard   the first segment that has something at `from` or later
 *   scrub_work     job     again and again: SCRUB_ON after each slice
 *     SCRUB_SOUND          nothing is wrong, or nothing that could be mended: over
 *     SCRUB_ROTTEN         it is about to be written anew: scrub_work goes on with that.  With
 *                          is_active: over; the caller closes the segment, and begins again
 *                          After scrub_begin_trial nothing is written: SCRUB_ROTTEN comes again
 *                          as soon as a new segment would be better, or else SCRUB_SOUND
 *     SCRUB_WANTS          [from, to) of another replica: scrub_give, or scrub_give_up
 *     SCRUB_READY          the new segment is on the device: exchange it (segment_swap.h); over
 *     SCRUB_FAILED         `err`; ERR_INVALID: the segment is gone; over
 *   scrub_clear    job     removes what is half written, at the end
 *   scrub_free     any
 *
 * Checked are checksums, offsets, leader epochs, both indexes (common/wire/segment_check.h) and the
 * .txnindex; of the active segment only the batches.  Each opens what it reads. */
#pragma once
#include "broker/log/format/epoch_file.h"
#include "broker/log/segment_swap.h"
#include "common/wire/marker.h"

struct scrub_order {
	int64_t from;
	int64_t bound;    /* segments that end above it cannot be repaired yet */
	int64_t clean_to; /* compacted up to here: what others lack there was superseded */
	int64_t expired_to; /* below it this log may lack tombstones and markers */
	struct epoch_entry *epochs; /* heap, moved; of the whole log */
	int32_t n_epochs;
	struct aborted_txn *aborted; /* the same: all that are known of the log */
	int32_t n_aborted;
	/* If `from` is below it, a segment that ends above `bound` or is not on the device is not
	 * skipped, but checked like the active one. */
	int64_t required_to;
};
enum scrub_state {
	SCRUB_ON,
	SCRUB_SOUND,
	SCRUB_ROTTEN,
	SCRUB_WANTS,
	SCRUB_READY,
	SCRUB_FAILED,
};
struct scrub {
	enum scrub_state state;
	enum err err;
	int64_t base, end;     /* of the segment */
	bool is_active;        /* it was at scrub_new, or is checked as if: see required_to */
	const char *what;      /* ROTTEN: the first thing that is wrong */
	int64_t from, to;      /* ROTTEN: offsets that cannot be read; none: only its indexes
				  are wrong.  WANTS: see there */
	bool is_trial;         /* see scrub_begin_trial */
	bool accepts_holes;    /* set for scrub_give: the replica lacks only superseded records */
	int64_t source_compacted_to; /* the same: how far that replica has compacted, at least */
	bool doubts_source; /* for scrub_give: it may lack records that nothing here supersedes */
	bool has_refused_uncompacted; /* a replica had the records, but had compacted too little */
	int64_t read_bytes, written_bytes;
	int64_t n_mended, n_lost; /* places; lost: nobody had them, they stay as they are */
};

/* NULL: there is none.  The order's arrays are freed in any case. */
struct scrub *scrub_new(struct plog *, struct env *, const struct scrub_order *);
void scrub_work(struct scrub *, int64_t bytes);
/* At SCRUB_ROTTEN: first find out, from the first damage on, whether anything can be repaired. */
void scrub_begin_trial(struct scrub *);
/* In a job, what a replica has from `from` on.  is_all: it has no more below `to`.  False: it is of
 * no use, ask another one. */
must_check bool scrub_give(struct scrub *, const uint8_t *records, size_t n, bool is_all);
void scrub_give_up(struct scrub *); /* in a job: nobody has it */
bool scrub_is_current(struct scrub *, const struct plog *); /* its segment is still the same */
struct plog_exchange *scrub_exchange(struct scrub *);
void scrub_clear(struct scrub *);
void scrub_free(struct scrub *);
