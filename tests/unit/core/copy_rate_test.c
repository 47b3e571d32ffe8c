/* copy_rate_test.c - the adaptive limit against modelled brokers, and copies of busy partitions. */
#include "broker/core/quota/copy_rate.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define MIB (INT64_C(1) << 20)
#define PERIOD_MS 500

static void pass_period(struct copy_rate *r, int64_t used_rate, int signal, int64_t us)
{
	struct copy_period p = { PERIOD_MS, used_rate * PERIOD_MS / 1000, { -1, -1, -1 } };

	p.signal_us[signal] = us;
	copy_rate_adapt(r, &p);
}

TEST(the_limit_rises_only_while_it_is_used_and_begins_anew_after_a_pause)
{
	struct copy_rate r;

	copy_rate_init(&r);
	for (int i = 0; i < 100; i++)
		pass_period(&r, MIB, COPY_SIGNAL_PRODUCE_MEAN, -1);
	EXPECT_EQ(r.limit, COPY_RATE_FIRST);
	for (int i = 0; i < 100; i++)
		pass_period(&r, r.limit, COPY_SIGNAL_PRODUCE_MEAN, -1);
	EXPECT_EQ(r.limit, COPY_RATE_MAX);
	for (int i = 0; i < COPY_RATE_IDLE_MS / PERIOD_MS; i++)
		pass_period(&r, 0, COPY_SIGNAL_PRODUCE_MEAN, -1);
	EXPECT_EQ(r.limit, COPY_RATE_FIRST);
}

TEST(each_signal_halves_the_limit_and_a_lasting_change_becomes_the_baseline)
{
	for (int signal = 0; signal < COPY_SIGNALS; signal++) {
		struct copy_rate r;

		copy_rate_init(&r);
		pass_period(&r, 0, signal, 2000);
		pass_period(&r, r.limit, signal, 900000);
		EXPECT_EQ(r.limit, COPY_RATE_FIRST / 2);
		for (int i = 0; i < 5; i++)
			pass_period(&r, r.limit, signal, 900000);
		EXPECT_EQ(r.limit, COPY_RATE_MIN);
		for (int i = 0; i < 60; i++)
			pass_period(&r, r.limit, signal, 900000);
		EXPECT(r.limit > COPY_RATE_FIRST);
	}
}

/* Latency varies by 15 %, and triples when copies exceed the spare bandwidth. */
TEST(the_limit_settles_below_the_spare_bandwidth)
{
	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct copy_rate r;
		struct prng prng;
		int64_t spare, usual_us, sum = 0, n_harmed = 0;

		prng_seed(&prng, seed);
		spare = (20 + (int64_t)prng_below(&prng, 1000)) * MIB;
		usual_us = 1500 + (int64_t)prng_below(&prng, 50000);
		copy_rate_init(&r);
		for (int i = -20; i < 1000; i++) {
			int64_t used = i < 0 ? 0 : r.limit;
			int64_t us = usual_us * (85 + (int64_t)prng_below(&prng, 31)) / 100;

			pass_period(&r, used, COPY_SIGNAL_PRODUCE_MEAN, used > spare ? 3 * us : us);
			sum += used;
			n_harmed += used > spare;
		}
		if (sum / 1000 < spare / 2 || sum / 1000 > spare || n_harmed > 200)
			FAIL("seed %d: mean %lld of %lld, %d periods too fast", (int)seed,
			     (long long)sum / 1000, (long long)spare, (int)n_harmed);
	}
}

TEST(the_limit_stays_within_its_bounds)
{
	struct copy_rate r;
	struct prng prng;

	prng_seed(&prng, 1);
	copy_rate_init(&r);
	for (int i = 0; i < 100000; i++) {
		int64_t used = (int64_t)prng_below(&prng, 3) * r.limit;
		int64_t us = (INT64_C(1) << prng_below(&prng, 36)) - 2;

		pass_period(&r, used, i % COPY_SIGNALS, us);
		if (!EXPECT(r.limit >= COPY_RATE_MIN && r.limit <= COPY_RATE_MAX))
			return;
	}
}

/* A record has one byte.  The link carries a piece in each tick, and the limit a hundredth of that.
 * Producers write up to 80 times the limit. */
TEST(a_copy_ends_in_the_time_of_its_backlog_however_fast_producers_write)
{
	enum { PIECE = 1000, LIMIT = 10 };

	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct copy_backlog b = { 0 };
		struct prng prng;
		int64_t first, backlog, written, charged = 0, tick = 0;

		prng_seed(&prng, seed);
		backlog = first = 20000 + (int64_t)prng_below(&prng, 50000);
		written = (int64_t)prng_below(&prng, 800);
		for (; backlog > 0 && tick < first; tick++) {
			int64_t n = i64_min(backlog += written, PIECE);

			if (charged > tick * LIMIT && !copy_backlog_is_free(&b, backlog))
				continue;
			backlog -= n;
			charged += copy_backlog_charge(&b, backlog, n, n);
		}
		if (charged != first + written || tick < (first - PIECE) / LIMIT * 9 / 10 ||
		    tick > first / LIMIT * 5 / 4)
			FAIL("seed %d: %lld of %lld bytes charged in %lld ticks", (int)seed,
			     (long long)charged, (long long)first, (long long)tick);
		EXPECT(copy_backlog_is_free(&b, 0));
	}
}
