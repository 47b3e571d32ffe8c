/* clocks.c - see clocks.h. */
#include "common/meta/health/clocks.h"
#include "common/base/order.h"

#include <stdlib.h>

#define JITTER_MS 500                  /* a smaller step back is taken at once */
#define SETTLE_MS 1000                 /* a backlog of delayed messages is read in less time */
#define WALL_MS_MAX (INT64_C(1) << 56) /* keeps all differences from overflowing */

void clock_reading_note(struct clock_reading *r, int64_t wall_ms, int64_t mono_ms)
{
	int64_t offset_ms = i64_min(i64_max(wall_ms, 0), WALL_MS_MAX) - mono_ms;

	if (r->is_known && offset_ms < r->offset_ms - JITTER_MS) {
		if (!r->is_falling)
			r->falling_since_ms = mono_ms;
		r->is_falling = true;
		if (mono_ms - r->falling_since_ms < SETTLE_MS)
			return;
	}
	*r = (struct clock_reading){ .is_known = true, .offset_ms = offset_ms };
}

/* If more than half of the nodes are close together, the median is one of them. */
struct clock_majority clock_find_majority(int64_t *offsets_ms, int32_t n, int32_t n_nodes,
					  int64_t tolerance_ms)
{
	int32_t n_close = 0;

	ASSERT(n > 0 && n <= n_nodes);
	qsort(offsets_ms, (size_t)n, sizeof(*offsets_ms), compare_i64s);
	for (int32_t i = 0; i < n; i++)
		n_close += clock_is_within(offsets_ms[i] - offsets_ms[n / 2], tolerance_ms);
	return (struct clock_majority){ offsets_ms[n / 2], n_close > n_nodes / 2 };
}
