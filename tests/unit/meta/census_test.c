/* census_test.c - how partitions stand, and what min.insync.replicas is. */
#include "common/meta/health/census.h"
#include "tests/lib/test.h"

static struct image_partition partition(int32_t n_replicas, int32_t n_isr, int32_t leader)
{
	struct image_partition p = { .leader = leader };

	for (int32_t i = 0; i < n_replicas; i++)
		p.replicas.v[p.replicas.n++] = i + 1;
	for (int32_t i = 0; i < n_isr; i++)
		p.isr.v[p.isr.n++] = i + 1;
	return p;
}

static struct census of(struct image_partition p, int32_t min_isr)
{
	struct census c = { 0 };

	census_add(&c, &p, min_isr);
	return c;
}

TEST(whoever_lost_one_replica_of_three_is_at_the_minimum_of_two)
{
	struct census c = of(partition(3, 2, 2), 2);

	EXPECT_EQ(c.under_replicated, 1);
	EXPECT_EQ(c.at_min, 1);
	EXPECT_EQ(c.under_min, 0);
	EXPECT_EQ(c.not_preferred, 1);
}

TEST(a_topic_with_fewer_replicas_than_the_minimum_needs_all_of_them)
{
	EXPECT_EQ(of(partition(1, 1, 1), 2).under_min, 0);
	EXPECT_EQ(of(partition(1, 1, 1), 2).at_min, 0);
	EXPECT_EQ(of(partition(3, 1, 1), 2).under_min, 1);
}

TEST(what_nobody_leads_counts_as_that_alone)
{
	struct census c = of(partition(3, 1, -1), 2);

	EXPECT_EQ(c.offline, 1);
	EXPECT_EQ(c.under_min + c.under_replicated + c.not_preferred, 0);
}

TEST(the_minimum_is_the_topics_else_its_default_else_the_clusters)
{
	struct image_config own = { STR("min.insync.replicas"), STR("3"), { 0 } };
	struct image_config given = { STR("min.insync.replicas"), STR("2"), { 0 } };
	struct image_config all = { STR("min.insync.replicas"), STR("4"), { 0 } };
	struct image_topic t = {
		.configs = &own, .n_configs = 1, .defaults = &given, .n_defaults = 1
	};
	struct image im = { .broker_configs = &all, .n_broker_configs = 1 };

	EXPECT_EQ(census_min_isr(&im, &t), 3);
	t.n_configs = 0;
	EXPECT_EQ(census_min_isr(&im, &t), 2);
	t.n_defaults = 0;
	EXPECT_EQ(census_min_isr(&im, &t), 4);
	im.n_broker_configs = 0;
	EXPECT_EQ(census_min_isr(&im, &t), 1);
}
