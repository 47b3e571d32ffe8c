/* segment_check.h - does a segment hold what Kafka's tools would accept?  One pass over the .log
 * file, with the two indexes read along.  Pure: the bytes come through a callback, so the CLI
 * checks files, a broker its closed segments piece by piece, tests a disk in memory.
 *
 *   .log        whole batches, magic 2, CRC, ascending offsets not below the base; the caller may
 *               know more: where the next segment begins, that none is missing, the leader epochs
 *   .index      ascending; every entry names the last offset of the batch at its position
 *   .timeindex  ascending; every entry names the last offset of a batch with that max timestamp,
 *               and no earlier batch is younger
 */
#pragma once
#include "common/wire/batch.h"

enum segment_file { SEGMENT_LOG, SEGMENT_INDEX, SEGMENT_TIMEINDEX };
#define SEGMENT_FILES 3

struct segment_source {
	void *arg;
	int64_t base_offset;  /* of the name */
	int64_t size[SEGMENT_FILES];  /* -1: no such file, nothing to say about it */
	int64_t end_offset;   /* where the next segment begins; 0: unknown */
	bool is_whole;        /* its last batch ends there */
	bool is_dense;        /* no offset may be missing up to there */
	/* Was the offset written in that leader epoch, as far as is known?  NULL: nothing is. */
	bool (*is_of_epoch)(void *arg, int64_t offset, int32_t epoch);
	/* All n bytes; false when they cannot be had. */
	bool (*read)(void *arg, enum segment_file, int64_t at, void *to, size_t n);
	/* Called for each, in the order found; `at` is a position in that file. */
	void (*problem)(void *arg, enum segment_file, int64_t at, const char *what);
};
struct segment_facts {
	int64_t batches, records, problems;
	int64_t valid_bytes;  /* of the .log file, up to the first bad batch */
	int64_t next_offset, max_timestamp_ms;
	int64_t index_entries, timeindex_entries;
};

void segment_check(const struct segment_source *, struct segment_facts *);

/* The same in pieces.  The source and the facts stay the caller's until it is over. */
struct segment_walk { /* the entry in hand of one index */
	enum segment_file file;
	int64_t at; /* where it lies; -1: none is left */
	int64_t offset, value;
};
struct segment_window { /* of a file, so that a small batch or an entry costs no read of its own */
	uint8_t *bytes; /* heap, or NULL */
	int64_t at, n;
	int64_t exact_to; /* a read up to here has failed */
};
struct segment_check {
	const struct segment_source *from;
	struct segment_facts *facts;
	struct segment_walk offsets, times;
	struct segment_window windows[SEGMENT_FILES];
};
void segment_check_begin(struct segment_check *, const struct segment_source *,
			 struct segment_facts *);
/* About so many bytes of the .log; false: that was all. */
must_check bool segment_check_some(struct segment_check *, int64_t bytes);
void segment_check_fini(struct segment_check *); /* at any point; also if zeroed, or again */

/* Whether a valid batch from next_offset on begins anywhere after the invalid one at `at`, or the
 * bytes cannot be read.  A damaged length or a zeroed block otherwise looks like a torn tail. */
bool segment_may_hide_batch(const struct segment_source *, int64_t at, int64_t next_offset);
