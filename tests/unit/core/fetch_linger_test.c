/* When a follower's fetch waits for more records, and when it stops trying. */
#include "broker/core/partition/fetch_linger.h"
#include "tests/lib/test.h"

enum { BUSY = LINGER_PARTITIONS_MIN, BYTES = 8000 };

static bool lingers_after(struct fetch_linger *l, int32_t n_partitions, int64_t bytes)
{
	fetch_linger_note_response(l, n_partitions, bytes);
	return l->min_bytes > 0;
}

/* Nothing follows a burst, so each fetch that lingers times out. */
static int count_timeouts(struct fetch_linger *l, int n_bursts)
{
	int n = 0;

	for (int i = 0; i < n_bursts; i++) {
		n += lingers_after(l, BUSY, BYTES);
		EXPECT(!lingers_after(l, 0, 0));
	}
	return n;
}

TEST(a_steady_load_always_reaches_the_minimum)
{
	struct fetch_linger l = { 0 };

	for (int i = 0; i < 100; i++) {
		EXPECT(lingers_after(&l, BUSY, BYTES));
		EXPECT(l.min_bytes > BYTES / 2 && l.min_bytes < BYTES);
	}
}

TEST(few_partitions_and_large_responses_never_wait)
{
	struct fetch_linger l = { 0 };

	EXPECT(!lingers_after(&l, BUSY - 1, BYTES));
	EXPECT(!lingers_after(&l, BUSY, LINGER_BYTES_MAX + 1));
	EXPECT(!lingers_after(&l, INT32_MAX, INT64_MAX));
	EXPECT(lingers_after(&l, BUSY, LINGER_BYTES_MAX));
}

TEST(bursts_rarely_wait_and_a_steady_load_ends_the_backoff)
{
	struct fetch_linger l = { 0 };

	(void)count_timeouts(&l, 1000);
	EXPECT_EQ(count_timeouts(&l, 10 * (LINGER_SKIPS_MAX + 1)), 10);
	for (int i = 0; i < 2 * LINGER_SKIPS_MAX; i++)
		(void)lingers_after(&l, BUSY, BYTES);
	EXPECT(lingers_after(&l, BUSY, BYTES / 2)); /* a single timeout skips nothing */
}
