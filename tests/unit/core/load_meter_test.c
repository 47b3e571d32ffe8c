/* load_meter_test.c - the traffic of a replica. */
#include "broker/core/partition/load_meter.h"

#include "tests/lib/test.h"

static void sample_second(struct load_meter *m, int64_t second, int64_t written, bool is_in_sync)
{
	load_meter_add_sample(m, &(struct load_sample){ written, is_in_sync, second * 1000, 6000 });
}

TEST(the_sum_of_the_read_rates_survives_a_leader_change)
{
	struct load_meter m[2] = { { 0 } };

	for (int64_t second = 1; second <= 200; second++) {
		m[second > 100].read_bytes += 30000;
		sample_second(&m[0], second, second * 10000, true);
		sample_second(&m[1], second, second * 10000, true);
		if (second < 60)
			continue;
		EXPECT(m[0].read_rate + m[1].read_rate > 29900);
		EXPECT(m[0].read_rate + m[1].read_rate <= 30000);
		EXPECT(m[1].write_rate > 9900 && m[1].write_rate <= 10000);
	}
	EXPECT_EQ(m[0].read_rate, 0);
}

TEST(catching_up_and_an_emptied_log_are_no_traffic)
{
	struct load_meter m = { 0 };

	sample_second(&m, 1, 0, false);
	sample_second(&m, 2, 5000000, false);
	sample_second(&m, 3, 9000000, true);
	EXPECT_EQ(m.write_rate, 0);
	sample_second(&m, 4, 0, true);
	EXPECT_EQ(m.write_rate, 0);
}
