/* full_disks.c - disks that are down to the reserve, or to the last byte. */
#include "broker/shard/partition/partition.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/scenes/lib/scene_admin.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/scene_txn.h"
#include "tests/sim/scenes/lib/stage.h"

#define NOTICED_MS 2500 /* by the broker, and by the leaders that it follows */
#define TRIES_MAX 20

static void fill(struct stage *s, const char *names, enum disk_fill how)
{
	story_tell(s->cluster->world, "---- %s: %s ----", names,
		   how == FILL_NONE ? "space again" : "the disk is full");
	for (; *names; names++)
		disk_fill(stage_machine(s, stage_who(*names))->disk, how);
}

static void fill_and_wait(struct stage *s, const char *names, enum disk_fill how)
{
	fill(s, names, how);
	pass_ms(s, NOTICED_MS);
}

static void open_with_a_record(struct stage *s, int64_t lag_ms)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .lag_ms = lag_ms });
	acked(s, "M1", ALL);
	wait_whole(s);
}

/* __consumer_offsets is created in the reserve, too. */
static void a_group_commits_in_the_reserve(struct stage *s)
{
	open_with_a_record(s, 0);
	fill_and_wait(s, "XYZ", FILL_RESERVE);
	refused(s, "S1", ALL, KERR_KAFKA_STORAGE_ERROR);
	open_group(s, &(struct grouping){ 0 });
	member_joins(s, false);
	wait_caught_up(s);
	wait_offsets_on(s, 3);
}

static bool is_stable(const struct stage *s, const char *unused)
{
	const struct partition *p = cluster_replica(s->cluster, stage_leader(s), s->topic, 0);

	(void)unused;
	return p && partition_last_stable(p) == p->replica.log_end;
}

static bool is_open(const struct stage *s, const char *unused)
{
	return !is_stable(s, unused);
}

/* Its request to end the transaction may be in flight when it dies. */
static void leave_a_transaction_open(struct stage *s)
{
	for (int i = 0; i < TRIES_MAX; i++) {
		stage_wait(s, is_open, "", "records of a transaction");
		writer_dies(s, W0);
		pass_ms(s, 200);
		if (is_open(s, ""))
			return;
		writer_returns(s, W0);
	}
	expect(s, false, "a transaction to stay open");
}

/* The coordinator aborts it after its timeout.  Z is needed, and lacks a record that lies before
 * the marker. */
static void end_transactions(struct stage *s, const char *full)
{
	open_stage(s, &(struct staging){ .min_isr = 3, .is_uncompacted = true });
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 6000 });
	wait_txns_on(s, 3);
	leave_a_transaction_open(s);
	hold(s, ANSWERS, X, Z);
	acked(s, "M1", 1);
	fill(s, full, FILL_RESERVE);
	pass_ms(s, 1100);
	let_go(s);
	stage_wait(s, is_stable, "", "the transaction to end");
	expect_isr(s, "XYZ");
	fill_and_wait(s, full, FILL_NONE);
	writer_returns(s, W0);
	close_txns(s);
}

static void transactions_end_in_the_reserve(struct stage *s)
{
	end_transactions(s, "XYZ");
}

static void transactions_end_in_the_reserve_of_followers(struct stage *s)
{
	end_transactions(s, "YZ");
}

static void full_followers_reject_producers(struct stage *s)
{
	open_with_a_record(s, 500);
	fill_and_wait(s, "YZ", FILL_RESERVE);
	refused(s, "S1", ALL, KERR_KAFKA_STORAGE_ERROR);
	refused(s, "S2", 1, KERR_KAFKA_STORAGE_ERROR);
	expect_isr(s, "XYZ");
	fill_and_wait(s, "Y", FILL_NONE);
	acked(s, "M2", ALL);
	expect_isr(s, "XY");
}

/* The lag that a follower may have is long here. */
static void one_full_follower_delays_no_producer(struct stage *s)
{
	open_with_a_record(s, 0);
	fill_and_wait(s, "Z", FILL_RESERVE);
	expect(s, acked_in(s, "M2", 0) < 200, "the record not to wait for Z");
	pass_ms(s, NOTICED_MS);
	expect_isr(s, "XY");
	expect_log(s, Z, "M1");
	fill(s, "Z", FILL_NONE);
	wait_isr(s, "XYZ");
}

