/* Members of the classic protocol among those of the new one, and a group on its way from the one
 * to the other. */
#include "broker/core/group/consumer_classic.h"
#include "broker/core/group/subscription.h"
#include "kafka/group_record.h"
#include "tests/lib/test.h"
#include "tests/unit/core/groupworld.h"

static struct group_world w;
static const struct classic_rules rules = { 6000, 1800000, 100, 0 };

/* Version 1, topic t0, owns these of it. */
static struct str words(const int32_t *owned, int n)
{
	static char at[4][100];
	static int next;
	char *to = at[next = (next + 1) % 4], *p = to;

	memcpy(p, "\0\1\0\0\0\1\0\2t0\xff\xff\xff\xff", 14);
	p += 14;
	memcpy(p, n ? "\0\0\0\1\0\2t0\0\0\0" : "\0\0\0\0", n ? 11 : 4);
	p += n ? 11 : 4;
	if (n)
		*p++ = (char)n;
	for (int i = 0; i < n; i++) {
		memcpy(p, "\0\0\0", 3);
		p[3] = (char)owned[i];
		p += 4;
	}
	return (struct str){ to, (size_t)(p - to) };
}

static enum kerr join(struct classic_join *j, const char *id, struct str said)
{
	static struct classic_protocol p;
	const struct consumer_member *m;
	struct consumer_now now = gworld_now(&w);

	p = (struct classic_protocol){ STR("cooperative-sticky"), said };
	*j = (struct classic_join){ .member_id = str_of(id),
				    .protocol_type = STR("consumer"),
				    .client_id = STR("c"),
				    .client_host = STR("/h"),
				    .protocols = &p,
				    .n_protocols = 1,
				    .session_ms = 10000,
				    .rebalance_ms = 20000 };
	consumer_join(w.group, &now, j, &m);
	gworld_save(&w);
	return j->error;
}

static int sync(const char *id, int32_t generation, enum kerr want)
{
	struct consumer_now now = gworld_now(&w);
	struct consumer_protocol_assignment a = { NULL, 0, { 0 } };
	struct classic_sync s = { .member_id = str_of(id), .generation = generation };
	struct str bytes = { NULL, 0 };

	EXPECT_EQ(consumer_sync(w.group, &now, &s, &w.arena, &bytes), want);
	if (want != KERR_NONE || !EXPECT_OK(assignment_read(bytes, &w.arena, &a)))
		return -1;
	return a.n_assigned_partitions ? a.assigned_partitions[0].n_partitions : 0;
}

static enum kerr beat(const char *id, int32_t generation)
{
	struct consumer_now now = gworld_now(&w);

	return consumer_heartbeat(w.group, &now, str_of(id), (struct str){ 0 }, generation);
}

TEST(a_classic_member_joins_again_when_there_is_news)
{
	struct client new = { .id = "n", .topics = { "t0" } };
	struct classic_join j;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	gworld_beat(&w, &new, true);
	EXPECT_EQ(join(&j, "old", words(NULL, 0)), KERR_NONE);
	EXPECT_EQ(sync("old", w.group->epoch, KERR_NONE), 0); /* nothing is free yet */
	EXPECT_EQ(beat("old", w.group->epoch), KERR_NONE);
	gworld_beat(&w, &new, true); /* gives two back */
	gworld_beat(&w, &new, true); /* and says so */
	EXPECT_EQ(beat("old", w.group->epoch), KERR_REBALANCE_IN_PROGRESS);
	EXPECT_EQ(beat("old", 1), KERR_ILLEGAL_GENERATION);
	EXPECT_EQ(beat("n", new.epoch), KERR_UNKNOWN_MEMBER_ID); /* it does not speak so */
	EXPECT_EQ(join(&j, "old", words(NULL, 0)), KERR_NONE);
	EXPECT_EQ(sync("old", w.group->epoch, KERR_NONE), 2);
	EXPECT_EQ(beat("old", w.group->epoch), KERR_NONE);
	gworld_take_over(&w);
	EXPECT_EQ(beat("old", w.group->epoch), KERR_NONE);
	EXPECT(!consumer_speaks_new(w.group, STR("old")));
	gworld_tear_down(&w);
}

