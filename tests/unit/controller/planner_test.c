/* planner_test.c - examples for each goal of the balancer's planner. */
#include "tests/lib/test.h"
#include "tests/unit/controller/plankit.h"

/* One broker with one disk for each letter, which names its rack; '-' is none. */
static void start_cluster(struct plankit *k, const char *racks, int64_t disk_bytes)
{
	static const char *const names[] = { "a", "b", "c" };
	plankit_init(k, 10, 100);
	for (; *racks; racks++)
		plankit_add_broker(k, *racks == '-' ? NULL : names[*racks - 'a'], 1, disk_bytes);
}

static void add_partitions(struct plankit *k, int32_t n, const char *brokers, int64_t bytes,
			   int64_t rate)
{
	for (int32_t i = 0; i < n; i++)
		plankit_add_partition(k, brokers, bytes, rate);
}

static void finish_at_rest(struct plankit *k)
{
	plankit_plan(k);
	EXPECT_EQ(k->plan.n_moves, 0);
	plankit_fini(k);
}

TEST(a_lost_replica_is_rebuilt_in_the_free_rack_and_the_last_copy_goes_first)
{
	struct plankit k;
	start_cluster(&k, "abcac", 1000);
	k.model.brokers[2].state = BALANCE_BROKER_LOST;
	k.model.limits.min_bytes = 1000;
	struct balance_partition *p = plankit_add_partition(&k, "012", 100, 0);
	plankit_add_partition(&k, "02", 10, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_REPLICATION), 2);
	EXPECT_EQ(k.plan.moves[0].partition, 1);
	EXPECT_EQ(p->replicas[2].broker, 4);
	finish_at_rest(&k);
}

TEST(a_broker_that_is_away_keeps_its_replicas_and_gets_none)
{
	struct plankit k;
	start_cluster(&k, "----", 1000);
	k.model.brokers[1].state = k.model.brokers[3].state = BALANCE_BROKER_AWAY;
	add_partitions(&k, 10, "01", 10, 10);
	finish_at_rest(&k);
}

TEST(a_failed_disk_and_a_drained_broker_are_emptied)
{
	struct plankit k;
	start_cluster(&k, "----", 1000);
	k.model.brokers[0].disks[0].is_failed = true;
	k.model.brokers[1].state = BALANCE_BROKER_LEAVING;
	struct balance_partition *p = plankit_add_partition(&k, "01", 10, 0);
	p->replicas[0].is_offline = true;
	p->mobility = BALANCE_REPAIR_ONLY;
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.after[2].n_replicas + k.plan.after[3].n_replicas, 2);
	finish_at_rest(&k);
}

static void expect_missed_repair(struct plankit *k, const char *cause)
{
	plankit_plan(k);
	EXPECT_EQ(plankit_count_moves(k, BALANCE_REPLICATION), 0);
	if (!EXPECT_EQ(plankit_count_obstacles(k, BALANCE_REPLICATION), 1))
		return;
	struct str why = k->plan.obstacles[0].why;
	EXPECT(memmem(why.at, why.n, "orders-0 on broker 1", 20));
	EXPECT(memmem(why.at, why.n, cause, strlen(cause)));
}

TEST(a_repair_that_is_impossible_is_explained)
{
	struct plankit k;
	start_cluster(&k, "---", 1000);
	k.model.brokers[1].state = BALANCE_BROKER_LOST;
	struct balance_partition *p = plankit_add_partition(&k, "01", 100, 0);
	p->mobility = BALANCE_FIXED;
	expect_missed_repair(&k, "pinned");
	p->mobility = BALANCE_REPAIR_ONLY;
	k.model.brokers[2].disks[0].capacity_bytes = 105;
	expect_missed_repair(&k, "room");
	k.model.brokers[2].state = BALANCE_BROKER_AWAY;
	expect_missed_repair(&k, "no available broker lacks");
	p->replicas[0].is_in_sync = false;
	expect_missed_repair(&k, "no in-sync replica");
	plankit_fini(&k);
}

TEST(a_repair_may_pass_the_disk_limit)
{
	struct plankit k;
	start_cluster(&k, "---", 1000);
	k.model.brokers[1].state = BALANCE_BROKER_LOST;
	plankit_add_partition(&k, "01", 900, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_REPLICATION), 1);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_CAPACITY), 2);
	finish_at_rest(&k);
}

TEST(racks_are_separated_even_if_the_bytes_stay_uneven)
{
	struct plankit k;
	start_cluster(&k, "aaab", 1000);
	add_partitions(&k, 12, "01", 10, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.after[3].n_replicas, 12);
	for (int32_t i = 0; i < 3; i++)
		EXPECT_EQ(k.plan.after[i].n_replicas, 4);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_RACKS), 0);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_BYTES), 4);
	finish_at_rest(&k);
}

TEST(a_broker_without_a_rack_gets_only_its_share)
{
	struct plankit k;
	start_cluster(&k, "aabb-", 1000);
	add_partitions(&k, 10, "012", 10, 0);
	add_partitions(&k, 10, "231", 10, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.after[4].n_replicas, 12);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_RACKS), 1);
	finish_at_rest(&k);
}

TEST(a_repair_prefers_a_free_rack_to_a_missing_one)
{
	struct plankit k;
	start_cluster(&k, "ab-b", 1000);
	k.model.brokers[1].state = BALANCE_BROKER_LOST;
	const struct balance_partition *p = plankit_add_partition(&k, "01", 10, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(p->replicas[1].broker, 3);
	finish_at_rest(&k);
}

TEST(the_forecast_moves_a_growing_partition_off_a_small_disk)
{
	struct plankit k;
	start_cluster(&k, "--", 1000);
	k.model.brokers[1].disks[0].capacity_bytes = 10000;
	struct balance_partition *p = plankit_add_partition(&k, "0", 100, 0);
	add_partitions(&k, 10, "1", 100, 0);
	plankit_plan(&k);
	EXPECT_EQ(k.plan.n_moves, 0);
	p->forecast_bytes = 900;
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.moves[0].goal, BALANCE_CAPACITY);
	EXPECT_EQ(p->replicas[0].broker, 1);
	finish_at_rest(&k);
}

