/* slow_disks.c - brokers whose disks are slow, hang, or are frozen under a writing shard. */
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/demotion.h"
#include "controller/server/findings.h"
#include "tests/sim/scenes/lib/stage.h"

#define SLOW_US 1000000 /* the longest delay of a job */

static const struct staging defaults = { .session_ms = 9000, .min_isr = 2, .is_synced = true };

static void begin_scene(struct stage *s, const struct staging *how)
{
	open_stage(s, how);
	acked(s, "M1", ALL);
	pass_ms(s, 1000);
}

/* The device that has this broker's replica of partition 0. */
static void hang_disk(struct stage *s, int broker, bool is_frozen)
{
	int dir = cluster_replica(s->cluster, broker, s->topic, 0)->dir;
	struct machine *m = stage_machine(s, broker);

	m->hung_until_us = INT64_MAX;
	m->hung_disk = dirs_get_disk(dir);
	m->frozen_device = is_frozen ? sim_log_dir(dir) : NULL;
}

static void heal_disk(struct stage *s, int broker)
{
	stage_machine(s, broker)->hung_until_us = stage_machine(s, broker)->job_us_more = 0;
}

static bool is_stalled(const struct stage *s, int broker)
{
	return dirs_is_stalled(s->cluster->broker[broker]->broker->broker.dirs,
			       cluster_replica(s->cluster, broker, s->topic, 0)->dir);
}

static void expect_grade(struct stage *s, enum grade grade)
{
	struct node *n = s->cluster->controllers[active(s) - C]->controller->node;
	const Weir__NodeFinding *f =
		findings_get(controller_collect_findings(n, &n->scratch), CHECK_DISK_LATENCY);

	expect(s, (f ? (enum grade)f->grade : GRADE_OK) == grade, "another grade of disk latency");
	arena_reset(&n->scratch);
}

static void a_hung_disk_gives_up_only_its_own_partitions(struct stage *s)
{
	struct staging how = defaults;
	int dir;

	how.log_dirs = 2;
	how.partitions = 4;
	begin_scene(s, &how);
	dir = cluster_replica(s->cluster, X, s->topic, 0)->dir;
	hang_disk(s, X, false);
	pass_ms(s, 1500);
	send_on(s, "M2", ALL);
	pass_ms(s, 2500);
	then_refused(s, "M2", KERR_NOT_LEADER_OR_FOLLOWER);
	expect_isr(s, "YZ");
	expect(s, is_stalled(s, X), "a stalled directory");
	expect_grade(s, GRADE_CRITICAL);
	for (int i = 0; i < how.partitions; i++)
		expect(s,
		       is_led_by(s, X, i) ==
			       (cluster_replica(s->cluster, X, s->topic, i)->dir != dir),
		       "X to lead only on its other disk");
	acked(s, "M3", ALL);
	heal_disk(s, X);
	pass_ms(s, 5000);
	expect(s, !is_stalled(s, X), "no stalled directory");
	expect_isr(s, "YZ");
	wait_isr(s, "XYZ");
	expect_grade(s, GRADE_OK);
}

static void a_blocked_shard_loses_its_clients(struct stage *s)
{
	begin_scene(s, &defaults);
	hang_disk(s, X, true);
	pass_ms(s, 1500);
	send_on_to(s, "M2", ALL, X);
	pass_ms(s, 2500);
	then_disconnected(s, "M2");
	expect_isr(s, "YZ");
	acked(s, "M3", ALL);
	pass_ms(s, 10000);
	heal_disk(s, X);
	wait_isr(s, "XYZ");
	elect_preferred(s);
	wait_leader(s, X);
	acked_by(s, "M4", ALL, X);
}

