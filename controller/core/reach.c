/* reach.c - see reach.h. */
#include "controller/core/reach.h"

#define CHECK_EVERY_US 1000000
#define SETTLE_US 1000000 /* checks that began during a pause are still failing */
#define UNREACHABLE_US 3000000
#define RECENT_US 2000000
#define FORGET_US 20000000 /* longer than a check takes on the slowest network */

static bool is_within(int64_t at_us, int64_t now_us, int64_t us)
{
	return at_us > 0 && now_us - at_us < us;
}

static void forget_misses(struct reach *r)
{
	r->first_miss_us = 0;
	r->is_unreachable = false;
}

void reach_note_unsteady(struct reach *r, int64_t now_us)
{
	r->unsteady_us = now_us;
	r->first_miss_us = r->reached_us = 0;
}

void reach_note_success(struct reach *r, struct reach *reporter, int64_t now_us)
{
	if (r->is_unreachable || !is_within(r->reached_us, now_us, 2 * UNREACHABLE_US))
		r->reached_since_us = now_us;
	r->reached_us = reporter->own_success_us = now_us;
	forget_misses(r);
}

void reach_note_miss(struct reach *r, struct reach *reporter, int64_t now_us)
{
	if (is_within(r->unsteady_us, now_us, SETTLE_US))
		return;
	if (r->first_miss_us == 0)
		r->first_miss_us = now_us;
	r->last_miss_us = reporter->own_miss_us = now_us;
	r->is_unreachable |= now_us - r->first_miss_us >= UNREACHABLE_US;
	reporter->is_candidate = true;
}

bool reach_take_check(struct reach *r, int64_t now_us)
{
	if (!is_within(r->last_miss_us, now_us, FORGET_US))
		forget_misses(r);
	if ((r->first_miss_us == 0 && !r->is_unreachable && !r->is_candidate) ||
	    is_within(r->checked_us, now_us, CHECK_EVERY_US))
		return false;
	r->checked_us = now_us;
	r->is_candidate = false;
	return true;
}

bool reach_is_better(const struct reach *r, const struct reach *other, int64_t now_us)
{
	return is_within(r->reached_us, now_us, RECENT_US) &&
	       other->last_miss_us - r->reached_since_us >= CHECK_EVERY_US;
}

bool reach_is_cut_off(const struct reach *r, int64_t now_us)
{
	return is_within(r->own_miss_us, now_us, RECENT_US) &&
	       !is_within(r->own_success_us, now_us, UNREACHABLE_US);
}
