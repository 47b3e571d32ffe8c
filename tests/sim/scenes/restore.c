/* restore.c - a broker comes back from a backup, and the others have more than it. */
#include <stdio.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "tests/sim/faults/restore.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"

static const struct image_partition *decided(struct stage *s)
{
	return cluster_decided(s->cluster, s->topic, 0);
}

/* The checks then expect that X may lead without committed records, and still forbid truncating
 * them. */
static void restore_x(struct stage *s, enum restore_method method)
{
	restore_broker(s->cluster, X, method);
	s->topic->truth[0].restored = 1u << X;
}

/* X has M1 in its backup; all three have M2 and know that it is committed. */
static void write_around_a_backup(struct stage *s, int min_isr)
{
	open_stage(s, &(struct staging){ .min_isr = min_isr });
	acked(s, "M1", ALL);
	pass_ms(s, 61000); /* the backup has checkpoints, or newer ones would show an overlay */
	restore_take_backup(s->cluster, X);
	acked(s, "M2", ALL);
	wait_watermark(s, Y, 2);
	wait_watermark(s, Z, 2);
}

/* X stops last, so it would be elected if its clean-shutdown marker counted. */
static void expect_no_leader_after_overlay(struct stage *s)
{
	stop_node(s, Z);
	stop_node(s, Y);
	stop_node(s, X);
	restore_broker(s->cluster, X, RESTORE_OVERWRITE);
	start_node(s, X);
	pass_ms(s, 2000);
	wait_no_leader(s);
	start_node(s, Y);
	start_node(s, Z);
	expect_everywhere(s, "M1 M2");
}

static void a_copy_over_a_stopped_broker_does_not_lead(struct stage *s)
{
	write_around_a_backup(s, 2);
	expect_no_leader_after_overlay(s);
}

/* A shell's wildcard in the copy command matches no hidden file. */
static void a_copy_without_hidden_files_does_not_lead(struct stage *s)
{
	write_around_a_backup(s, 2);
	expect(s, names_remove(s->cluster->backup[X], "/data/.weir_running", false), "a marker");
	expect_no_leader_after_overlay(s);
}

static void restart_x_and_write(struct stage *s)
{
	wait_leader(s, Y);
	start_node(s, X);
	wait_isr(s, "XYZ");
	acked(s, "M2", ALL);
	wait_watermark(s, X, 2);
}

static void a_copy_taken_after_a_power_failure_does_not_lead(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked(s, "M1", ALL);
	pass_ms(s, 61000); /* a checkpoint, and a new run marker that is not synced */
	sim_node_power_off(s->cluster->broker[X]);
	restore_take_backup(s->cluster, X);
	restart_x_and_write(s);
	expect_no_leader_after_overlay(s);
}

/* The power failure brings back the run marker of the last clean stop. */
static void a_copy_with_the_marker_of_an_earlier_stop_does_not_lead(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked(s, "M1", ALL);
	stop_node(s, X);
	restore_take_backup(s->cluster, X);
	expect(s, names_remove(s->cluster->backup[X], "/data/.kafka_cleanshutdown", false),
	       "a clean-shutdown marker");
	restart_x_and_write(s);
	expect_no_leader_after_overlay(s);
}

static void a_copy_of_a_failed_directory_does_not_lead(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked(s, "M1", ALL);
	pass_ms(s, 61000); /* a checkpoint */
	dirs_fail(s->cluster->broker[X]->broker->broker.dirs, 0);
	pass_ms(s, 1500); /* without a directory, the broker exits */
	restore_take_backup(s->cluster, X);
	restart_x_and_write(s);
	expect_no_leader_after_overlay(s);
}

static void a_copy_over_a_killed_broker_does_not_lead(struct stage *s)
{
	write_around_a_backup(s, 2);
	pass_ms(s, 61000); /* a checkpoint */
	kill_node(s, Z);
	wait_isr(s, "XY");
	kill_node(s, Y);
	wait_isr(s, "X");
	kill_node(s, X);
	restore_broker(s->cluster, X, RESTORE_OVERWRITE);
	start_node(s, X);
	pass_ms(s, 2000);
	wait_no_leader(s);
	start_node(s, Y);
	start_node(s, Z);
	expect_everywhere(s, "M1 M2");
}