/* Z left the ISR when Y still had space. */
static void a_full_follower_returns_when_it_is_needed(struct stage *s)
{
	open_with_a_record(s, 0);
	fill_and_wait(s, "Z", FILL_RESERVE);
	acked(s, "M2", ALL);
	kill_node(s, Y);
	wait_isr(s, "XZ");
	expect_log(s, Z, "M1 M2");
	refused(s, "S1", ALL, KERR_KAFKA_STORAGE_ERROR);
}

/* They have all that is committed, because nothing more can be. */
static void followers_that_store_nothing_stay_out(struct stage *s)
{
	int32_t epoch;

	open_with_a_record(s, 1000);
	fill(s, "YZ", FILL_LAST_BYTE);
	acked(s, "M2", 1);
	wait_isr(s, "X");
	epoch = partition_epoch(s);
	pass_ms(s, 10000);
	expect(s, partition_epoch(s) == epoch, "the ISR to stay as it is");
	fill(s, "YZ", FILL_NONE);
	wait_isr(s, "XYZ");
	expect_everywhere(s, "M1 M2");
}

/* Y has all records, Z none of the last. */
static void trim_full_followers(struct stage *s, enum disk_fill how)
{
	open_with_a_record(s, 500);
	fill_and_wait(s, "Z", how);
	acked(s, "M2", ALL);
	fill_and_wait(s, "XY", how);
	delete_below(s, 2);
	expect(s, kept_offset(s, Y) == 2 && kept_offset(s, Z) == 2, "all logs to start at 2");
	fill_and_wait(s, "XYZ", FILL_NONE);
	wait_isr(s, "XYZ");
	acked(s, "M3", ALL);
}

static void a_trim_reaches_followers_in_the_reserve(struct stage *s)
{
	trim_full_followers(s, FILL_RESERVE);
}

static void a_trim_reaches_followers_without_a_free_byte(struct stage *s)
{
	trim_full_followers(s, FILL_LAST_BYTE);
}

static void a_trim_without_a_free_byte_survives_a_crash(struct stage *s)
{
	open_with_a_record(s, 0);
	acked(s, "M2", ALL);
	fill_and_wait(s, "XYZ", FILL_LAST_BYTE);
	delete_below(s, 1);
	for (int b = X; b <= Z; b++)
		kill_node(s, b);
	for (int b = X; b <= Z; b++)
		start_node(s, b);
	expect_everywhere(s, "M2");
}

static void a_trim_works_on_a_full_copying_disk(struct stage *s)
{
	open_with_a_record(s, 0);
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	fill_and_wait(s, "XYZ", FILL_COPYING);
	delete_below(s, 1);
	delete_below(s, 2);
	expect_everywhere(s, "M3");
}

/* The start after the kill takes it for a clean stop.  Rule 52 checks the log start. */
static void a_trim_meets_a_clean_marker_that_cannot_be_removed(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	stop_node(s, X);
	fill(s, "X", FILL_FROZEN);
	start_node(s, X);
	wait_leader(s, X);
	delete_below(s, 1);
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	delete_below(s, 1);
	fill(s, "X", FILL_NONE);
	pass_ms(s, 61000); /* until the next checkpoint */
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M2");
}

/* Space returns before the registration, and the kill comes before the broker measures it. */
static void a_clean_marker_that_stayed_is_no_sign_of_a_copy(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	delete_below(s, 1);
	stop_node(s, X);
	fill(s, "X", FILL_FROZEN);
	pause_node(s, CONTROLLER);
	start_node(s, X);
	pass_ms(s, 100);
	fill(s, "X", FILL_NONE);
	resume_node(s, CONTROLLER);
	wait_leader(s, X);
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M2");
}