static void a_slow_disk_is_in_the_isr_only_while_needed(struct stage *s)
{
	begin_scene(s, &defaults);
	stage_machine(s, X)->job_us_more = SLOW_US;
	wait_isr(s, "YZ");
	expect_grade(s, GRADE_WARNING);
	send_on(s, "M2", ALL);
	then_acked(s, "M2");
	kill_node(s, Z);
	wait_isr(s, "XY");
	begin_preferred(s);
	pass_ms(s, 2000);
	expect_isr(s, "XY");
	expect(s, leader(s) == Y, "no preferred election of a demoted replica");
	start_node(s, Z);
	wait_isr(s, "YZ");
	heal_disk(s, X);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M1 M2");
}

static void a_demotion_outlives_its_controller(struct stage *s)
{
	struct staging how = defaults;
	int32_t epoch;

	how.controllers = 3;
	begin_scene(s, &how);
	hang_disk(s, Z, false);
	wait_isr(s, "XY");
	pass_ms(s, 500);
	epoch = partition_epoch(s);
	kill_node(s, active(s));
	pass_ms(s, 4000);
	expect(s, partition_epoch(s) == epoch, "no change of the ISR");
	acked(s, "M2", ALL);
	heal_disk(s, Z);
	wait_isr(s, "XYZ");
}

static void disks_that_are_all_slow_or_hung_change_nothing(struct stage *s)
{
	int64_t offset;

	begin_scene(s, &defaults);
	offset = s->cluster->decided->offset;
	for (int i = X; i <= Z; i++)
		stage_machine(s, i)->job_us_more = SLOW_US;
	pass_ms(s, 60000);
	for (int i = X; i <= Z; i++)
		hang_disk(s, i, false);
	pass_ms(s, 12000);
	expect_grade(s, GRADE_CRITICAL);
	expect(s, !is_stalled(s, X), "no stalled directory");
	for (int i = X; i <= Z; i++)
		heal_disk(s, i);
	pass_ms(s, 3000);
	expect(s, s->cluster->decided->offset == offset, "no change of the metadata");
	expect_grade(s, GRADE_OK);
}

static void an_only_replica_waits_for_its_hung_disk(struct stage *s)
{
	begin_scene(s, &(struct staging){
			       .session_ms = 9000, .rf = 1, .min_isr = 1, .is_synced = true });
	hang_disk(s, X, false);
	pass_ms(s, 4000);
	send_on(s, "M2", ALL);
	pass_ms(s, 1000);
	expect(s, leader(s) == X && !is_stalled(s, X), "X to keep leading");
	expect_grade(s, GRADE_CRITICAL);
	heal_disk(s, X);
	then_acked(s, "M2");
}

static void a_pause_during_a_probe_is_no_hung_disk(struct stage *s)
{
	begin_scene(s, &defaults);
	hang_disk(s, X, false);
	pass_ms(s, 1100);
	pause_node(s, X);
	pass_ms(s, 5000);
	resume_node(s, X);
	pass_ms(s, 300);
	heal_disk(s, X);
	pass_ms(s, 1000);
	expect(s, !demotion_affects_cluster(s->cluster->decided), "no demotion");
}

const struct scene slow_disk_scenes[] = {
	{ "a_hung_disk_gives_up_only_its_own_partitions",
	  a_hung_disk_gives_up_only_its_own_partitions },
	{ "a_blocked_shard_loses_its_clients", a_blocked_shard_loses_its_clients },
	{ "a_slow_disk_is_in_the_isr_only_while_needed",
	  a_slow_disk_is_in_the_isr_only_while_needed },
	{ "a_demotion_outlives_its_controller", a_demotion_outlives_its_controller },
	{ "disks_that_are_all_slow_or_hung_change_nothing",
	  disks_that_are_all_slow_or_hung_change_nothing },
	{ "an_only_replica_waits_for_its_hung_disk", an_only_replica_waits_for_its_hung_disk },
	{ "a_pause_during_a_probe_is_no_hung_disk", a_pause_during_a_probe_is_no_hung_disk },
	{ NULL, NULL },
};
