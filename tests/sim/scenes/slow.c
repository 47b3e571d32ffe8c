/* slow.c - slow networks, name lookups and controller disks; controllers that cannot be reached. */
#include "tests/sim/scenes/lib/scene_silent.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/net.h"

#define N_NODES 6

static const struct staging defaults = { .session_ms = 9000, .min_isr = 2, .controllers = 3 };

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

const struct scene slow_scenes[] = {
	{ "a_cluster_works_on_a_slow_network", a_cluster_works_on_a_slow_network },
	{ "a_vanished_controller_delays_no_broker", a_vanished_controller_delays_no_broker },
	{ "controllers_with_slow_disks_elect_a_leader",
	  controllers_with_slow_disks_elect_a_leader },
	{ "a_controller_that_no_broker_reaches_hands_over",
	  a_controller_that_no_broker_reaches_hands_over },
	{ "a_controller_stays_with_one_broker_or_none_alive",
	  a_controller_stays_with_one_broker_or_none_alive },
	{ NULL, NULL },
};
