/* When a replication stream may send its next request. */
#include "broker/core/partition/stream_pace.h"
#include "tests/lib/test.h"

enum { SHORT_US = 100, LONG_US = 8000, SECOND_US = 1000000 };

/* Returns the time of the last response. */
static int64_t run_round_trips(struct stream_pace *p, int64_t now_us, int64_t each_us, int n)
{
	for (int i = 0; i < n; i++, now_us += each_us) {
		stream_pace_note_request(p, now_us);
		stream_pace_note_response(p, now_us, now_us + each_us);
	}
	return now_us;
}

/* Returns how long a second request waits behind one that leaves now. */
static int64_t measure_gap_us(struct stream_pace p, int64_t now_us)
{
	int64_t next_us;

	EXPECT(stream_pace_get_next_us(&p) <= now_us);
	stream_pace_note_request(&p, now_us);
	next_us = stream_pace_get_next_us(&p);
	return next_us == STREAM_AFTER_RESPONSE ? next_us : next_us - now_us;
}

TEST(an_unknown_or_short_link_has_one_request_in_flight)
{
	struct stream_pace p = { 0 };

	EXPECT_EQ(measure_gap_us(p, 0), STREAM_AFTER_RESPONSE);
	(void)run_round_trips(&p, 0, SHORT_US, 1);
	EXPECT_EQ(measure_gap_us(p, SHORT_US), STREAM_AFTER_RESPONSE);
}

TEST(requests_overlap_on_a_long_link_up_to_a_limit)
{
	struct stream_pace p = { 0 };
	int64_t now_us = run_round_trips(&p, 0, LONG_US, 1);

	for (int i = 1; i < STREAM_IN_FLIGHT_MAX; i++) {
		stream_pace_note_request(&p, now_us);
		now_us += LONG_US / 8;
		EXPECT_EQ(stream_pace_get_next_us(&p), now_us);
	}
	stream_pace_note_request(&p, now_us);
	EXPECT_EQ(stream_pace_get_next_us(&p), STREAM_AFTER_RESPONSE);
	stream_pace_note_response(&p, LONG_US, now_us);
	EXPECT_EQ(stream_pace_get_next_us(&p), now_us + LONG_US / 8);
}

TEST(overlapping_requests_keep_a_minimum_gap)
{
	struct stream_pace p = { 0 };
	int64_t now_us = run_round_trips(&p, 0, 600, 1);

	EXPECT_EQ(measure_gap_us(p, now_us), 250);
}

TEST(only_a_lasting_delay_counts_as_a_long_link)
{
	struct stream_pace p = { 0 };
	int64_t now_us = 0;

	for (int i = 0; i < 10; i++) {
		now_us = run_round_trips(&p, now_us, SHORT_US, 1);
		now_us = run_round_trips(&p, now_us, LONG_US, SECOND_US / LONG_US);
		EXPECT_EQ(stream_pace_get_link_us(&p), SHORT_US);
	}
	now_us = run_round_trips(&p, now_us, LONG_US, 4 * SECOND_US / LONG_US);
	EXPECT_EQ(stream_pace_get_link_us(&p), LONG_US);
	(void)run_round_trips(&p, now_us, SHORT_US, 1);
	EXPECT_EQ(stream_pace_get_link_us(&p), SHORT_US);
}
