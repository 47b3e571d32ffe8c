/* slow.c - slow networks, name lookups and controller disks; nodes that cannot be reached. */
#include "tests/sim/scenes/lib/scene_silent.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/net.h"

#define N_NODES 6

static const struct staging defaults = { .session_ms = 9000, .min_isr = 2, .controllers = 3 };
static const struct staging one_controller = { .session_ms = 9000, .min_isr = 2 };

static int64_t find_term(const struct stage *s)
{
	return s->cluster->decided->controller_epoch;
}

/* Clients stay near, because their timeouts are fixed. */
static void a_cluster_works_on_a_slow_network(struct stage *s)
{
	int32_t epoch;
	int64_t term;
	int old;

	net_degrade(s->cluster->world, (struct slow_net){ .n_machines = N_NODES,
							  .round_trip_us = 250000,
							  .lookup_us = 2000000,
							  .loss_percent = 1 });
	open_stage(s, &defaults);
	pass_ms(s, 5000);
	acked(s, "M1", ALL);
	epoch = partition_epoch(s);
	old = wait_active(s, -1);
	pause_node(s, old);
	(void)wait_active(s, old);
	term = find_term(s);
	pass_ms(s, 30000);
	expect(s, find_term(s) == term, "no further election");
	resume_node(s, old);
	pass_ms(s, 10000);
	old = active(s);
	kill_node(s, old);
	for (int i = 0; i < 20; i++) {
		acked_by(s, "M", 1, X);
		pass_ms(s, 600);
	}
	start_node(s, old);
	wait_whole(s);
	expect(s, partition_epoch(s) == epoch, "no broker to have been fenced");
	pause_node(s, X);
	pass_ms(s, 7000);
	expect(s, leader(s) != X, "another leader before the session ends");
	resume_node(s, X);
	wait_isr(s, "XYZ");
	pass_ms(s, 3000);
	acked(s, "M2", ALL);
}

static void a_vanished_controller_delays_no_broker(struct stage *s)
{
	int32_t epoch;
	int old;

	open_stage(s, &(struct staging){ .session_ms = 2000, .controllers = 5 });
	epoch = partition_epoch(s);
	old = wait_active(s, -1);
	power_off_node(s, C + (old - C + 1) % 5);
	kill_node(s, old);
	pass_ms(s, 4000);
	expect(s, partition_epoch(s) == epoch, "no broker to have been fenced");
}

static void controllers_with_slow_disks_elect_a_leader(struct stage *s)
{
	int32_t epoch;
	int old;

	open_stage(s, &defaults);
	epoch = partition_epoch(s);
	old = wait_active(s, -1);
	for (int i = C; i <= E; i++)
		stage_machine(s, i)->job_us_more = 2400000;
	kill_node(s, old);
	(void)wait_active(s, old);
	pass_ms(s, 12000);
	expect(s, partition_epoch(s) == epoch, "no broker to have been fenced");
}

static void a_controller_that_no_broker_reaches_hands_over(struct stage *s)
{
	int32_t epoch;
	int64_t term;
	int old;

	open_stage(s, &defaults);
	epoch = partition_epoch(s);
	old = wait_active(s, -1);
	term = find_term(s);
	for (int i = X; i <= Z; i++)
		cut_off(s, i, old);
	pass_ms(s, 12000);
	expect(s, active(s) != old && find_term(s) == term + 1, "exactly one handover");
	expect(s, partition_epoch(s) == epoch, "no broker to have been fenced");
}

static void a_controller_stays_with_one_broker_or_none_alive(struct stage *s)
{
	int64_t term;

	open_stage(s, &defaults);
	term = find_term(s);
	cut_off(s, X, active(s));
	cut_off(s, Y, active(s));
	pass_ms(s, 6000);
	for (int i = X; i <= Z; i++)
		power_off_node(s, i);
	pass_ms(s, 12000);
	expect(s, find_term(s) == term, "no handover");
}

static struct node *find_active_node(const struct stage *s)
{
	return cluster_active(s->cluster)->controller->node;
}

