/* Groups of the new protocol: nobody waits for all, nobody shares a partition, and who is gone for
 * a moment comes back to what he had. */
#include "tests/lib/test.h"
#include "tests/unit/core/groupworld.h"

#include <stdio.h>

#define ONE_TOPIC { "t0" }

static struct group_world w; /* too large for a stack */

static const char *parts(const struct client *c)
{
	static char text[4][200];
	static int at;

	at = (at + 1) % 4;
	return client_text(c, text[at], sizeof(text[at]));
}

TEST(the_first_member_has_everything_with_its_first_heartbeat)
{
	struct client a = { .id = "a", .topics = ONE_TOPIC };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 3);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0,1,2");
	EXPECT_EQ(a.epoch, 2);
	EXPECT_EQ(a.interval_ms, w.conf.heartbeat_ms);
	EXPECT_Z(consumer_state_name(w.group), "Stable");
	gworld_tear_down(&w);
}

TEST(a_partition_changes_hands_when_its_owner_has_let_go_of_it)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	EXPECT_Z(parts(&c[1]), "");
	EXPECT_Z(consumer_state_name(w.group), "Reconciling");
	EXPECT(consumer_has_news(w.group, STR("a")));
	EXPECT(!consumer_has_news(w.group, STR("b")));
	gworld_beat(&w, &c[0], true); /* hears that it is to give two back, and does */
	EXPECT_Z(parts(&c[0]), "t0:0,1");
	gworld_beat(&w, &c[1], true);
	EXPECT_Z(parts(&c[1]), ""); /* nobody said so yet */
	gworld_beat(&w, &c[0], true);
	EXPECT(consumer_has_news(w.group, STR("b")));
	gworld_beat(&w, &c[1], true);
	EXPECT_Z(parts(&c[1]), "t0:2,3");
	EXPECT_Z(consumer_state_name(w.group), "Stable");
	gworld_tear_down(&w);
}

TEST(who_leaves_makes_room_at_once)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	gworld_leave(&w, &c[1], -1);
	gworld_beat(&w, &c[0], true);
	EXPECT_Z(parts(&c[0]), "t0:0,1,2,3");
	gworld_leave(&w, &c[0], -1);
	EXPECT_Z(consumer_state_name(w.group), "Empty");
	gworld_tear_down(&w);
}

TEST(who_is_silent_is_fenced_and_begins_anew)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	for (int i = 0; i < 10; i++) {
		gworld_pass(&w, 5000);
		gworld_beat(&w, &c[0], true);
	}
	EXPECT_Z(parts(&c[0]), "t0:0,1,2,3");
	gworld_beat(&w, &c[1], true);
	EXPECT_EQ(c[1].error, KERR_UNKNOWN_MEMBER_ID);
	EXPECT_EQ(c[1].epoch, 0);
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	EXPECT_EQ(client_owns(&c[1]), 2);
	gworld_tear_down(&w);
}

TEST(who_does_not_let_go_in_time_is_fenced)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	w.conf.session_ms = 1000000;
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	gworld_beat(&w, &c[0], true);
	gworld_pass(&w, w.conf.heartbeat_ms + 59999);
	EXPECT_EQ(w.group->by_id.n, 2);
	gworld_pass(&w, 1);
	EXPECT_EQ(w.group->by_id.n, 1);
	gworld_beat(&w, &c[1], true);
	EXPECT_EQ(client_owns(&c[1]), 4);
	gworld_tear_down(&w);
}

TEST(a_lost_answer_is_given_again)
{
	struct client a = { .id = "a", .topics = ONE_TOPIC };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 2);
	gworld_beat(&w, &a, false); /* it joined, and does not know */
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0,1");
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &a, false); /* two more, and an epoch that it does not know */
	gworld_beat(&w, &a, true);
	EXPECT_EQ(a.error, KERR_NONE);
	EXPECT_Z(parts(&a), "t0:0,1,2,3");
	EXPECT_EQ(w.group->by_id.n, 1);
	gworld_tear_down(&w);
}

