/* silent.c - nodes and connections that say nothing and do not end. */
#include "tests/sim/scenes/lib/scene_silent.h"

/* Nothing tells either side: what is sent is not acknowledged, and a kernel sends it again for a
 * quarter of an hour. */
static void followers_find_another_way(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked(s, "M1", ALL);
	lose_ways(s, X, Y);
	lose_ways(s, X, Z);
	acked(s, "M2", 1);
	pass_ms(s, 8000);
	expect_log(s, Y, "M1 M2");
	expect_log(s, Z, "M1 M2");
	acked(s, "M3", ALL);
	expect_isr(s, "XYZ");
}

static void a_broker_finds_another_way_to_its_controller(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &(struct staging){ .session_ms = 9000 });
	epoch = leader_epoch(s);
	lose_ways(s, X, C);
	pass_ms(s, 20000);
	expect(s, leader(s) == X && leader_epoch(s) == epoch, "X leads as before");
	acked(s, "M1", ALL);
}

static void controllers_find_another_way(struct stage *s)
{
	open_stage(s, &(struct staging){ .controllers = 3, .session_ms = 9000 });
	wait_whole(s);
	lose_ways(s, C, D);
	lose_ways(s, D, E);
	lose_ways(s, E, C);
	pass_ms(s, 8000);
	expect(s, active(s) >= 0, "an active controller");
	kill_node(s, X);
	(void)wait_new_leader(s, X);
}

/* ---- nodes that stand still, or cannot be reached -------------------------------------------- */

/* The session timeout is the usual one: far away. */
static const struct staging usual = { .session_ms = 9000, .min_isr = 2 };
static const struct staging usual_three = { .session_ms = 9000, .min_isr = 2, .controllers = 3 };

static void a_short_stall_costs_no_leadership(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &usual);
	epoch = leader_epoch(s);
	for (int i = 0; i < 5; i++) {
		pause_node(s, X);
		pass_ms(s, 980);
		resume_node(s, X);
		pass_ms(s, 1000 + 17 * i);
	}
	expect(s, leader(s) == X && leader_epoch(s) == epoch, "X leads as before");
	expect_isr(s, "XYZ");
}

/* What it took before it was stopped and nobody else had is not acknowledged when it goes on. */
static void a_stopped_leader_is_replaced_soon(struct stage *s)
{
	open_stage(s, &usual);
	acked(s, "M1", ALL);
	pause_node(s, X);
	send_on_to(s, "M2", ALL, X);
	pass_ms(s, 1400);
	expect(s, leader(s) == Y || leader(s) == Z, "another leader");
	acked(s, "M3", ALL);
	resume_node(s, X);
	then_refused(s, "M2", KERR_NOT_LEADER_OR_FOLLOWER);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M1 M3");
}

static void a_leader_that_nobody_reaches_is_replaced_soon(struct stage *s)
{
	open_stage(s, &usual);
	isolate(s, X);
	unanswered(s, "M1", ALL, X);
	pass_ms(s, 500);
	expect(s, leader(s) == Y || leader(s) == Z, "another leader");
	acked(s, "M2", ALL);
	mend_all(s);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M2");
}

/* It serves its clients and its followers: only the session timeout ends that. */
static void a_leader_that_others_reach_keeps_the_lead(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &usual);
	epoch = leader_epoch(s);
	cut_off(s, X, C);
	pass_ms(s, 6000);
	acked(s, "M1", ALL);
	mend_all(s);
	pass_ms(s, 6000);
	expect(s, leader(s) == X && leader_epoch(s) == epoch, "X leads as before");
}

/* A follower that leads nothing holds up those who want all in sync. */
static void a_stopped_follower_holds_nobody_up(struct stage *s)
{
	open_stage(s, &usual);
	pause_node(s, Z);
	send_on(s, "M1", ALL);
	pass_ms(s, 1400);
	then_acked(s, "M1");
	expect_isr(s, "XY");
	resume_node(s, Z);
	wait_isr(s, "XYZ");
}

static void a_controller_that_stood_still_accuses_nobody(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &usual);
	epoch = leader_epoch(s);
	for (int i = 0; i < 4; i++) {
		pause_node(s, C);
		pass_ms(s, 700 + 900 * i);
		resume_node(s, C);
		pass_ms(s, 2000);
	}
	expect(s, leader(s) == X && leader_epoch(s) == epoch, "X leads as before");
	expect_isr(s, "XYZ");
}

/* Those who could have looked stood still, and the way of X to the controller was cut. */
static void a_witness_that_stood_still_accuses_nobody(struct stage *s)
{
	int32_t epoch;

	open_stage(s, &usual);
	epoch = leader_epoch(s);
	cut_off(s, X, C);
	for (int i = 0; i < 5; i++) {
		pass_ms(s, 190);
		pause_node(s, Y);
		pause_node(s, Z);
		pass_ms(s, 600);
		resume_node(s, Y);
		resume_node(s, Z);
	}
	expect(s, leader(s) == X && leader_epoch(s) == epoch, "X leads as before");
}

/* One machine had both the leader and the active controller. */
static void a_new_controller_finds_who_went_with_the_old(struct stage *s)
{
	int old;

	open_stage(s, &usual_three);
	wait_whole(s);
	old = wait_active(s, -1);
	pause_node(s, X);
	pause_node(s, old);
	(void)wait_active(s, old);
	pass_ms(s, 1500);
	expect(s, leader(s) == Y || leader(s) == Z, "another leader");
	acked(s, "M1", ALL);
	resume_node(s, X);
	resume_node(s, old);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M1");
}

const struct scene silent_scenes[] = {
	{ "a_short_stall_costs_no_leadership", a_short_stall_costs_no_leadership },
	{ "a_stopped_leader_is_replaced_soon", a_stopped_leader_is_replaced_soon },
	{ "a_leader_that_nobody_reaches_is_replaced_soon",
	  a_leader_that_nobody_reaches_is_replaced_soon },
	{ "a_leader_that_others_reach_keeps_the_lead", a_leader_that_others_reach_keeps_the_lead },
	{ "a_stopped_follower_holds_nobody_up", a_stopped_follower_holds_nobody_up },
	{ "a_controller_that_stood_still_accuses_nobody",
	  a_controller_that_stood_still_accuses_nobody },
	{ "a_witness_that_stood_still_accuses_nobody", a_witness_that_stood_still_accuses_nobody },
	{ "a_new_controller_finds_who_went_with_the_old",
	  a_new_controller_finds_who_went_with_the_old },
	{ "followers_find_another_way", followers_find_another_way },
	{ "a_broker_finds_another_way_to_its_controller",
	  a_broker_finds_another_way_to_its_controller },
	{ "controllers_find_another_way", controllers_find_another_way },
	{ NULL, NULL },
};
