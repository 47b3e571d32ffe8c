/* compact_plan.h - how much of a log compaction may touch, and which segments it makes into one.
 *
 *   [start ............ from) [from ............... to) [to ........... end)
 *    clean: each key once      dirty: to be indexed      not yet, or never: the active segment
 *
 * Pure. */
#pragma once
#include "common/base/base.h"

struct compact_segment {
	int64_t base, end; /* end: where the next one begins */
	int64_t bytes, index_bytes;
	int64_t max_time_ms; /* -1: without timestamps */
};
struct compact_bounds {
	int64_t from;         /* compacted up to here before */
	int64_t most;         /* last stable offset, recovery point: nothing from here on */
	int64_t min_lag_ms, now_ms;
};
struct compact_extent {
	int32_t n;                        /* of the segments, the first n may be rewritten */
	int64_t from, to;
	int64_t clean_bytes, dirty_bytes;
	int32_t first_dirty; /* segment; n: nothing is dirty */
};
/* v: every segment of the log but the active one. */
void compact_measure(const struct compact_segment *v, int32_t n, const struct compact_bounds *,
		     struct compact_extent *);
/* Share of dirty bytes, 0 to 1. */
double compact_ratio(const struct compact_extent *);
/* The segments [i, result) become one: as many as surely fit. */
int32_t compact_group(const struct compact_segment *v, int32_t n, int32_t i, int64_t segment_bytes,
		      int64_t index_bytes);