/* Nothing shows the roll-back, so X is elected as if it were complete. */
static void a_follower_keeps_what_a_rolled_back_leader_lacks(struct stage *s)
{
	write_around_a_backup(s, 2);
	stop_node(s, Z);
	stop_node(s, Y);
	kill_node(s, X);
	restore_x(s, RESTORE_ROLL_BACK);
	start_node(s, X);
	wait_leader(s, X);
	acked(s, "N2", 1);
	start_node(s, Y);
	wait_leader(s, Y);
	start_node(s, Z);
	acked(s, "M3", 1);
	expect_everywhere(s, "M1 M2 M3");
}

/* After their kill Y and Z do not know that M2 is committed. */
static void the_last_leader_gives_way_to_a_longer_log(struct stage *s)
{
	write_around_a_backup(s, 1);
	kill_node(s, Z);
	kill_node(s, Y);
	wait_isr(s, "X");
	kill_node(s, X);
	restore_x(s, RESTORE_REPLACE);
	start_node(s, X);
	wait_leader(s, X);
	start_node(s, Y);
	wait_leader(s, Y);
	start_node(s, Z);
	expect_everywhere(s, "M1 M2");
	expect(s, log_cuts_lower(&decided(s)->cuts, 0, 9) == 2, "a cut behind M2 only");
}

/* M2 is of a later epoch than anything in the backup. */
static void restore_behind_a_later_epoch(struct stage *s, int64_t idle_ms)
{
	open_stage(s, &(struct staging){ .min_isr = 1 });
	acked(s, "M1", ALL);
	restore_take_backup(s->cluster, X);
	stop_node(s, X);
	start_node(s, X);
	wait_whole(s);
	elect_preferred(s);
	wait_leader(s, X);
	acked(s, "M2", ALL);
	pass_ms(s, idle_ms);
	kill_node(s, Z);
	kill_node(s, Y);
	wait_isr(s, "X");
	kill_node(s, X);
	restore_x(s, RESTORE_REPLACE);
	start_node(s, X);
	wait_leader(s, X);
	start_node(s, Y);
	wait_leader(s, Y);
	start_node(s, Z);
	expect_everywhere(s, "M1 M2");
	expect(s, log_cuts_lower(&decided(s)->cuts, 0, 9) == 2, "a cut behind M2 only");
}

static void a_checkpoint_shows_what_was_committed_before_a_kill(struct stage *s)
{
	restore_behind_a_later_epoch(s, 61000);
}

static void a_leader_gives_way_to_an_epoch_that_it_never_saw(struct stage *s)
{
	restore_behind_a_later_epoch(s, 1);
}

/* X alone may commit, and does: no election can keep both M2 and N2. */
static void two_committed_logs_are_both_kept(struct stage *s)
{
	write_around_a_backup(s, 1);
	stop_node(s, Z);
	stop_node(s, Y);
	stop_node(s, X);
	restore_x(s, RESTORE_REPLACE);
	s->topic->is_unclean = s->topic->truth[0].is_unclean = true; /* for the checks only */
	start_node(s, X);
	wait_leader(s, X);
	acked(s, "N2", ALL);
	start_node(s, Y);
	pass_ms(s, 5000);
	expect(s, decided(s)->has_conflict && decided(s)->conflict == Y + 1, "a conflict with Y");
	expect(s, log_cuts_lower(&decided(s)->cuts, 0, 2) == 1, "a cut before M2");
	expect_isr(s, "X");
	kill_node(s, X); /* it forgets its high watermark */
	start_node(s, X);
	pass_ms(s, 5000);
	expect_log(s, X, "M1 N2");
	expect_log(s, Y, "M1 M2");
}

/* X comes back with M1 only, and deletes all its records; Y has M1 M2 M3. */
static void restore_and_empty_x(struct stage *s, void (*end_node)(struct stage *, int),
				const char *record)
{
	write_around_a_backup(s, 1);
	acked(s, "M3", ALL);
	wait_watermark(s, Y, 3);
	end_node(s, Z);
	end_node(s, Y);
	wait_isr(s, "X");
	end_node(s, X);
	restore_x(s, RESTORE_REPLACE);
	s->topic->is_unclean = s->topic->truth[0].is_unclean = true; /* for the checks only */
	start_node(s, X);
	wait_leader(s, X);
	if (record)
		acked(s, record, ALL);
	delete_below(s, end_offset(s, X));
	start_node(s, Y);
}

