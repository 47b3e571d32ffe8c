#include "common/meta/health/clocks.h"

#include "common/base/prng.h"
#include "common/meta/health/health.h"
#include "tests/lib/test.h"

#define TOLERANCE_MS 30000
#define YEAR_MS INT64_C(31536000000)
#define NOW_MS INT64_C(1800000000000)

TEST(a_minority_of_wrong_clocks_never_decides)
{
	struct prng p;

	prng_seed(&p, 1);
	for (int round = 0; round < 20000; round++) {
		int32_t n_nodes = 1 + (int32_t)prng_below(&p, 9);
		int32_t n_wrong = (int32_t)prng_below(&p, (uint64_t)(n_nodes / 2 + 1));
		int32_t n_right = (int32_t)prng_below(&p, (uint64_t)(n_nodes - n_wrong + 1));
		int64_t v[9], wrong_ms = prng_chance(&p, 1, 2) ? YEAR_MS : -YEAR_MS;
		struct clock_majority m;

		if (n_wrong + n_right == 0)
			continue;
		for (int32_t i = 0; i < n_wrong + n_right; i++)
			v[i] = (i < n_wrong ? wrong_ms : 0) + (int64_t)prng_below(&p, TOLERANCE_MS);
		m = clock_find_majority(v, n_wrong + n_right, n_nodes, TOLERANCE_MS);
		EXPECT_EQ(m.is_confirmed, 2 * n_right > n_nodes);
		EXPECT(!m.is_confirmed || clock_is_within(m.offset_ms, TOLERANCE_MS));
	}
}

TEST(of_two_clocks_the_later_writes_timestamps)
{
	struct clock_majority m = clock_find_majority((int64_t[]){ 0, -YEAR_MS }, 2, 2, 1000);

	EXPECT(!m.is_confirmed);
	EXPECT_EQ(m.offset_ms, 0);
}

TEST(delayed_messages_do_not_set_a_clock_back)
{
	struct clock_reading r = { 0 };

	clock_reading_note(&r, NOW_MS, 0);
	for (int64_t sent_ms = 200; sent_ms <= 120000; sent_ms += 200) { /* all read at once */
		clock_reading_note(&r, NOW_MS + sent_ms, 120000);
		EXPECT(r.offset_ms > NOW_MS - 1000);
	}
	EXPECT_EQ(r.offset_ms, NOW_MS);
}

TEST(a_clock_that_is_set_is_followed)
{
	struct clock_reading r = { 0 };

	clock_reading_note(&r, NOW_MS, 0);
	clock_reading_note(&r, NOW_MS + YEAR_MS + 200, 200);
	EXPECT_EQ(r.offset_ms, NOW_MS + YEAR_MS);
	for (int64_t at_ms = 400; at_ms <= 1400; at_ms += 200)
		clock_reading_note(&r, NOW_MS + at_ms, at_ms);
	EXPECT_EQ(r.offset_ms, NOW_MS);
}

TEST(no_time_in_a_message_overflows)
{
	struct clock_reading low = { 0 }, high = { 0 };

	clock_reading_note(&low, INT64_MIN, 5);
	clock_reading_note(&high, INT64_MAX, 5);
	EXPECT(!clock_find_majority((int64_t[]){ low.offset_ms, high.offset_ms }, 2, 2, 1000)
			.is_confirmed);
}

TEST(health_names_both_clocks_where_no_majority_decides)
{
	Weir__ControllerState state = WEIR__CONTROLLER_STATE__INIT;
	Weir__ClusterClocks all = WEIR__CLUSTER_CLOCKS__INIT;
	Weir__NodeClock controller = WEIR__NODE_CLOCK__INIT, broker = WEIR__NODE_CLOCK__INIT;
	struct finding f;
	struct arena mem;

	arena_init(&mem, 1 << 20);
	EXPECT(health_of_clocks(&mem, &state).detail == NULL); /* an older controller */
	controller.id = 100;
	controller.is_controller = true;
	broker.id = 1;
	broker.offset_ms = -YEAR_MS;
	all.nodes = (Weir__NodeClock *[]){ &broker, &controller };
	all.n_nodes = 2;
	all.tolerance_ms = TOLERANCE_MS;
	state.clocks = &all;
	f = health_of_clocks(&mem, &state);
	EXPECT_EQ(f.grade, GRADE_WARNING);
	EXPECT(strstr(f.detail, "the clock of broker 1 is 365d") != NULL);
	EXPECT(strstr(f.detail, "behind that of controller 100, and no majority") != NULL);
	arena_fini(&mem);
}
