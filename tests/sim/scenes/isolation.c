/* isolation.c - when a broker disconnects its clients, and when it must not
 * (replication/isolation.h). */
#include "tests/sim/scenes/lib/scene.h"

#define DETECTION_MS 2600 /* the bound from the cut to the disconnection */

static const struct staging defaults = { .session_ms = 9000, .min_isr = 2 };
/* Without followers, only the probes can keep the leader serving. */
static const struct staging unreplicated = { .session_ms = 9000, .rf = 1, .min_isr = 1 };

static void expect_turned_away(struct stage *s, const char *record)
{
	send_on_to(s, record, 1, X);
	pass_ms(s, 500);
	then_disconnected(s, record);
}

/* Writes at every phase of the probes' rounds. */
static void expect_serving(struct stage *s, int acks)
{
	for (int i = 0; i < 30; i++) {
		acked_by(s, "M", acks, X);
		pass_ms(s, 170);
	}
}

static void an_isolated_leader_disconnects_its_clients(struct stage *s)
{
	open_stage(s, &defaults);
	acked(s, "M1", ALL);
	isolate(s, X);
	send_on_to(s, "M2", ALL, X);
	pass_ms(s, DETECTION_MS);
	then_disconnected(s, "M2");
	expect_turned_away(s, "M3");
	acked(s, "M4", ALL);
	pass_ms(s, 20000);
	expect_turned_away(s, "M5");
	expect_log(s, X, "M1 M2");
	mend_all(s);
	wait_isr(s, "XYZ");
	elect_preferred(s);
	wait_leader(s, X);
	acked_by(s, "M6", ALL, X);
	expect_everywhere(s, "M1 M4 M6");
}

/* Only the route to the controller is cut, so the leader is replaced after the session timeout. */
static void a_leader_that_peers_list_as_fenced_disconnects_its_clients(struct stage *s)
{
	open_stage(s, &defaults);
	cut_off(s, X, C);
	expect_serving(s, ALL);
	(void)wait_new_leader(s, X);
	pass_ms(s, DETECTION_MS);
	expect_turned_away(s, "M1");
}

static void brokers_serve_without_a_controller(struct stage *s)
{
	open_stage(s, &unreplicated);
	pause_node(s, C);
	expect_serving(s, ALL);
	resume_node(s, C);
	kill_node(s, C);
	pause_node(s, Z);
	expect_serving(s, ALL);
}

static void the_last_running_broker_serves(struct stage *s)
{
	open_stage(s, &defaults);
	kill_node(s, C);
	kill_node(s, Y);
	kill_node(s, Z);
	expect_serving(s, 1);
}

/* Each broker is isolated, and must still respond to the probes of the others. */
static void isolation_ends_without_a_controller(struct stage *s)
{
	open_stage(s, &defaults);
	kill_node(s, C);
	isolate(s, X);
	isolate(s, Y);
	pass_ms(s, DETECTION_MS);
	expect_turned_away(s, "M1");
	mend_all(s);
	pass_ms(s, 10000);
	acked_by(s, "M2", ALL, X);
	expect_log(s, Y, "M2");
}

/* A request waits for the followers while first they stall, and then the leader does. */
static void a_stall_is_not_isolation(struct stage *s)
{
	open_stage(s, &defaults);
	kill_node(s, C);
	pause_node(s, Y);
	pause_node(s, Z);
	send_on_to(s, "M1", ALL, X);
	pass_ms(s, 900);
	pause_node(s, X);
	pass_ms(s, 1500);
	resume_node(s, X);
	pass_ms(s, 100);
	resume_node(s, Y);
	resume_node(s, Z);
	then_acked(s, "M1");
}

const struct scene isolation_scenes[] = {
	{ "an_isolated_leader_disconnects_its_clients",
	  an_isolated_leader_disconnects_its_clients },
	{ "a_leader_that_peers_list_as_fenced_disconnects_its_clients",
	  a_leader_that_peers_list_as_fenced_disconnects_its_clients },
	{ "brokers_serve_without_a_controller", brokers_serve_without_a_controller },
	{ "the_last_running_broker_serves", the_last_running_broker_serves },
	{ "isolation_ends_without_a_controller", isolation_ends_without_a_controller },
	{ "a_stall_is_not_isolation", a_stall_is_not_isolation },
	{ NULL, NULL },
};
