/* clocks.h - finds the time on which the majority of the cluster's nodes agree.
 *
 * Another node's wall clock is kept as an offset to the reader's monotonic clock.  Such a reading
 * stays right between messages, and when the reader's own wall clock jumps. */
#pragma once
#include "common/base/base.h"

struct clock_reading { /* zeroed: there is none */
	bool is_known, is_falling;
	int64_t offset_ms;        /* the wall clock minus the reader's monotonic clock */
	int64_t falling_since_ms; /* monotonic: all messages since then were far below offset_ms */
};
/* Takes in a message that carried wall_ms.  A delayed message looks like a clock that is behind, so
 * a large step back counts only when later messages repeat it. */
void clock_reading_note(struct clock_reading *, int64_t wall_ms, int64_t mono_ms);

struct clock_majority {
	int64_t offset_ms; /* the median; of two in the middle the later, which as a timestamp
			    * expires nothing early */
	bool is_confirmed; /* more than half of all nodes are within the tolerance of it */
};
/* Sorts the n > 0 offsets.  n_nodes also counts the nodes that are silent: they confirm nothing. */
struct clock_majority clock_find_majority(int64_t *offsets_ms, int32_t n, int32_t n_nodes,
					  int64_t tolerance_ms);

static inline bool clock_is_within(int64_t difference_ms, int64_t tolerance_ms)
{
	return difference_ms >= -tolerance_ms && difference_ms <= tolerance_ms;
}
