/* throttle.c - virtual scheduling: one number, the time until which the rate is used up. */
#include "broker/core/quota/throttle.h"

#include <stdatomic.h>

#define PIECE_MIN 16384
#define AHEAD_US_MAX 3600000000 /* nobody waits longer, whatever he took */

int64_t throttle_wait_us(const struct throttle *t, int64_t rate, int64_t now_us)
{
	ASSERT(rate > 0);
	return rate == THROTTLE_NONE ? 0 : i64_max(0, atomic_load(&t->booked_us) - now_us);
}

/* In floating point: bytes times a million overflows nothing there; a microsecond is nothing. */
void throttle_take(struct throttle *t, int64_t rate, int64_t now_us, int64_t bytes)
{
	ASSERT(rate > 0 && bytes >= 0);
	if (rate != THROTTLE_NONE)
		throttle_book(t, now_us, THROTTLE_BURST_US, (double)bytes * 1e6 / (double)rate);
}

void throttle_book(struct throttle *t, int64_t now_us, int64_t burst_us, double cost_us)
{
	int64_t cost = cost_us < AHEAD_US_MAX ? (int64_t)cost_us : AHEAD_US_MAX;
	int64_t was = atomic_load(&t->booked_us), to;

	do
		to = i64_min(i64_max(was, now_us - burst_us) + cost, now_us + AHEAD_US_MAX);
	while (!atomic_compare_exchange_weak(&t->booked_us, &was, to));
}

void throttle_reset(struct throttle *t)
{
	atomic_store(&t->booked_us, 0);
}

int32_t throttle_piece(int64_t rate, int32_t max)
{
	return (int32_t)i64_min(max, i64_max(PIECE_MIN, rate / 10));
}
