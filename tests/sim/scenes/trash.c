/* trash.c - a topic is deleted and undeleted: every acknowledged record is there again. */
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

static void open_with_two_records(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1, .log_dirs = 2, .lag_ms = 1000 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
}

static void expect_whole_topic(struct stage *s, const char *records)
{
	wait_whole(s);
	acked(s, "M9", ALL);
	expect_everywhere(s, records);
}

static void a_deleted_topic_outlives_restarts(struct stage *s)
{
	open_with_two_records(s);
	delete_topic(s);
	pass_ms(s, 3000);
	power_off_node(s, X);
	kill_node(s, Y);
	stop_node(s, Z);
	for (int broker = X; broker <= Z; broker++)
		start_node(s, broker);
	pass_ms(s, 10000);
	undelete_topic(s);
	expect_whole_topic(s, "M1 M2 M9");
}

static void a_replica_whose_trash_was_purged_does_not_lead(struct stage *s)
{
	open_with_two_records(s);
	delete_topic(s);
	purge_trash(s, X);
	undelete_topic(s);
	expect_whole_topic(s, "M1 M2 M9");
}

static void a_replica_that_was_behind_does_not_lead_an_undeleted_topic(struct stage *s)
{
	open_with_two_records(s);
	cut_off(s, X, Y);
	send_on(s, "M3", ALL);
	wait_isr(s, "XZ");
	then_acked(s, "M3");
	delete_topic(s);
	mend_all(s);
	purge_trash(s, X);
	undelete_topic(s);
	expect(s, leader(s) == Z, "Z to lead");
	expect_whole_topic(s, "M1 M2 M3 M9");
}

static void a_broker_misses_the_delete_and_the_undelete(struct stage *s)
{
	open_with_two_records(s);
	stop_node(s, X);
	wait_new_leader(s, X);
	acked(s, "M3", ALL);
	delete_topic(s);
	undelete_topic(s);
	start_node(s, X);
	expect_whole_topic(s, "M1 M2 M3 M9");
}

static void the_power_goes_right_after_an_undelete(struct stage *s)
{
	open_with_two_records(s);
	delete_topic(s);
	undelete_topic(s);
	for (int broker = X; broker <= Z; broker++)
		power_off_node(s, broker);
	for (int broker = X; broker <= Z; broker++)
		start_node(s, broker);
	pass_ms(s, 10000);
	expect_everywhere(s, "M1 M2");
}

static void end_process(void *stage, void *keeps_power)
{
	struct stage *s = stage;

	s->has_reached_step = true;
	disk_plan_power_loss(stage_machine(s, X)->disk, 0, NULL, NULL, NULL);
	(keeps_power ? kill_node : power_off_node)(s, X);
}

static void plan_kill(struct stage *s)
{
	disk_plan_power_loss(stage_machine(s, X)->disk, s->step, end_process, s, s);
}

static void plan_outage(struct stage *s)
{
	disk_plan_power_loss(stage_machine(s, X)->disk, s->step, end_process, s, NULL);
}

/* The manifest is the only evidence that the replica was complete, even if it has no record. */
static void interrupt_undelete_of_empty_topic(struct stage *s, void (*plan)(struct stage *))
{
	struct disk *copy;

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1 });
	delete_topic(s);
	pass_ms(s, 3000);
	kill_node(s, X);
	copy = disk_copy(stage_machine(s, X)->disk);
	disk_overwrite(stage_machine(s, X)->disk, copy); /* as the kernel's writeback would */
	disk_free(copy);
	start_node(s, X);
	pass_ms(s, 1000);
	begin_undelete(s, plan);
	expect(s, s->has_reached_step || s->step > 0, "a disk operation to interrupt");
	disk_plan_power_loss(stage_machine(s, X)->disk, 0, NULL, NULL, NULL);
	if (!s->has_reached_step)
		power_off_node(s, X);
	start_node(s, X);
	pass_ms(s, 10000);
	undelete_topic(s);
	expect_whole_topic(s, "M9");
}

static void a_kill_at_each_step_of_staging_an_empty_replica(struct stage *s)
{
	interrupt_undelete_of_empty_topic(s, plan_kill);
}

static void power_fails_at_each_step_of_staging_an_empty_replica(struct stage *s)
{
	interrupt_undelete_of_empty_topic(s, plan_outage);
}

static void open_and_trim(struct stage *s, bool is_recreated)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .log_dirs = 2, .is_synced = true });
	if (is_recreated)
		replace_topic(s);
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	delete_below(s, 1);
}

/* The brokers cannot reach each other, so each shows what its own disk has. */
static void expect_trim_after_outage(struct stage *s)
{
	for (int broker = X; broker <= Z; broker++)
		power_off_node(s, broker);
	cut_off(s, X, Y);
	cut_off(s, X, Z);
	cut_off(s, Y, Z);
	for (int broker = X; broker <= Z; broker++)
		start_node(s, broker);
	for (int broker = X; broker <= Z; broker++)
		wait_log(s, broker, "M2");
}

static void the_power_fails_after_a_trim(struct stage *s)
{
	open_and_trim(s, false);
	expect_trim_after_outage(s);
}

static void the_power_fails_after_a_trim_of_a_recreated_topic(struct stage *s)
{
	open_and_trim(s, true);
	expect_trim_after_outage(s);
}

static void the_power_fails_after_a_trim_and_an_undelete(struct stage *s)
{
	open_and_trim(s, false);
	for (int broker = X; broker <= Z; broker++)
		purge_trash(s, broker);
	delete_topic(s);
	undelete_topic(s);
	wait_whole(s);
	expect_trim_after_outage(s);
}

const struct scene trash_scenes[] = {
	{ "a_deleted_topic_outlives_restarts", a_deleted_topic_outlives_restarts },
	{ "a_replica_whose_trash_was_purged_does_not_lead",
	  a_replica_whose_trash_was_purged_does_not_lead },
	{ "a_replica_that_was_behind_does_not_lead_an_undeleted_topic",
	  a_replica_that_was_behind_does_not_lead_an_undeleted_topic },
	{ "a_broker_misses_the_delete_and_the_undelete",
	  a_broker_misses_the_delete_and_the_undelete },
	{ "the_power_goes_right_after_an_undelete", the_power_goes_right_after_an_undelete },
	{ "a_kill_at_each_step_of_staging_an_empty_replica",
	  a_kill_at_each_step_of_staging_an_empty_replica },
	{ "power_fails_at_each_step_of_staging_an_empty_replica",
	  power_fails_at_each_step_of_staging_an_empty_replica },
	{ "the_power_fails_after_a_trim", the_power_fails_after_a_trim },
	{ "the_power_fails_after_a_trim_of_a_recreated_topic",
	  the_power_fails_after_a_trim_of_a_recreated_topic },
	{ "the_power_fails_after_a_trim_and_an_undelete",
	  the_power_fails_after_a_trim_and_an_undelete },
	{ NULL, NULL },
};