TEST(a_classic_member_gives_back_before_others_get)
{
	struct client new = { .id = "n", .topics = { "t0" } };
	struct classic_join j;
	int32_t epoch;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 4);
	EXPECT_EQ(join(&j, "old", words(NULL, 0)), KERR_NONE);
	epoch = w.group->epoch;
	EXPECT_EQ(sync("old", epoch, KERR_NONE), 4);
	gworld_beat(&w, &new, true);
	EXPECT_EQ(beat("old", epoch), KERR_REBALANCE_IN_PROGRESS);
	EXPECT_EQ(join(&j, "old", words((int32_t[]){ 0, 1, 2, 3 }, 4)), KERR_NONE);
	EXPECT_EQ(sync("old", epoch, KERR_NONE), 2); /* at its old generation: it still has four */
	gworld_beat(&w, &new, true);
	EXPECT_EQ(client_owns(&new), 0);
	EXPECT_EQ(join(&j, "old", words((int32_t[]){ 0, 1 }, 2)), KERR_NONE);
	gworld_beat(&w, &new, true);
	EXPECT_EQ(client_owns(&new), 2);
	gworld_tear_down(&w);
}

static struct group_record_value a_classic_group(struct str assignment)
{
	static struct group_record_value_member m;

	m = (struct group_record_value_member){ .member_id = STR("old"),
						.client_id = STR("c"),
						.client_host = STR("/h"),
						.rebalance_timeout = 20000,
						.session_timeout = 10000,
						.subscription = words(NULL, 0),
						.assignment = assignment };
	return (struct group_record_value){ .protocol_type = STR("consumer"),
					    .protocol = STR("range"),
					    .generation = 7,
					    .leader = STR("old"),
					    .members = &m,
					    .n_members = 1 };
}

TEST(a_group_changes_its_protocol_and_nobody_loses_a_partition)
{
	const struct str assigned = { "\0\1\0\0\0\1\0\2t0\0\0\0\1\0\0\0\1\xff\xff\xff\xff", 22 };
	struct group_record_value v = a_classic_group(assigned), back;
	struct client new = { .id = "n", .topics = { "t0" } };
	struct classic_group classic;
	struct classic_effects fx;
	struct consumer_now now;

	gworld_set_up(&w);
	gworld_topic(&w, 0, 2);
	now = gworld_now(&w);
	classic_init(&classic, STR("g"), &rules, 1);
	classic_load(&classic, &v, w.now);
	EXPECT(consumer_take_over(w.group, &classic, &now) == NULL);
	gworld_beat(&w, &new, true);
	EXPECT_EQ(client_owns(&new), 1); /* the one that nobody had */
	EXPECT_EQ(beat("old", 7), KERR_REBALANCE_IN_PROGRESS);
	EXPECT(!consumer_is_outdated(w.group, &w.conf, 100));
	gworld_leave(&w, &new, -1);
	EXPECT(consumer_is_outdated(w.group, &w.conf, 100));
	w.conf.policy = CONSUMER_UPGRADE;
	EXPECT(!consumer_is_outdated(w.group, &w.conf, 100));
	consumer_hand_back(w.group, &w.arena, &back);
	EXPECT_EQ(back.n_members, 1);
	EXPECT_STR(back.members[0].member_id, "old");
	EXPECT_STR_EQ(back.members[0].assignment, assigned);
	classic_effects_init(&fx);
	classic_close(&classic, KERR_NONE, &fx);
	gworld_tear_down(&w);
}

TEST(a_group_with_an_assignor_of_its_own_stays_classic)
{
	struct group_record_value v = a_classic_group((struct str){ "\0\1\0\0\0\0\0\0\0\1x", 11 });
	struct classic_group classic;
	struct classic_effects fx;
	struct consumer_now now;
	const char *why;

	gworld_set_up(&w);
	now = gworld_now(&w);
	classic_init(&classic, STR("g"), &rules, 1);
	classic_load(&classic, &v, w.now);
	why = consumer_take_over(w.group, &classic, &now);
	EXPECT(why && strstr(why, "assignor"));
	classic_effects_init(&fx);
	classic_close(&classic, KERR_NONE, &fx);
	gworld_tear_down(&w);
}
