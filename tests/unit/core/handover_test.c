#include "broker/core/partition/handover.h"
#include "tests/lib/test.h"

static void led(struct handover *h, int32_t id, int64_t until_ms)
{
	handover_note(h, &(struct former){ id, 1, until_ms });
}

/* Of one leader of before. */
static bool waits(struct handover *h, enum former_state state, int64_t now_ms)
{
	return handover_waits(h, &state, now_ms);
}

TEST(nobody_led_before)
{
	struct handover h = { 0 };

	EXPECT(!handover_waits(&h, NULL, 0));
}

TEST(a_silent_leader_is_waited_for_as_long_as_clients_do)
{
	struct handover h = { 0 };

	led(&h, 1, 5000);
	EXPECT(waits(&h, FORMER_SILENT, 5000));
	EXPECT(waits(&h, FORMER_SILENT, 5000 + HANDOVER_MS - 1));
	EXPECT(!waits(&h, FORMER_SILENT, 5000 + HANDOVER_MS));
}

TEST(what_a_heard_leader_refused_has_a_second_to_come_again)
{
	struct handover h = { 0 };

	led(&h, 1, 5000);
	EXPECT(waits(&h, FORMER_OVER, 9000));
	EXPECT_EQ(h.n, 0);
	EXPECT(handover_waits(&h, NULL, 9000 + HANDOVER_QUIET_MS - 1));
	EXPECT(!handover_waits(&h, NULL, 9000 + HANDOVER_QUIET_MS));
}

TEST(a_leader_that_passes_on_may_do_so_for_long)
{
	struct handover h = { 0 };

	led(&h, 1, 5000);
	EXPECT(waits(&h, FORMER_PASSES_ON, 5000 + 2 * HANDOVER_MS));
	EXPECT(waits(&h, FORMER_OVER, 5001 + 2 * HANDOVER_MS));
	EXPECT(!handover_waits(&h, NULL, 5001 + 2 * HANDOVER_MS + HANDOVER_QUIET_MS));
}

/* Long after the last change of leaders nobody waits, not even for a second. */
TEST(a_leader_of_long_ago_is_forgotten)
{
	struct handover h = { 0 };

	led(&h, 1, 5000);
	EXPECT(!waits(&h, FORMER_OVER, 5000 + HANDOVER_MS));
}

TEST(each_of_several_counts)
{
	enum former_state state[] = { FORMER_SILENT, FORMER_OVER };
	struct handover h = { 0 };

	led(&h, 1, 1000);
	led(&h, 2, 2000);
	EXPECT(handover_waits(&h, state, 3000));
	EXPECT_EQ(h.n, 1);
	EXPECT_EQ(h.v[0].id, 1);
	led(&h, 1, 4000); /* it led once more */
	EXPECT_EQ(h.n, 1);
	EXPECT_EQ(h.v[0].until_ms, 4000);
	for (int32_t id = 2; id < 20; id++)
		led(&h, id, 5000);
	EXPECT_EQ(h.n, HANDOVER_MAX);
	EXPECT_EQ(h.v[HANDOVER_MAX - 1].id, 19);
}

TEST(after_an_unclean_election_a_second_is_enough)
{
	struct handover h = { 0 };

	led(&h, 1, 1000);
	handover_give_up(&h, 2000);
	EXPECT(handover_waits(&h, NULL, 2999));
	EXPECT(!handover_waits(&h, NULL, 3000));
}
