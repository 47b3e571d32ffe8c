/* The assignor of share groups: every partition is shared evenly, and little moves. */
#include "broker/core/group/share_assignor.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { MEMBERS_MAX = 1000, TOPICS_MAX = 40, PARTITIONS_MAX = 100 };

static struct {
	int32_t counts[TOPICS_MAX];
	int32_t topics[MEMBERS_MAX][TOPICS_MAX], n_topics[MEMBERS_MAX];
	struct partition_set sets[MEMBERS_MAX];
	int32_t n_members;
} group;

static void reset_group(void)
{
	for (int32_t m = 0; m < MEMBERS_MAX; m++)
		partition_set_free(&group.sets[m]);
	memset(&group, 0, sizeof(group));
}

static void subscribe_member(int32_t m, uint64_t topics)
{
	group.n_topics[m] = 0;
	for (int32_t t = 0; t < TOPICS_MAX; t++)
		if (topics >> t & 1)
			group.topics[m][group.n_topics[m]++] = t;
	group.n_members = i32_max(group.n_members, m + 1);
}

/* Returns how many partitions were taken from members. */
static int32_t run_assignor(void)
{
	static struct assign_member members[MEMBERS_MAX];
	struct arena arena;
	int32_t n_taken = 0;

	arena_init(&arena, (size_t)64 << 20);
	for (int32_t m = 0; m < group.n_members; m++)
		members[m] = (struct assign_member){ .topics = group.topics[m],
						     .n_topics = group.n_topics[m],
						     .had = &group.sets[m] };
	share_assign(
		&(struct assign){ members, group.n_members, group.counts, TOPICS_MAX, &arena });
	for (int32_t m = 0; m < group.n_members; m++) {
		for (int32_t i = 0; i < group.sets[m].n; i++)
			n_taken += !partition_set_have(&members[m].gets, group.sets[m].v[i]);
		partition_set_move(&group.sets[m], &members[m].gets);
	}
	arena_fini(&arena);
	return n_taken;
}

static bool subscribes[TOPICS_MAX][MEMBERS_MAX];

static bool are_in_one_pool(int32_t a, int32_t b)
{
	return memcmp(subscribes[a], subscribes[b], (size_t)group.n_members) == 0;
}

static void check_pool(int32_t topic)
{
	int32_t holders[TOPICS_MAX][PARTITIONS_MAX] = { { 0 } };
	int32_t n_members = 0, n_partitions = 0, least = INT32_MAX, most = 0;
	bool is_in_pool[TOPICS_MAX];

	for (int32_t t = 0; t < TOPICS_MAX; t++) {
		is_in_pool[t] = are_in_one_pool(t, topic);
		n_partitions += is_in_pool[t] ? group.counts[t] : 0;
	}
	for (int32_t m = 0; m < group.n_members; m++) {
		int32_t n = 0;

		for (int32_t i = 0; i < group.sets[m].n; i++) {
			struct part p = group.sets[m].v[i];

			holders[p.topic][p.number]++;
			n += is_in_pool[p.topic];
		}
		if (!subscribes[topic][m]) {
			EXPECT_EQ(n, 0);
			continue;
		}
		n_members++;
		least = i32_min(least, n);
		most = i32_max(most, n);
	}
	for (int32_t p = 0; p < PARTITIONS_MAX; p++)
		EXPECT_EQ(holders[topic][p], p < group.counts[topic]
						     ? (n_members + n_partitions - 1) / n_partitions
						     : 0);
	EXPECT(n_members == 0 || (most - least <= 1 && (least > 0 || n_partitions == 0)));
}

static void check_assignment(int32_t n_topics)
{
	memset(subscribes, 0, sizeof(subscribes));
	for (int32_t m = 0; m < group.n_members; m++)
		for (int32_t i = 0; i < group.n_topics[m]; i++)
			subscribes[group.topics[m][i]][m] = true;
	for (int32_t t = 0; t < n_topics; t++)
		check_pool(t);
	EXPECT_EQ(run_assignor(), 0);
}

TEST(four_members_on_three_partitions_are_two_on_each)
{
	int32_t n = 0;

	group.counts[0] = 3;
	for (int32_t m = 0; m < 4; m++)
		subscribe_member(m, 1);
	(void)run_assignor();
	for (int32_t m = 0; m < 4; m++)
		n += group.sets[m].n;
	EXPECT_EQ(n, 6);
	check_assignment(1);
	reset_group();
}

TEST(a_join_takes_only_what_the_new_member_gets)
{
	for (int32_t n = 1; n <= 13; n++) {
		group.counts[0] = n;
		for (int32_t m = 0; m < 30; m++) {
			int32_t n_taken;

			subscribe_member(m, 1);
			n_taken = run_assignor();
			if (m % n == 0) /* every partition gets one more member */
				EXPECT_EQ(n_taken, 0);
			else
				EXPECT_EQ(n_taken, group.sets[m].n);
			check_assignment(1);
		}
		reset_group();
	}
}

TEST(members_get_partitions_of_every_topic)
{
	group.counts[0] = group.counts[1] = 4;
	subscribe_member(0, 3);
	(void)run_assignor();
	subscribe_member(1, 3);
	(void)run_assignor();
	for (int32_t m = 0; m < 2; m++)
		EXPECT(group.sets[m].n == 4 && group.sets[m].v[1].topic == 0 &&
		       group.sets[m].v[2].topic == 1);
	reset_group();
}

TEST(a_thousand_members_with_different_subscriptions)
{
	struct prng p;

	prng_seed(&p, 1);
	for (int32_t t = 0; t < TOPICS_MAX; t++)
		group.counts[t] = 1 + (int32_t)prng_below(&p, PARTITIONS_MAX);
	for (int32_t m = 0; m < MEMBERS_MAX; m++)
		subscribe_member(m, prng_u64(&p));
	(void)run_assignor();
	check_assignment(TOPICS_MAX);
	reset_group();
}

TEST(random_changes_keep_the_assignment_even)
{
	enum { TOPICS = 4 };

	for (uint64_t seed = 1; seed <= 100 && !test_failed(); seed++) {
		struct prng p;

		prng_seed(&p, seed);
		for (int step = 0; step < 40 && !test_failed(); step++) {
			int32_t m = (int32_t)prng_below(&p, 20),
				t = (int32_t)prng_below(&p, TOPICS);
			uint64_t topics = prng_below(&p, 1 << TOPICS);

			if (prng_chance(&p, 1, 4))
				group.counts[t] = (int32_t)prng_below(&p, 9);
			else
				subscribe_member(m,
						 seed % 2 && topics ? (1 << TOPICS) - 1 : topics);
			(void)run_assignor();
			check_assignment(TOPICS);
		}
		if (test_failed())
			FAIL("seed %d", (int)seed);
		reset_group();
	}
}
