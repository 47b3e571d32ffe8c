/* How fast an offset moves on: told within a minute, forgotten two after the last move. */
#include "broker/core/group/commit_rate.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define MINUTE 60000

/* What `commits` in a row, a step apart, leave behind. */
static struct commit_rate walk(int64_t from_ms, int64_t step_ms, int commits, int64_t records)
{
	struct commit_rate p;

	commit_rate_begin(&p, from_ms);
	for (int i = 1; i <= commits; i++)
		commit_rate_move(&p, records, from_ms + i * step_ms);
	return p;
}

static bool is_near(double got, double want, double part)
{
	return got >= want * (1 - part) && got <= want * (1 + part);
}

TEST(a_steady_reader_has_its_rate_at_any_moment_of_a_minute)
{
	struct prng prng;

	prng_seed(&prng, 7);
	for (int i = 0; i < 2000 && !test_failed(); i++) {
		int64_t from = (int64_t)prng_below(&prng, 100 * MINUTE) + MINUTE;
		int64_t step = 100 + (int64_t)prng_below(&prng, 4900);
		int commits = (int)(20000 / step) + (int)prng_below(&prng, 2000);
		struct commit_rate p = walk(from, step, commits, 50);
		double rate = commit_rate_get(&p, from + commits * step);

		if (!is_near(rate, 50000.0 / (double)step, 0.15))
			FAIL("from %d, every %d ms, %d times: %.2f/s", (int)from, (int)step,
			     commits, rate);
	}
}

TEST(who_stands_still_is_at_zero_two_minutes_later)
{
	struct commit_rate p = walk(MINUTE, 1000, 30, 100);
	int64_t last = MINUTE + 30000;

	EXPECT(commit_rate_get(&p, last + MINUTE / 2) > 0);
	EXPECT(commit_rate_get(&p, last + MINUTE / 2) < commit_rate_get(&p, last));
	EXPECT(commit_rate_get(&p, last + 2 * MINUTE) == 0);
	EXPECT_EQ(p.moved_ms, last);
}

TEST(a_clock_that_goes_back_counts_for_now)
{
	struct commit_rate p = walk(10 * MINUTE, 1000, 10, 100);

	commit_rate_move(&p, 100, 5 * MINUTE);
	EXPECT_EQ(p.moved_ms, 10 * MINUTE + 10000);
	EXPECT(is_near(commit_rate_get(&p, 5 * MINUTE), 110, 0.01));
}

TEST(more_records_than_fit_are_many)
{
	struct commit_rate p = walk(0, 1, 3, INT64_MAX / 2);

	EXPECT(commit_rate_get(&p, 1000) > 1e9);
}
