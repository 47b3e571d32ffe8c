/* compact.h - one round of compaction of one log: the last value of each key stays, and no offset
 * changes.
 *
 * Where it may work and what stays: compact_plan.h, compact_filter.h.  The work runs in slices in
 * jobs, each opening what it reads; only the exchange of segments needs the log (segment_swap.h):
 *
 *   plog_compact_look    shard   is there anything to do?
 *   compaction_new      shard   remembers the log's segments; not while another one is there
 *   compaction_work     job     again and again: ..._ON after each slice
 *     COMPACTION_READY          a new segment is on the device: compaction_exchange, then go on
 *   compaction_clear    job     removes what is half written, at the end
 *   compaction_free     any
 *
 *   count    headers only: how many records are there to be indexed?
 *   index    dirty segments: the newest offset of each key, until the map is full
 *   copy     every segment up to where the index got to; what would not change is not written
 *
 * A log that is truncated meanwhile ends the round at its next exchange. */
#pragma once
#include "broker/log/compact/compact_filter.h"
#include "broker/log/compact/compact_plan.h"
#include "broker/log/segment_swap.h"

struct compact_order {
	struct compact_bounds bounds;
	int64_t delete_retention_ms;
	bool may_forget; /* tombstones, once their time is over */
	bool keeps_markers; /* even then */
	int64_t map_bytes, buffer_bytes;
	int64_t output_bytes_max; /* a larger new segment ends the round with ERR_NOSPACE; 0: any */
	double map_load;
	struct compact_producer *producers; /* by id; heap, moved */
	int32_t n_producers;
	/* All of the log, by marker; compaction_new copies them.  The .txnindex files are not read,
	 * because they may be damaged: a round writes them anew from these. */
	const struct aborted_txn *aborted;
	int32_t n_aborted;
};
struct compact_counts {
	int64_t bytes_before, bytes_after; /* of the segments that were exchanged */
	int64_t read_bytes, written_bytes;
	int64_t records_gone;
	int64_t done, all; /* bytes to be looked at, for a progress */
	int64_t keys;
};
enum compaction_state {
	COMPACTION_ON,
	COMPACTION_READY,
	COMPACTION_OVER, /* compacted up to `upto`; a full map leaves the rest to the next round */
	COMPACTION_FAILED, /* `err`; ERR_CORRUPT: a batch at `upto` cannot be read; ERR_INVALID: the
			      log has changed */
};
struct compaction {
	enum compaction_state state;
	enum err err;
	int64_t upto;
	int64_t expired_to; /* it removes no tombstone or marker from here on, so far */
	bool is_map_full;
	struct compact_counts counts;
};

/* What was appended so far becomes old enough for compaction.  *offset: where a new segment begins,
 * as log_appended's roll_offset; -1: the last one was empty.  Blocks. */
must_check enum err plog_end_segment(struct plog *, int64_t *offset);
/* Whether the active segment may have got its first record before this time.  Makes no file call,
 * so it is true for one that was written before the log was opened. */
bool plog_may_have_begun_before(const struct plog *, int64_t wall_ms);
/* Does a segment that has ended, and is not on the device yet with its indexes, begin before it? */
bool plog_is_closing(const struct plog *, int64_t offset);
/* Makes no file call.  ERR_PENDING: min_lag_ms needs times that are not loaded; the extent is then
 * an upper bound. */
must_check enum err plog_compact_look(struct plog *, const struct compact_bounds *,
				     struct compact_extent *);
/* Loads a few of those times; blocks. */
must_check enum err plog_compact_load_times(struct plog *, int64_t from);
/* The time of the oldest record that was not compacted; INT64_MAX: it has none.  Blocks. */
must_check enum err plog_compact_oldest(struct plog *, const struct compact_extent *,
					int64_t *time_ms);
/* Segment i as a round sees it. */
struct compact_segment plog_compact_segment(const struct plog *, int32_t i);

/* NULL: there is nothing to do. */
struct compaction *compaction_new(struct plog *, struct env *, const struct compact_order *);
void compaction_clear(struct compaction *);
void compaction_free(struct compaction *);
/* Looks at about so many bytes. */
void compaction_work(struct compaction *, int64_t bytes);
/* The exchange that is ready, or the last one. */
struct plog_exchange *compaction_exchange(struct compaction *);
/* Of a transaction that was aborted at that offset, in its old segments: the new one has no
 * marker. */
bool compaction_drops_abort(const struct compaction *, int64_t marker);
/* What became of it. */
void compaction_exchanged(struct compaction *, enum err);
