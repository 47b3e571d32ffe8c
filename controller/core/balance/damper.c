/* damper.c - see damper.h. */
#include "controller/core/balance/damper.h"

#define PLANS_IN_A_ROW 3
#define LONGEST_REST 64 /* times the shortest */

static void end_series(struct balance_damper *d, int64_t now_ms, int64_t shortest_ms)
{
	d->budget = d->n_plans = 0;
	d->is_extended = false;
	d->rest_ms = i64_min(i64_max(2 * d->rest_ms, shortest_ms), LONGEST_REST * shortest_ms);
	d->rest_until_ms = now_ms + d->rest_ms;
}

void damper_note_plan(struct balance_damper *d, int32_t n_wanted, bool is_busy, int64_t now_ms,
		      int64_t shortest_ms)
{
	d->n_wanted = n_wanted;
	d->n_plans = n_wanted > 0 ? i32_min(d->n_plans + 1, PLANS_IN_A_ROW) : 0;
	if (d->budget > 0 && n_wanted == 0 && !is_busy)
		end_series(d, now_ms, shortest_ms);
}

bool damper_allows_move(const struct balance_damper *d, bool is_requested, int64_t now_ms)
{
	return d->budget > 0 ||
	       (now_ms >= d->rest_until_ms && (is_requested || d->n_plans >= PLANS_IN_A_ROW));
}

void damper_note_swap(struct balance_damper *d)
{
	if (d->budget == 1 && !d->is_extended) {
		d->budget++;
		d->is_extended = true;
	}
}

void damper_note_move(struct balance_damper *d, int32_t factor, int64_t now_ms, int64_t shortest_ms)
{
	if (d->budget == 0) {
		d->budget = factor * i32_max(d->n_wanted, 1);
		if (now_ms - d->rest_until_ms > LONGEST_REST * shortest_ms)
			d->rest_ms = 0;
	}
	if (--d->budget == 0)
		end_series(d, now_ms, shortest_ms);
}
