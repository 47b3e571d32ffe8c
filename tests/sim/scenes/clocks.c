/* clocks.c - wrong clocks, and brokers whose retention settings differ or are out of date. */
#include "broker/shard/partition/partition.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/scene_table.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/scene_txn.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

#define HOUR_MS INT64_C(3600000)
#define YEAR_MS (365 * 24 * HOUR_MS)

static void open_with_record(struct stage *s, struct staging how)
{
	open_stage(s, &how);
	s->cluster->watches_retention = true;
	acked(s, "M1", ALL);
}

static void restart_with(struct stage *s, int broker, const char *option)
{
	stop_node(s, broker);
	sim_node_option(s->cluster->broker[broker], "%s", option);
	start_node(s, broker);
	wait_whole(s);
}

static void lead_by_x(struct stage *s)
{
	wait_whole(s);
	if (leader(s) != X)
		elect_preferred(s);
	wait_leader(s, X);
}

static void a_leader_a_year_ahead_deletes_nothing(struct stage *s)
{
	open_with_record(s, (struct staging){ .retention_ms = HOUR_MS });
	skew_clock(s, X, YEAR_MS);
	pass_ms(s, 3000);
	kill_node(s, X);
	start_node(s, X);
	lead_by_x(s);
	pass_ms(s, 3000);
	expect_everywhere(s, "M1");
}

static void a_clock_jumps_while_no_controller_is_up(struct stage *s)
{
	open_with_record(s, (struct staging){ .retention_ms = 8000 });
	disk_limit(stage_machine(s, X)->disk, 32 << 20); /* too small for retention to wait */
	kill_node(s, C);
	skew_clock(s, X, YEAR_MS);
	pass_ms(s, 3000);
	expect(s, first_offset(s, X) == 0, "X keeps the record");
	skew_clock(s, X, -YEAR_MS);
	pass_ms(s, 8000);
	expect(s, first_offset(s, X) == 1, "retention goes on without a controller");
}

static void the_active_controller_is_outvoted(struct stage *s)
{
	open_with_record(s, (struct staging){ .controllers = 3, .retention_ms = 8000 });
	skew_clock(s, active(s), YEAR_MS);
	pass_ms(s, 11000);
	expect(s, first_offset(s, X) == 1, "retention goes on");
}

static void two_nodes_that_differ_delete_nothing(struct stage *s)
{
	open_with_record(s, (struct staging){ .brokers = 1, .rf = 1, .retention_ms = 10000 });
	stop_node(s, X);
	skew_clock(s, X, YEAR_MS);
	start_node(s, X);
	wait_leader(s, X);
	pass_ms(s, 12000);
	expect(s, first_offset(s, X) == 0, "neither clock is confirmed");
	skew_clock(s, X, -YEAR_MS);
	pass_ms(s, 3000);
	expect(s, first_offset(s, X) == 1, "retention goes on once they agree");
}

/* The controller and X share a machine, and start first. */
static void two_wrong_nodes_wait_for_the_others(struct stage *s)
{
	open_with_record(s, (struct staging){ .retention_ms = HOUR_MS });
	for (int broker = Z; broker >= X; broker--)
		stop_node(s, broker);
	skew_clock(s, C, YEAR_MS);
	skew_clock(s, X, YEAR_MS);
	start_node(s, X);
	wait_leader(s, X);
	pass_ms(s, 3000);
	expect_log(s, X, "M1");
}

/* As after a suspend of the one machine that they all run on. */
static void all_clocks_jump_together(struct stage *s)
{
	open_stage(s, &(struct staging){ .retention_ms = HOUR_MS });
	acked(s, "M1", ALL);
	skew_clock(s, C, 2 * HOUR_MS);
	for (int broker = X; broker <= Z; broker++)
		skew_clock(s, broker, 2 * HOUR_MS);
	pass_ms(s, 3000);
	expect(s, first_offset(s, X) == 1, "the new time is the cluster's");
}

static void a_leader_a_year_behind_takes_records(struct stage *s)
{
	open_with_record(s, (struct staging){ .retention_ms = HOUR_MS });
	skew_clock(s, X, -YEAR_MS);
	acked(s, "M2", ALL);
	kill_node(s, X);
	start_node(s, X);
	lead_by_x(s);
	acked(s, "M3", ALL);
	expect_everywhere(s, "M1 M2 M3");
}

