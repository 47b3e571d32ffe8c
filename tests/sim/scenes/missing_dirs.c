/* missing_dirs.c - brokers start without a log directory, and later with it again. */
#include "broker/log/format/small_file.h"
#include "common/meta/replica_dirs.h"
#include "tests/sim/faults/unplug.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

static const struct image_partition *get_decided(struct stage *s, int partition)
{
	return cluster_decided(s->cluster, s->topic, partition);
}

static void kill_and_unplug(struct stage *s, int broker)
{
	int dir = dir_of(s, broker);

	kill_node(s, broker);
	unplug_dir(s->cluster, broker, dir);
}

static void restart_with_all_dirs(struct stage *s, int broker)
{
	kill_node(s, broker);
	unplug_return_dirs(s->cluster, broker);
	start_node(s, broker);
}

static void expect_missing(struct stage *s, int broker)
{
	pass_ms(s, 2000);
	expect(s, replica_dirs_is_missing(s->cluster->decided, get_decided(s, 0), broker + 1),
	       "the replica to be missing");
	expect(s, leader(s) < 0, "no leader");
}

static void every_replica_loses_its_directory(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .partitions = 2, .log_dirs = 2 });
	acked(s, "M1", ALL);
	wait_whole(s);
	pass_ms(s, 1000);
	for (int b = X; b <= Z; b++)
		kill_and_unplug(s, b);
	for (int b = X; b <= Z; b++)
		start_node(s, b);
	expect_missing(s, X);
	for (int b = X; b <= Z; b++)
		restart_with_all_dirs(s, b);
	expect_everywhere(s, "M1");
}

/* The metadata still names the directory that the replica has left. */
static void a_directory_goes_before_its_assignment(struct stage *s)
{
	int to;

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1, .log_dirs = 2 });
	acked(s, "M1", ALL);
	pass_ms(s, 1000);
	to = 1 - dir_of(s, X);
	begin_dir_move(s, X, to);
	wait_moved(s, X, to);
	kill_and_unplug(s, X);
	start_node(s, X);
	expect_missing(s, X);
	expect(s, uuid_eq(get_decided(s, 0)->directories[0], REPLICA_DIR_LOST),
	       "an unknown directory");
	kill_node(s, X);
	start_node(s, X);
	expect_missing(s, X);
	restart_with_all_dirs(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M1");
}

static bool is_open_on_x(const struct stage *s, const char *unused)
{
	(void)unused;
	return cluster_replica(s->cluster, X, s->topic, 0) != NULL;
}

/* As after a copy of the replicas to a new disk.  The first process there does not live to assign
 * them to the directory's new id. */
static void a_new_directory_outlasts_a_kill_before_its_assignment(struct stage *s)
{
	struct env *env;

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1 });
	acked(s, "M1", ALL);
	pass_ms(s, 1000);
	env = &stage_machine(s, X)->actor[0].env;
	expect(s, small_file_remove(env, sim_log_dir(0), "meta.properties") == ERR_OK, "an id");
	kill_node(s, X);
	start_node(s, X);
	stage_wait(s, is_open_on_x, NULL, "X to open its replica");
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M1");
	pass_ms(s, 1000);
	expect(s, disk_has(stage_machine(s, X)->disk, "/data/meta.properties"), "a recorded id");
}

/* The old copy was placed by a move; the rebuilt one was not. */
static void a_rebuilt_replica_outlives_the_old_disk(struct stage *s)
{
	int home;

	open_stage(s, &(struct staging){ .min_isr = 2, .log_dirs = 2 });
	acked(s, "M1", ALL);
	wait_whole(s);
	home = dir_of(s, Y);
	begin_dir_move(s, Y, 1 - home);
	wait_moved(s, Y, 1 - home);
	kill_and_unplug(s, Y);
	wait_isr(s, "XZ");
	start_node(s, Y);
	acked(s, "M2", ALL);
	expect_everywhere(s, "M1 M2");
	expect(s, !replica_dirs_is_missing(s->cluster->decided, get_decided(s, 0), Y + 1),
	       "the replica to be present");
	restart_with_all_dirs(s, Y);
	expect_everywhere(s, "M1 M2");
	expect_one_place(s, Y);
	expect(s, dir_of(s, Y) == home, "the rebuilt copy to stay");
}

static void an_unusable_directory_gets_no_unclean_election(struct stage *s)
{
	open_stage(
		s,
		&(struct staging){
			.brokers = 1, .rf = 1, .min_isr = 1, .log_dirs = 2, .is_unclean = true });
	acked(s, "M1", ALL);
	pass_ms(s, 1000);
	break_dir_of(s, X, 0);
	kill_node(s, X);
	start_node(s, X);
	expect_missing(s, X);
	kill_node(s, X);
	mend_disk(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M1");
}

/* Y cannot rename its old copy at the start, and gets space later. */
static void a_second_copy_is_renamed_when_there_is_space(struct stage *s)
{
	int old;

	open_stage(s, &(struct staging){ .min_isr = 2, .log_dirs = 2 });
	acked(s, "M1", ALL);
	wait_whole(s);
	old = dir_of(s, Y);
	kill_and_unplug(s, Y);
	wait_isr(s, "XZ");
	start_node(s, Y);
	acked(s, "M2", ALL);
	expect_everywhere(s, "M1 M2");
	disk_fill(stage_machine(s, Y)->disk, FILL_FROZEN);
	restart_with_all_dirs(s, Y);
	pass_ms(s, 2500);
	expect(s, has_file(s, Y, old, "partition.metadata"), "the old copy to keep its name");
	disk_fill(stage_machine(s, Y)->disk, FILL_NONE);
	pass_ms(s, 2500);
	expect_one_place(s, Y);
	begin_dir_move(s, Y, old);
	wait_moved(s, Y, old);
	expect_everywhere(s, "M1 M2");
}

const struct scene missing_dir_scenes[] = {
	{ "every_replica_loses_its_directory", every_replica_loses_its_directory },
	{ "a_directory_goes_before_its_assignment", a_directory_goes_before_its_assignment },
	{ "a_new_directory_outlasts_a_kill_before_its_assignment",
	  a_new_directory_outlasts_a_kill_before_its_assignment },
	{ "a_rebuilt_replica_outlives_the_old_disk", a_rebuilt_replica_outlives_the_old_disk },
	{ "an_unusable_directory_gets_no_unclean_election",
	  an_unusable_directory_gets_no_unclean_election },
	{ "a_second_copy_is_renamed_when_there_is_space",
	  a_second_copy_is_renamed_when_there_is_space },
	{ NULL, NULL },
};