TEST(brokers_are_filled_by_their_capacities)
{
	struct plankit k;
	start_cluster(&k, "--", 1000);
	k.model.brokers[1].disks[0].capacity_bytes = 3000;
	add_partitions(&k, 8, "0", 100, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_BYTES), 6);
	EXPECT_EQ(k.plan.after[1].bytes, 600);
	finish_at_rest(&k);
}

TEST(two_replicas_are_swapped_where_no_single_move_helps)
{
	struct plankit k;
	start_cluster(&k, "--", 1000);
	add_partitions(&k, 2, "0", 60, 0);
	add_partitions(&k, 2, "1", 40, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.n_moves, 2);
	EXPECT_EQ(k.plan.after[0].bytes, 100);
	finish_at_rest(&k);
}

TEST(the_disks_of_a_broker_are_evened_out)
{
	struct plankit k;
	start_cluster(&k, "", 0);
	plankit_add_broker(&k, NULL, 3, 1000)->disks[2].is_failed = true;
	add_partitions(&k, 8, "0", 100, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_DISKS), 4);
	EXPECT_EQ(k.plan.after[0].disk_bytes[1], 400);
	finish_at_rest(&k);
}

TEST(leader_traffic_is_evened_out_without_copies)
{
	struct plankit k;
	start_cluster(&k, "---", 1000);
	add_partitions(&k, 9, "012", 10, 100);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_LEADERS), 6);
	EXPECT_EQ(k.plan.bytes, 0);
	EXPECT_EQ(k.plan.after[2].leader_rate, 300);
	finish_at_rest(&k);
}

TEST(a_busy_partition_is_copied_if_no_other_replica_can_lead)
{
	struct plankit k;
	start_cluster(&k, "--", 10000);
	add_partitions(&k, 4, "0", 10, 100);
	plankit_add_partition(&k, "0", 1000, 0);
	plankit_add_partition(&k, "1", 1000, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_LEADERS), 2);
	EXPECT_EQ(k.plan.bytes, 20);
	finish_at_rest(&k);
}

TEST(pinned_and_recently_placed_partitions_stay)
{
	struct plankit k;
	start_cluster(&k, "aab", 100);
	for (int32_t i = 0; i < 10; i++)
		plankit_add_partition(&k, "01", 10, 10)->mobility =
			i % 2 ? BALANCE_FIXED : BALANCE_REPAIR_ONLY;
	plankit_plan(&k);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_RACKS), 10);
	EXPECT_EQ(plankit_count_obstacles(&k, BALANCE_CAPACITY), 2);
	finish_at_rest(&k);
}

TEST(small_deviations_are_not_worth_a_move)
{
	struct plankit k;
	start_cluster(&k, "--", 10000);
	add_partitions(&k, 54, "0", 10, 0);
	add_partitions(&k, 46, "1", 10, 0);
	finish_at_rest(&k);

	start_cluster(&k, "---", 10000);
	k.model.limits.min_bytes = k.model.limits.min_rate = 100;
	add_partitions(&k, 10, "01", 10, 10);
	finish_at_rest(&k);
}

TEST(a_huge_partition_stays_and_the_others_make_way)
{
	struct plankit k;
	start_cluster(&k, "---", 10000);
	plankit_add_partition(&k, "0", 5000, 0);
	add_partitions(&k, 4, "0", 100, 0);
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.bytes, 400);
	EXPECT_EQ(k.plan.after[1].bytes, 200);
	EXPECT(plankit_count_obstacles(&k, BALANCE_BYTES) > 0);
	finish_at_rest(&k);
}

TEST(without_figures_repairs_are_spread_by_count)
{
	struct plankit k;
	start_cluster(&k, "", 0);
	finish_at_rest(&k);

	start_cluster(&k, "----", 0);
	k.model.limits = (struct balance_limits){ 0 };
	k.model.brokers[1].state = BALANCE_BROKER_LOST;
	k.model.brokers[1].n_disks = 0;
	for (int32_t i = 0; i < 10; i++)
		plankit_add_partition(&k, "01", 0, 0)->replicas[1].disk = BALANCE_DISK_UNKNOWN;
	plankit_plan_and_apply(&k);
	EXPECT_EQ(k.plan.after[2].n_replicas, 5);
	EXPECT_EQ(k.plan.after[3].n_replicas, 5);
	finish_at_rest(&k);
}

TEST(extreme_figures_do_not_overflow)
{
	struct plankit k;
	start_cluster(&k, "----", INT64_MAX);
	add_partitions(&k, 20, "01", INT64_MAX, INT64_MAX);
	add_partitions(&k, 20, "01", INT64_MIN, -1);
	plankit_plan(&k);
	EXPECT(k.plan.bytes > 0);
	for (int32_t i = 0; i < 4; i++)
		EXPECT(k.plan.after[i].bytes > 0 && k.plan.after[i].leader_rate > 0);
	k.model.limits = (struct balance_limits){ INT32_MAX, INT32_MAX, INT64_MAX, INT64_MAX };
	plankit_plan(&k);
	EXPECT_EQ(plankit_count_moves(&k, BALANCE_CAPACITY), k.plan.n_moves);
	plankit_fini(&k);
}