static bool counts_as_up(const struct stage *s, int controller)
{
	return quorum_hears_of(find_active_node(s)->quorum,
			       s->cluster->controllers[controller - C]->id);
}

static void hang_disk(struct stage *s, int node, int64_t ms)
{
	stage_machine(s, node)->hung_until_us = s->cluster->world->now_us + ms * 1000;
}

static void a_standby_with_a_hung_disk_is_not_up(struct stage *s)
{
	int64_t term;
	int sick;

	open_stage(s, &defaults);
	term = find_term(s);
	sick = standby(s, -1);
	hang_disk(s, sick, 12000);
	pass_ms(s, 10000);
	expect(s, !counts_as_up(s, sick), "the stall of an idle disk to be known");
	expect(s, !may_take_vote(s, standby(s, sick)), "the healthy standby to keep its vote");
	pass_ms(s, 4000);
	expect(s, counts_as_up(s, sick) && find_term(s) == term, "its return, with no election");
}

static void an_idle_controller_with_a_hung_disk_hands_over(struct stage *s)
{
	int32_t epoch;
	int old;

	open_stage(s, &defaults);
	pass_ms(s, 1000);
	epoch = partition_epoch(s);
	old = active(s);
	hang_disk(s, old, 60000);
	pass_ms(s, 5500);
	expect(s, active(s) >= 0 && active(s) != old, "a handover");
	expect(s, partition_epoch(s) == epoch, "no broker to have been fenced");
}

/* As if they shared the disk. */
static void a_leader_hangs_with_the_active_controllers_disk(struct stage *s)
{
	open_stage(s, &defaults);
	pass_ms(s, 1000);
	hang_disk(s, active(s), 60000);
	pause_node(s, X);
	pass_ms(s, 3000);
	acked_by(s, "M1", ALL, Y);
}

static void controllers_whose_disks_all_hang_keep_their_leader(struct stage *s)
{
	int64_t term;

	open_stage(s, &defaults);
	term = find_term(s);
	for (int i = C; i <= E; i++)
		hang_disk(s, i, 22000);
	kill_node(s, Z);
	pass_ms(s, 10000);
	expect(s, counts_as_up(s, C) && counts_as_up(s, D) && counts_as_up(s, E), "no outlier");
	pass_ms(s, 7000);
	expect(s, !counts_as_up(s, active(s)), "a long stall to be reported");
	pass_ms(s, 8000);
	expect(s, find_term(s) == term && counts_as_up(s, active(s)), "no election");
}

/* The leader's sync ends more than an election timeout after the others'. */
static void a_controller_whose_peers_are_slow_too_stays_active(struct stage *s)
{
	int64_t term;

	open_stage(s, &defaults);
	term = find_term(s);
	for (int i = C; i <= E; i++)
		hang_disk(s, i, i == active(s) ? 2800 : 1400);
	kill_node(s, Z);
	pass_ms(s, 5000);
	expect(s, find_term(s) == term, "no election");
}

static void cut_from_brokers(struct stage *s, int broker)
{
	for (int i = 0; i < s->cluster->n_brokers; i++)
		if (i != broker)
			cut_off(s, broker, i);
}

static void rebalance_leaders(struct node *n)
{
	timer_after_ms(n->env, &n->rebalance, 0);
}

static void a_leader_that_only_the_controller_reaches_hands_over(struct stage *s)
{
	open_stage(s, &one_controller);
	acked(s, "M1", ALL);
	cut_from_brokers(s, X);
	pass_ms(s, 6500);
	expect_isr(s, "YZ");
	acked_by(s, "M2", ALL, Y);
	mend_all(s);
	wait_isr(s, "XYZ");
	pass_ms(s, 2000);
	rebalance_leaders(find_active_node(s));
	wait_leader(s, X);
	expect_everywhere(s, "M1 M2");
}

static void an_unreachable_leader_hands_over_to_the_elr(struct stage *s)
{
	open_stage(s, &(struct staging){ .session_ms = 9000, .min_isr = 2, .lag_ms = 1000 });
	acked(s, "M1", ALL);
	cut_from_brokers(s, X);
	acked(s, "S1", 1);
	wait_isr(s, "X");
	wait_isr(s, "YZ");
	mend_all(s);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M1");
}