static void restart_full(struct stage *s, enum disk_fill how, void (*end)(struct stage *, int))
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1 });
	acked(s, "M1", ALL);
	end(s, X);
	fill(s, "X", how);
	for (int i = 0; i < 2; i++) {
		start_node(s, X);
		wait_leader(s, X);
		refused(s, i == 0 ? "S1" : "S2", ALL, KERR_KAFKA_STORAGE_ERROR);
		expect_log(s, X, "M1");
		if (i == 0)
			stop_node(s, X);
		expect(s, disk_has(stage_machine(s, X)->disk, "/data/.weir_running"),
		       "the directory to stay known as complete");
	}
	read_on(s, X);
	wait_read(s, "M1");
	fill_and_wait(s, "X", FILL_NONE);
	acked(s, "M2", ALL);
	expect_no_clean_mark(s, X);
}

static void a_killed_broker_serves_from_a_full_copying_disk(struct stage *s)
{
	restart_full(s, FILL_COPYING, kill_node);
}

static void a_stopped_broker_serves_from_a_disk_that_cannot_unlink(struct stage *s)
{
	restart_full(s, FILL_FROZEN, stop_node);
}

static void a_deleted_topic_frees_a_full_copying_disk(struct stage *s)
{
	open_with_a_record(s, 0);
	fill_and_wait(s, "XYZ", FILL_COPYING);
	begin_delete(s, X);
	then_done(s);
	for (int b = X; b <= Z; b++) {
		wait_gone(s, b);
		expect(s, is_running(s, b), "the broker to run");
	}
}

static void a_new_broker_stays_fenced_until_it_can_record_its_id(struct stage *s)
{
	struct disk *empty = disk_new(s->cluster->world);

	open_with_a_record(s, 0);
	kill_node(s, Z);
	wait_isr(s, "XY");
	disk_restore(stage_machine(s, Z)->disk, empty);
	disk_free(empty);
	check_expect_rot(s->cluster, Z);
	start_node(s, Z);
	fill(s, "Z", FILL_LAST_BYTE); /* it has its lock file, which needs no block */
	pass_ms(s, NOTICED_MS);
	expect(s, image_broker(s->cluster->decided, Z + 1)->is_fenced, "Z to be fenced");
	acked(s, "M2", ALL);
	fill(s, "Z", FILL_NONE);
	wait_whole(s);
	expect_everywhere(s, "M1 M2");
}

const struct scene full_disk_scenes[] = {
	{ "a_new_broker_stays_fenced_until_it_can_record_its_id",
	  a_new_broker_stays_fenced_until_it_can_record_its_id },
	{ "a_group_commits_in_the_reserve", a_group_commits_in_the_reserve },
	{ "transactions_end_in_the_reserve", transactions_end_in_the_reserve },
	{ "transactions_end_in_the_reserve_of_followers",
	  transactions_end_in_the_reserve_of_followers },
	{ "full_followers_reject_producers", full_followers_reject_producers },
	{ "one_full_follower_delays_no_producer", one_full_follower_delays_no_producer },
	{ "a_full_follower_returns_when_it_is_needed", a_full_follower_returns_when_it_is_needed },
	{ "followers_that_store_nothing_stay_out", followers_that_store_nothing_stay_out },
	{ "a_trim_reaches_followers_in_the_reserve", a_trim_reaches_followers_in_the_reserve },
	{ "a_trim_reaches_followers_without_a_free_byte",
	  a_trim_reaches_followers_without_a_free_byte },
	{ "a_trim_without_a_free_byte_survives_a_crash",
	  a_trim_without_a_free_byte_survives_a_crash },
	{ "a_trim_works_on_a_full_copying_disk", a_trim_works_on_a_full_copying_disk },
	{ "a_trim_meets_a_clean_marker_that_cannot_be_removed",
	  a_trim_meets_a_clean_marker_that_cannot_be_removed },
	{ "a_clean_marker_that_stayed_is_no_sign_of_a_copy",
	  a_clean_marker_that_stayed_is_no_sign_of_a_copy },
	{ "a_killed_broker_serves_from_a_full_copying_disk",
	  a_killed_broker_serves_from_a_full_copying_disk },
	{ "a_stopped_broker_serves_from_a_disk_that_cannot_unlink",
	  a_stopped_broker_serves_from_a_disk_that_cannot_unlink },
	{ "a_deleted_topic_frees_a_full_copying_disk", a_deleted_topic_frees_a_full_copying_disk },
	{ NULL, NULL },
};