TEST(who_lost_its_connection_is_out_soon_unless_it_comes_back)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC },
			      { .id = "c", .instance = "i", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 3);
	for (int i = 0; i < 3; i++)
		gworld_beat(&w, &c[i], true);
	EXPECT(gworld_settle(&w, c, 3) >= 0);
	for (int i = 0; i < 3; i++)
		consumer_lost(w.group, str_of(c[i].id), w.now, 3000);
	gworld_pass(&w, 2000);
	gworld_beat(&w, &c[0], true);
	gworld_pass(&w, 2000);
	EXPECT(consumer_speaks_new(w.group, STR("a")));
	EXPECT(!consumer_speaks_new(w.group, STR("b")));
	EXPECT(consumer_speaks_new(w.group, STR("c"))); /* its name is expected back */
	gworld_tear_down(&w);
}

TEST(an_epoch_of_another_life_is_fenced)
{
	struct client a = { .id = "a", .topics = ONE_TOPIC }, old;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 2);
	gworld_beat(&w, &a, true);
	old = a;
	old.epoch++;
	gworld_beat(&w, &old, true);
	EXPECT_EQ(old.error, KERR_FENCED_MEMBER_EPOCH);
	gworld_topic(&w, 0, 3);
	gworld_beat(&w, &a, true);
	old = a;
	old.epoch = a.epoch - 1;
	old.has_news = false; /* it does not say what it has */
	gworld_beat(&w, &old, true);
	EXPECT_EQ(old.error, KERR_FENCED_MEMBER_EPOCH);
	gworld_tear_down(&w);
}

TEST(a_static_member_comes_back_to_its_partitions)
{
	struct client c[] = { { .id = "a", .instance = "i", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC },
			      { .id = "a2", .instance = "i", .topics = ONE_TOPIC } };
	int32_t epoch;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	gworld_beat(&w, &c[2], true);
	EXPECT_EQ(c[2].error, KERR_UNRELEASED_INSTANCE_ID); /* the first one lives */
	epoch = w.group->epoch;
	gworld_leave(&w, &c[0], -2);
	gworld_beat(&w, &c[1], true);
	EXPECT_EQ(client_owns(&c[1]), 2); /* they are kept for it */
	gworld_beat(&w, &c[2], true);
	EXPECT_Z(parts(&c[2]), "t0:0,1");
	EXPECT_EQ(w.group->epoch, epoch); /* nobody else noticed */
	gworld_tear_down(&w);
}

TEST(a_new_topic_is_read_when_a_pattern_means_it)
{
	struct client a = { .id = "a", .pattern = "t[0-2]" };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 1);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0");
	gworld_topic(&w, 3, 1);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0");
	gworld_topic(&w, 1, 2);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0 t1:0,1");
	EXPECT(consumer_reads(w.group, STR("t1")));
	EXPECT(!consumer_reads(w.group, STR("t3")));
	gworld_drop_topic(&w, 0);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t1:0,1");
	gworld_tear_down(&w);
}

TEST(a_pattern_means_internal_topics_when_it_names_them)
{
	struct client a = { .id = "a", .pattern = ".*" },
		      b = { .id = "b", .pattern = ".*(?:__t).*" };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 1);
	w.makes_internal = true;
	gworld_topic(&w, 1, 1);
	gworld_beat(&w, &a, true);
	EXPECT_Z(parts(&a), "t0:0");
	gworld_beat(&w, &b, true);
	EXPECT_Z(parts(&b), "t1:0");
	gworld_tear_down(&w);
}

TEST(a_pattern_that_cannot_be_used_is_named_and_makes_no_member)
{
	struct client a = { .id = "a", .pattern = "t(?=x)" };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 1);
	gworld_beat(&w, &a, true);
	EXPECT_EQ(a.error, KERR_INVALID_REGULAR_EXPRESSION);
	EXPECT(strstr(a.why, "invalid perl operator") != NULL);
	EXPECT_EQ(w.group->by_id.n, 0);
	gworld_tear_down(&w);
}