static void an_emptied_leader_gives_way_if_it_wrote_nothing(struct stage *s)
{
	restore_and_empty_x(s, kill_node, NULL);
	wait_leader(s, Y);
	wait_isr(s, "XY");
	expect_log(s, X, "M2 M3");
}

/* Otherwise offset 1 would be N2 for one consumer and M2 for the next. */
static void an_emptied_leader_does_not_give_way_over_its_own_records(struct stage *s)
{
	restore_and_empty_x(s, kill_node, "N2");
	wait_isr(s, "XY");
	expect(s, leader(s) == X && end_offset(s, Y) == 2, "Y follows X");
}

static void deleted_records_of_a_leader_still_conflict(struct stage *s)
{
	restore_and_empty_x(s, stop_node, "N2");
	pass_ms(s, 5000);
	expect(s, leader(s) == X && decided(s)->has_conflict, "a conflict with Y");
	expect_log(s, Y, "M1 M2 M3");
}

/* The failure is recorded in the first directory, which has its clean-shutdown marker already. */
static void a_failure_during_a_stop_is_no_sign_of_a_copy(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1, .log_dirs = 2 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	expect(s, dir_of(s, X) == 0, "the replica in the first directory");
	delete_below(s, 1);
	pass_ms(s, 61000); /* until only the checkpoint has the log start */
	ask_to_stop(s, X);
	disk_fail_below(stage_machine(s, X)->disk, sim_log_dir(1));
	wait_end(s, X);
	mend_disk(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M2");
}

static void note_step(void *stage, void *unused)
{
	(void)unused;
	((struct stage *)stage)->has_reached_step = true;
}

/* From that step on the disk takes no change, as if the process had ended there. */
static void interrupt_stop(struct stage *s, bool loses_power)
{
	struct disk *disk;

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1 });
	disk = stage_machine(s, X)->disk;
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	delete_below(s, 1);
	pass_ms(s, 61000); /* until only the checkpoint has the log start */
	stop_node(s, X);   /* M2 is synced */
	start_node(s, X);
	wait_leader(s, X);
	disk_plan_power_loss(disk, s->step, note_step, s, NULL);
	stop_node(s, X);
	pass_ms(s, 1);
	expect(s, s->has_reached_step || s->step > 0, "a disk operation to interrupt");
	disk_plan_power_loss(disk, 0, NULL, NULL, NULL);
	if (loses_power)
		disk_power_loss(disk);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M2");
}

static void a_kill_at_each_step_of_a_stop_is_no_sign_of_a_copy(struct stage *s)
{
	interrupt_stop(s, false);
}

static void an_outage_at_each_step_of_a_stop_is_no_sign_of_a_copy(struct stage *s)
{
	interrupt_stop(s, true);
}

/* The backup's checkpoint has the log start of a deleted topic, and its directory is not in it. */
static void overlay_outdated_log_start(struct stage *s)
{
	char path[64];

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	delete_below(s, 2);
	pass_ms(s, 61000); /* a checkpoint */
	restore_take_backup(s->cluster, X);
	snprintf(path, sizeof(path), "/data/%s-0", s->topic->name);
	expect(s, names_remove(s->cluster->backup[X], path, true), "the replica's directory");
	replace_topic(s);
	acked(s, "N1", ALL);
	acked(s, "N2", ALL);
	acked(s, "N3", ALL);
	stop_node(s, X);
	restore_broker(s->cluster, X, RESTORE_OVERWRITE);
}

static void expect_new_records(struct stage *s)
{
	wait_leader(s, X);
	expect_log(s, X, "N1 N2 N3");
}

static void end_x_at_step(void *stage, void *loses_power)
{
	struct stage *s = stage;

	s->has_reached_step = true;
	if (loses_power) {
		power_off_node(s, X);
	} else if (is_running(s, X)) {
		disk_plan_power_loss(stage_machine(s, X)->disk, 0, NULL, NULL, NULL);
		kill_node(s, X);
	}
}

static void restart_x_after_step(struct stage *s)
{
	expect(s, s->has_reached_step || s->step > 0, "a disk operation to interrupt");
	disk_plan_power_loss(stage_machine(s, X)->disk, 0, NULL, NULL, NULL);
	if (is_running(s, X))
		kill_node(s, X);
	start_node(s, X);
	expect_new_records(s);
}