/* The stage keeps offsets for a minute.  The coordinator's clock is wrong while they are committed,
 * and afterwards the next coordinator judges them. */
static void keep_offsets_with_clock_off_by(struct stage *s, int64_t ms)
{
	int first;

	open_stage(s, &(struct staging){ .min_isr = 2 });
	open_group(s, &(struct grouping){ 0 });
	member_joins(s, false);
	wait_joined(s, A0, 1);
	wait_offsets_on(s, 3);
	first = coordinator(s);
	skew_clock(s, first, ms);
	acked(s, "M1", ALL);
	wait_caught_up(s);
	member_says_goodbye(s, A0);
	pass_ms(s, 3000);
	skew_clock(s, first, ms > 0 ? ms : 0);
	pass_ms(s, 3000);
	(void)lose_coordinator(s);
	wait_coordinated(s);
	pass_ms(s, 3000);
	ask_committed(s, coordinator(s));
	expect(s, then_told(s) == 1, "the committed offset is kept");
}

static void a_coordinator_ahead_keeps_offsets(struct stage *s)
{
	keep_offsets_with_clock_off_by(s, YEAR_MS);
}

static void a_coordinator_behind_keeps_offsets(struct stage *s)
{
	keep_offsets_with_clock_off_by(s, -YEAR_MS);
}

static bool has_unstable_records(const struct stage *s, const char *unused)
{
	const struct partition *p = cluster_replica(s->cluster, stage_leader(s), s->topic, 0);

	(void)unused;
	return p && partition_last_stable(p) < p->replica.high_watermark;
}

static void a_wrong_clock_still_ends_a_dead_transaction(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 3000 });
	skew_clock(s, txn_coordinator(s), YEAR_MS);
	wait_txn_committed(s);
	for (int i = 1; i <= 3; i++) { /* its EndTxn may have left already */
		wait_in_txn(s, 0);
		stage_wait(s, has_unstable_records, "", "an open transaction with records");
		writer_dies(s, W0);
		pass_ms(s, 7000);
		expect_all_stable(s);
		writer_returns(s, W0);
	}
	close_txns(s);
}

static void a_wrong_clock_pauses_compaction(struct stage *s)
{
	open_table(s, &(struct staging){ .brokers = 2, .rf = 1 }, "delete.retention.ms=3600000");
	skew_clock(s, X, -YEAR_MS);
	for (int i = 0; i < 3; i++) {
		acked(s, (const char *[]){ "A1", "A2", "B1" }[i], ALL);
		pass_ms(s, 500);
	}
	pass_ms(s, 2000);
	expect_log(s, X, "A1 A2 B1");
	skew_clock(s, X, YEAR_MS);
	wait_log(s, X, "A2 B1");
}

/* Z has the last lenient file, and counts while it is down. */
static void a_shorter_retention_waits_for_the_last_file(struct stage *s)
{
	open_with_record(s,
			 (struct staging){ .retention_ms = HOUR_MS, .is_retained_by_files = true });
	restart_with(s, X, "log.retention.ms=500");
	restart_with(s, Y, "log.retention.ms=500");
	lead_by_x(s);
	stop_node(s, Z);
	kill_node(s, C);
	start_node(s, C);
	pass_ms(s, 3000);
	expect_log(s, X, "M1");
	s->topic->retention_ms = 500;
	sim_node_option(s->cluster->broker[Z], "log.retention.ms=500");
	start_node(s, Z);
	wait_whole(s);
	pass_ms(s, 2000);
	expect(s, first_offset(s, X) == 1, "the retention of all files applies");
}

static void retention_waits_for_a_controller(struct stage *s)
{
	open_with_record(s, (struct staging){ .retention_ms = 8000 });
	kill_node(s, C);
	pass_ms(s, 12000);
	expect(s, first_offset(s, X) == 0, "X to keep the record");
	start_node(s, C);
	pass_ms(s, 6000);
	expect(s, first_offset(s, X) == 1, "retention to resume");
}