TEST(most_members_choose_the_assignor)
{
	struct client c[] = { { .id = "a", .assignor = "range", .topics = { "t0", "t1" } },
			      { .id = "b", .assignor = "range", .topics = { "t0", "t1" } },
			      { .id = "c", .topics = { "t0", "t1" } } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 3);
	gworld_topic(&w, 1, 3);
	for (int i = 0; i < 3; i++)
		gworld_beat(&w, &c[i], true);
	EXPECT(gworld_settle(&w, c, 3) >= 0);
	EXPECT_Z(parts(&c[0]), "t0:0 t1:0"); /* equal numbers meet */
	EXPECT_Z(parts(&c[1]), "t0:1 t1:1");
	EXPECT_STR(w.group->assignor, "range");
	gworld_tear_down(&w);
}

TEST(a_commit_holds_while_nobody_else_had_the_partition)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };
	const struct uuid t0 = { { 1, 7 } };
	int32_t before;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 2);
	EXPECT_EQ(consumer_may_commit(w.group, STR(""), -1), KERR_NONE);
	gworld_beat(&w, &c[0], true);
	EXPECT_EQ(consumer_may_commit(w.group, STR(""), -1), KERR_UNKNOWN_MEMBER_ID);
	EXPECT_EQ(consumer_may_commit(w.group, STR("a"), c[0].epoch), KERR_NONE);
	before = c[0].epoch;
	gworld_beat(&w, &c[1], true);
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	EXPECT_EQ(consumer_may_commit(w.group, STR("a"), before), KERR_STALE_MEMBER_EPOCH);
	EXPECT(consumer_has_since(w.group, STR("a"), t0, 0, before));
	EXPECT(!consumer_has_since(w.group, STR("a"), t0, 1, before));
	EXPECT(!consumer_has_since(w.group, STR("b"), t0, 1, before));
	gworld_tear_down(&w);
}

TEST(who_takes_over_asks_again_for_what_is_to_be_given_back)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .topics = ONE_TOPIC } };

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &c[0], true);
	gworld_beat(&w, &c[1], true);
	gworld_beat(&w, &c[0], false);
	c[0].is_unsure = false; /* its question waited, and the next coordinator answers it */
	gworld_save(&w);
	gworld_take_over(&w);
	gworld_beat(&w, &c[0], true);
	EXPECT_Z(parts(&c[0]), "t0:0,1");
	EXPECT(gworld_settle(&w, c, 2) >= 0);
	EXPECT_Z(parts(&c[1]), "t0:2,3");
	gworld_tear_down(&w);
}

TEST(who_takes_over_goes_on_where_it_was)
{
	struct client c[] = { { .id = "a", .topics = ONE_TOPIC },
			      { .id = "b", .pattern = "t.*" },
			      { .id = "c", .instance = "i", .topics = ONE_TOPIC } };
	int32_t epoch;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 6);
	for (int i = 0; i < 3; i++)
		gworld_beat(&w, &c[i], true);
	gworld_take_over(&w); /* in the middle of it */
	EXPECT(gworld_settle(&w, c, 3) >= 0);
	EXPECT_EQ(clients_miss(&w, c, 3), 0);
	epoch = w.group->epoch;
	c[0].n_taken = c[1].n_taken = c[2].n_taken = 0;
	gworld_take_over(&w);
	EXPECT_EQ(gworld_settle(&w, c, 3), 0);
	EXPECT_EQ(w.group->epoch, epoch);
	EXPECT_EQ(c[0].n_taken + c[1].n_taken + c[2].n_taken, 0);
	for (int i = 0; i < 3; i++)
		gworld_leave(&w, &c[i], -1);
	gworld_take_over(&w);
	EXPECT_Z(consumer_state_name(w.group), "Empty");
	gworld_tear_down(&w);
}