static void interrupt_start_of_copy(struct stage *s, bool loses_power)
{
	overlay_outdated_log_start(s);
	disk_plan_power_loss(stage_machine(s, X)->disk, s->step, end_x_at_step, s,
			     loses_power ? s : NULL);
	start_node(s, X);
	pass_ms(s, 1);
	restart_x_after_step(s);
}

static void copied_checkpoints_are_ignored_after_a_kill_at_each_step(struct stage *s)
{
	interrupt_start_of_copy(s, false);
}

static void copied_checkpoints_are_ignored_after_an_outage_at_each_step(struct stage *s)
{
	interrupt_start_of_copy(s, true);
}

/* The broker is killed at each step after the disk has space again. */
static void copied_checkpoints_are_ignored_on_a_disk_that_cannot_unlink(struct stage *s)
{
	struct disk *disk;

	overlay_outdated_log_start(s);
	disk = stage_machine(s, X)->disk;
	disk_fill(disk, FILL_FROZEN);
	start_node(s, X);
	expect_new_records(s);
	disk_fill(disk, FILL_NONE);
	disk_plan_power_loss(disk, s->step, end_x_at_step, s, NULL);
	pass_ms(s, 2500);
	if (!s->has_reached_step)
		expect_no_clean_mark(s, X);
	restart_x_after_step(s);
}

const struct scene restore_scenes[] = {
	{ "a_copy_over_a_stopped_broker_does_not_lead",
	  a_copy_over_a_stopped_broker_does_not_lead },
	{ "a_copy_taken_after_a_power_failure_does_not_lead",
	  a_copy_taken_after_a_power_failure_does_not_lead },
	{ "a_copy_without_hidden_files_does_not_lead", a_copy_without_hidden_files_does_not_lead },
	{ "a_copy_with_the_marker_of_an_earlier_stop_does_not_lead",
	  a_copy_with_the_marker_of_an_earlier_stop_does_not_lead },
	{ "a_copy_of_a_failed_directory_does_not_lead",
	  a_copy_of_a_failed_directory_does_not_lead },
	{ "a_copy_over_a_killed_broker_does_not_lead", a_copy_over_a_killed_broker_does_not_lead },
	{ "a_follower_keeps_what_a_rolled_back_leader_lacks",
	  a_follower_keeps_what_a_rolled_back_leader_lacks },
	{ "the_last_leader_gives_way_to_a_longer_log", the_last_leader_gives_way_to_a_longer_log },
	{ "a_checkpoint_shows_what_was_committed_before_a_kill",
	  a_checkpoint_shows_what_was_committed_before_a_kill },
	{ "a_leader_gives_way_to_an_epoch_that_it_never_saw",
	  a_leader_gives_way_to_an_epoch_that_it_never_saw },
	{ "two_committed_logs_are_both_kept", two_committed_logs_are_both_kept },
	{ "an_emptied_leader_gives_way_if_it_wrote_nothing",
	  an_emptied_leader_gives_way_if_it_wrote_nothing },
	{ "an_emptied_leader_does_not_give_way_over_its_own_records",
	  an_emptied_leader_does_not_give_way_over_its_own_records },
	{ "deleted_records_of_a_leader_still_conflict",
	  deleted_records_of_a_leader_still_conflict },
	{ "a_failure_during_a_stop_is_no_sign_of_a_copy",
	  a_failure_during_a_stop_is_no_sign_of_a_copy },
	{ "a_kill_at_each_step_of_a_stop_is_no_sign_of_a_copy",
	  a_kill_at_each_step_of_a_stop_is_no_sign_of_a_copy },
	{ "an_outage_at_each_step_of_a_stop_is_no_sign_of_a_copy",
	  an_outage_at_each_step_of_a_stop_is_no_sign_of_a_copy },
	{ "copied_checkpoints_are_ignored_after_a_kill_at_each_step",
	  copied_checkpoints_are_ignored_after_a_kill_at_each_step },
	{ "copied_checkpoints_are_ignored_after_an_outage_at_each_step",
	  copied_checkpoints_are_ignored_after_an_outage_at_each_step },
	{ "copied_checkpoints_are_ignored_on_a_disk_that_cannot_unlink",
	  copied_checkpoints_are_ignored_on_a_disk_that_cannot_unlink },
	{ NULL, NULL },
};
