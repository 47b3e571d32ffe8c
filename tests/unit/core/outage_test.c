/* When failed writes add up to an outage, and when that ends. */
#include "broker/core/partition/outage.h"
#include "tests/lib/test.h"

TEST(a_visible_cause_needs_no_retries_and_ends_at_once)
{
	struct outage_facts f = { .now_ms = 100, .is_present[OUTAGE_MIN_ISR] = true };
	struct outage o = { 0 };

	EXPECT_EQ(outage_measure_ms(&o, &f), -1);
	outage_add_failure(&o, (struct outage){ .cause = OUTAGE_MIN_ISR, .since_ms = 100 }, &f);
	outage_add_failure(&o, (struct outage){ .cause = OUTAGE_NO_FILES, .since_ms = 100 }, &f);
	f.now_ms += 60000;
	EXPECT_EQ(outage_measure_ms(&o, &f), 60000);
	f.is_present[OUTAGE_MIN_ISR] = false;
	EXPECT_EQ(outage_measure_ms(&o, &f), -1);
}

TEST(an_outage_continues_when_its_cause_changes)
{
	struct outage_facts f = { .now_ms = 1000 };
	struct outage o = { 0 };

	outage_add_failure(&o, (struct outage){ .cause = OUTAGE_UNREPLICATED, .end_offset = 1 },
			   &f);
	f.now_ms = 9000;
	f.is_present[OUTAGE_MIN_ISR] = true;
	outage_add_failure(&o, (struct outage){ .cause = OUTAGE_MIN_ISR, .since_ms = 9000 }, &f);
	EXPECT_EQ(o.cause, OUTAGE_MIN_ISR);
	EXPECT_EQ(outage_measure_ms(&o, &f), 9000);
}

TEST(tiny_timeouts_do_not_add_up_while_replication_works)
{
	struct outage o = { 0 };

	for (int64_t i = 0; i < 100; i++) {
		struct outage_facts f = { .now_ms = 100 * i, .high_watermark = i };

		outage_add_failure(&o, (struct outage){ OUTAGE_UNREPLICATED, f.now_ms, 0, i + 3 },
				   &f);
		EXPECT(outage_measure_ms(&o, &f) < 300);
	}
}

TEST(other_causes_last_while_failures_follow_each_other)
{
	struct outage failure = { .cause = OUTAGE_UNVERIFIED }, o = { 0 };
	struct outage_facts f = { .now_ms = 3000 };

	outage_add_failure(&o, failure, &f);
	f.now_ms = 7000;
	EXPECT_EQ(outage_measure_ms(&o, &f), 3000);
	failure.since_ms = 4000;
	outage_add_failure(&o, failure, &f);
	EXPECT_EQ(outage_measure_ms(&o, &f), 7000);
	failure.since_ms = f.now_ms += OUTAGE_RETRY_MS + 1;
	outage_add_failure(&o, failure, &f);
	EXPECT_EQ(outage_measure_ms(&o, &f), 0);
	f.now_ms += OUTAGE_QUIET_MS;
	EXPECT_EQ(outage_measure_ms(&o, &f), -1);
}

TEST(a_lack_of_space_lasts_without_retries_until_space_returns_or_a_write_succeeds)
{
	struct outage_facts f = { .now_ms = 100, .log_end = 7, .is_disk_exhausted = true };
	struct outage failure = { .cause = OUTAGE_NO_SPACE, .since_ms = 100 }, o = { 0 };

	outage_add_failure(&o, failure, &f);
	failure.since_ms = f.now_ms = 60100;
	EXPECT_EQ(outage_measure_ms(&o, &f), 60000);
	outage_add_failure(&o, failure, &f);
	f.now_ms = 90100;
	EXPECT_EQ(outage_measure_ms(&o, &f), 90000);
	f.log_end++;
	EXPECT_EQ(outage_measure_ms(&o, &f), -1);
	f.log_end--;
	f.is_disk_exhausted = false;
	EXPECT_EQ(outage_measure_ms(&o, &f), -1);
}
