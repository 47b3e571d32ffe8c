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
	struct log_growth all = { 0 }, one = { 0 };

	log_growth_keep(&one, 10 * GB, LOG_GROWTH_EVER);
	log_growth_write(&one, GB, LOG_GROWTH_EVER);
	EXPECT(is_about(log_growth_passes_ms(&one, 20 * GB), 10 * HOUR));
	log_growth_add(&all, &one);
	log_growth_add(&all, &one);
	EXPECT(is_about(log_growth_passes_ms(&all, 40 * GB), 10 * HOUR));
	EXPECT(is_about(log_growth_passes_ms(&all, 30 * GB), 5 * HOUR));
}

TEST(what_retention_takes_away_is_taken_off)
{
	struct log_growth f = { 0 };

	/* A day's records are kept: 24 GB, and so it stays. */
	for (int i = 0; i < 24; i++)
		log_growth_keep(&f, GB, (i + 1) * HOUR);
	log_growth_write(&f, GB, DAY);
	EXPECT_EQ(log_growth_passes_ms(&f, 26 * GB), -1);
	EXPECT(log_growth_passes_ms(&f, 20 * GB) >= 0);
}

TEST(a_log_with_a_largest_size_never_passes_it)
{
	struct log_growth f = { 0 };

	log_growth_keep(&f, 2 * GB, LOG_GROWTH_EVER);
	log_growth_write(&f, GB, LOG_GROWTH_EVER);
	log_growth_cap(&f, 5 * GB);
	EXPECT_EQ(log_growth_passes_ms(&f, 5 * GB), -1);
	EXPECT(is_about(log_growth_passes_ms(&f, 4 * GB), 2 * HOUR));
}

TEST(nothing_overflows)
{
	struct log_growth f = { 0 };

	for (int i = 0; i < 10; i++) {
		log_growth_keep(&f, INT64_MAX / 3, LOG_GROWTH_EVER);
		log_growth_write(&f, INT64_MAX / 3, LOG_GROWTH_EVER);
	}
	EXPECT(log_growth_passes_ms(&f, INT64_MAX / 4) >= 0);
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