/* X still connects to the others, so it rejoins the ISR as the preferred replica. */
static void an_unreachable_broker_is_not_elected_again(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &one_controller);
	stage_machine(s, X)->deaf_until_us = INT64_MAX;
	lose_ways(s, X, Y);
	lose_ways(s, X, Z);
	wait_leader(s, Y);
	wait_isr(s, "XYZ");
	epoch = partition_epoch(s);
	rebalance_leaders(find_active_node(s));
	pass_ms(s, 5000);
	expect(s, partition_epoch(s) == epoch, "no further change");
}

static void an_unreachable_follower_leaves_the_isr(struct stage *s)
{
	open_stage(s, &one_controller);
	cut_from_brokers(s, Z);
	pass_ms(s, 8000);
	expect_isr(s, "XY");
	acked_by(s, "M1", ALL, X);
}

static void a_leader_stays_unless_another_is_better_connected(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &one_controller);
	epoch = leader_epoch(s);
	stage_machine(s, X)->distance_us = 900000;
	pass_ms(s, 8000);
	stage_machine(s, X)->distance_us = 0;
	cut_off(s, X, Y);
	pass_ms(s, 7000);
	cut_from_brokers(s, Z);
	pass_ms(s, 7000);
	pause_node(s, Y);
	kill_node(s, Z);
	mend_all(s);
	pass_ms(s, 7000);
	expect(s, leader_epoch(s) == epoch, "no election");
}

/* The checks of different brokers succeed at different times when the network returns. */
static void the_end_of_a_cut_among_all_brokers_moves_no_leader(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &one_controller);
	epoch = leader_epoch(s);
	cut_from_brokers(s, X);
	cut_off(s, Y, Z);
	pass_ms(s, 7000 + 250 * s->step);
	mend_all(s);
	pass_ms(s, 3000);
	expect(s, leader_epoch(s) == epoch, "no election");
	s->has_reached_step = s->step < 3;
}

const struct scene slow_scenes[] = {
	{ "a_cluster_works_on_a_slow_network", a_cluster_works_on_a_slow_network },
	{ "a_vanished_controller_delays_no_broker", a_vanished_controller_delays_no_broker },
	{ "controllers_with_slow_disks_elect_a_leader",
	  controllers_with_slow_disks_elect_a_leader },
	{ "a_controller_that_no_broker_reaches_hands_over",
	  a_controller_that_no_broker_reaches_hands_over },
	{ "a_controller_stays_with_one_broker_or_none_alive",
	  a_controller_stays_with_one_broker_or_none_alive },
	{ "a_standby_with_a_hung_disk_is_not_up", a_standby_with_a_hung_disk_is_not_up },
	{ "an_idle_controller_with_a_hung_disk_hands_over",
	  an_idle_controller_with_a_hung_disk_hands_over },
	{ "a_leader_hangs_with_the_active_controllers_disk",
	  a_leader_hangs_with_the_active_controllers_disk },
	{ "controllers_whose_disks_all_hang_keep_their_leader",
	  controllers_whose_disks_all_hang_keep_their_leader },
	{ "a_controller_whose_peers_are_slow_too_stays_active",
	  a_controller_whose_peers_are_slow_too_stays_active },
	{ "a_leader_that_only_the_controller_reaches_hands_over",
	  a_leader_that_only_the_controller_reaches_hands_over },
	{ "an_unreachable_leader_hands_over_to_the_elr",
	  an_unreachable_leader_hands_over_to_the_elr },
	{ "an_unreachable_broker_is_not_elected_again",
	  an_unreachable_broker_is_not_elected_again },
	{ "an_unreachable_follower_leaves_the_isr", an_unreachable_follower_leaves_the_isr },
	{ "a_leader_stays_unless_another_is_better_connected",
	  a_leader_stays_unless_another_is_better_connected },
	{ "the_end_of_a_cut_among_all_brokers_moves_no_leader",
	  the_end_of_a_cut_among_all_brokers_moves_no_leader },
	{ NULL, NULL },
};