/* X would pass its log start on to the others once it leads again. */
static void a_cut_off_broker_suspends_retention(struct stage *s)
{
	enum { CUT, CUT_AND_SERVING, CUT_WITH_Z, PAUSED };

	s->has_reached_step = s->step < PAUSED;
	open_with_record(s, (struct staging){ .retention_ms = 8000 });
	if (s->step == CUT_AND_SERVING)
		restart_with(s, X, "broker.isolation.enable=false");
	if (s->step == PAUSED) {
		pause_node(s, X);
	} else if (s->step == CUT_WITH_Z) {
		cut_off(s, X, C);
		cut_off(s, X, Y);
		cut_off(s, Z, C);
		cut_off(s, Z, Y);
	} else {
		isolate(s, X);
	}
	pass_ms(s, 4000);
	set_topic_config(s, "retention.ms", "3600000");
	s->topic->retention_ms = HOUR_MS;
	pass_ms(s, 8000);
	if (s->step == PAUSED)
		resume_node(s, X);
	mend_all(s);
	lead_by_x(s);
	pass_ms(s, 4000);
	expect_everywhere(s, "M1");
	s->topic->retention_ms = 500;
	set_topic_config(s, "retention.ms", "500");
	pass_ms(s, 2000);
	expect(s, first_offset(s, X) == 1, "retention to resume");
}

static void a_cut_off_broker_suspends_compaction(struct stage *s)
{
	s->cluster->topic_conf[3] = "min.compaction.lag.ms=8000";
	open_table(s, &(struct staging){ 0 }, "delete.retention.ms=3600000");
	for (int i = 0; i < 3; i++) {
		acked(s, (const char *[]){ "A1", "A2", "B1" }[i], ALL);
		pass_ms(s, 5);
	}
	isolate(s, X);
	pass_ms(s, 4000);
	set_topic_config(s, "cleanup.policy", "delete");
	pass_ms(s, 8000);
	mend_all(s);
	lead_by_x(s);
	pass_ms(s, 4000);
	expect_everywhere(s, "A1 A2 B1");
}

/* The stage's trash keeps for 20 s, and X has the only replica. */
static void a_paused_broker_keeps_its_trash(struct stage *s)
{
	open_stage(s, &(struct staging){ .rf = 1, .has_store = true });
	acked(s, "M1", ALL);
	delete_topic(s);
	pass_ms(s, 2000);
	pause_node(s, X);
	pass_ms(s, 30000);
	resume_node(s, X);
	pass_ms(s, 1500);
	undelete_topic(s);
	wait_log(s, X, "M1");
}

const struct scene clock_scenes[] = {
	{ "retention_waits_for_a_controller", retention_waits_for_a_controller },
	{ "a_paused_broker_keeps_its_trash", a_paused_broker_keeps_its_trash },
	{ "a_cut_off_broker_suspends_retention", a_cut_off_broker_suspends_retention },
	{ "a_cut_off_broker_suspends_compaction", a_cut_off_broker_suspends_compaction },
	{ "a_leader_a_year_ahead_deletes_nothing", a_leader_a_year_ahead_deletes_nothing },
	{ "a_clock_jumps_while_no_controller_is_up", a_clock_jumps_while_no_controller_is_up },
	{ "the_active_controller_is_outvoted", the_active_controller_is_outvoted },
	{ "two_nodes_that_differ_delete_nothing", two_nodes_that_differ_delete_nothing },
	{ "two_wrong_nodes_wait_for_the_others", two_wrong_nodes_wait_for_the_others },
	{ "all_clocks_jump_together", all_clocks_jump_together },
	{ "a_leader_a_year_behind_takes_records", a_leader_a_year_behind_takes_records },
	{ "a_coordinator_ahead_keeps_offsets", a_coordinator_ahead_keeps_offsets },
	{ "a_coordinator_behind_keeps_offsets", a_coordinator_behind_keeps_offsets },
	{ "a_wrong_clock_still_ends_a_dead_transaction",
	  a_wrong_clock_still_ends_a_dead_transaction },
	{ "a_wrong_clock_pauses_compaction", a_wrong_clock_pauses_compaction },
	{ "a_shorter_retention_waits_for_the_last_file",
	  a_shorter_retention_waits_for_the_last_file },
	{ NULL, NULL },
};
