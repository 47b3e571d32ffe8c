/* When a disk will be full: what stays, what goes, what comes. */
#include "broker/core/partition/log_growth.h"

#include "tests/lib/test.h"

#define HOUR INT64_C(3600000)
#define DAY (24 * HOUR)
#define GB INT64_C(1000000000)

static bool is_about(int64_t got, int64_t want)
{
	return got > want * 9 / 10 && got < want * 11 / 10;
}

TEST(a_disk_fills_at_the_rate_of_its_logs)
{
	struct forecast all = { 0 }, one = { 0 };

	forecast_keep(&one, 10 * GB, FORECAST_EVER);
	forecast_write(&one, GB, FORECAST_EVER);
	EXPECT(is_about(forecast_passes_ms(&one, 20 * GB), 10 * HOUR));
	forecast_add(&all, &one);
	forecast_add(&all, &one);
	EXPECT(is_about(forecast_passes_ms(&all, 40 * GB), 10 * HOUR));
	EXPECT(is_about(forecast_passes_ms(&all, 30 * GB), 5 * HOUR));
}

TEST(what_retention_takes_away_is_taken_off)
{
	struct forecast f = { 0 };

	/* A day's records are kept: 24 GB, and so it stays. */
	for (int i = 0; i < 24; i++)
		forecast_keep(&f, GB, (i + 1) * HOUR);
	forecast_write(&f, GB, DAY);
	EXPECT_EQ(forecast_passes_ms(&f, 26 * GB), -1);
	EXPECT(forecast_passes_ms(&f, 20 * GB) >= 0);
}

TEST(a_log_with_a_largest_size_never_passes_it)
{
	struct forecast f = { 0 };

	forecast_keep(&f, 2 * GB, FORECAST_EVER);
	forecast_write(&f, GB, FORECAST_EVER);
	forecast_cap(&f, 5 * GB);
	EXPECT_EQ(forecast_passes_ms(&f, 5 * GB), -1);
	EXPECT(is_about(forecast_passes_ms(&f, 4 * GB), 2 * HOUR));
}

TEST(nothing_overflows)
{
	struct forecast f = { 0 };

	for (int i = 0; i < 10; i++) {
		forecast_keep(&f, INT64_MAX / 3, FORECAST_EVER);
		forecast_write(&f, INT64_MAX / 3, FORECAST_EVER);
	}
	EXPECT(forecast_passes_ms(&f, INT64_MAX / 4) >= 0);
}

TEST(growth_is_the_last_hours_average)
{
	struct growth g = { 0 };
	int64_t written = 0, now = 1000;

	growth_note(&g, 50 * GB, now); /* that was there before */
	EXPECT_EQ(g.hourly_bytes, 0);
	g = (struct growth){ 0 };
	growth_note(&g, 0, now);
	growth_note(&g, GB / 360, now += 10000); /* a burst is not taken for an hour */
	EXPECT(g.hourly_bytes < GB / 50);
	for (written = GB / 360; now < 20 * 60000; now += 10000, written += GB / 360)
		growth_note(&g, written, now);
	EXPECT(is_about(g.hourly_bytes, GB));
	for (int i = 0; i < 5 * 360; i++, now += 10000)
		growth_note(&g, written, now);
	EXPECT(g.hourly_bytes < GB / 50);
}

TEST(a_log_that_begins_anew_has_not_shrunk)
{
	struct growth g = { 0 };

	growth_note(&g, 0, 1000);
	growth_note(&g, GB, 1000 + HOUR);
	growth_note(&g, 0, 2000 + HOUR);
	EXPECT_EQ(g.hourly_bytes, GB);
	growth_skip(&g, 5 * GB, 3000 + HOUR);
	EXPECT_EQ(g.hourly_bytes, GB);
}
