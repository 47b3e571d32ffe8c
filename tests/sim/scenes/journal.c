/* journal.c - a power failure at every step of the write-ahead journal.
 *
 * Each scene is played once for every disk operation between plan_outage and finish_outage.  Scenes
 * that look for lost records have one replica, because a second one would hide the loss. */
#include "broker/log/journal/append_buffer.h"
#include "broker/shard/partition/partition.h"
#include "common/base/text.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

/* The first two records take a flush each, and the last two are buffered. */
enum { JOURNALED = 2 + BUFFER_AFTER_APPENDS + 2 };

/* Enough to write the first half of the journal a second time. */
static const char *const records[] = { "A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K",
				       "L", "M", "N", "O", "P", "Q", "R", "S", "T", "U", "V" };

static void cycle_power(void *stage, void *node)
{
	struct stage *s = stage;
	int broker = ((struct sim_node *)node)->id - 1;

	s->has_reached_step = true;
	power_off_node(s, broker);
	start_node(s, broker);
}

static void plan_outage(struct stage *s, int broker)
{
	disk_plan_power_loss(stage_machine(s, broker)->disk, s->step, cycle_power, s,
			     s->cluster->broker[broker]);
}

/* A second power failure shows whether the recovery from the first was durable. */
static void finish_outage(struct stage *s, int broker)
{
	pass_ms(s, 50);
	expect(s, s->has_reached_step || s->step > 0, "a disk operation to interrupt");
	power_off_node(s, broker);
	start_node(s, broker);
	wait_whole(s);
}

static bool is_buffering(const struct stage *s)
{
	return plog_is_buffering(cluster_replica(s->cluster, X, &s->cluster->topic[0], 0)->log);
}

static void open_with_journal(struct stage *s, struct staging how)
{
	how.is_synced = true;
	open_stage(s, &how);
	for (int i = 0; i < JOURNALED; i++) {
		acked(s, records[i], ALL);
		pass_ms(s, 10);
	}
	expect(s, has_file(s, X, dir_of(s, X), "journal-id"), "the log to use the journal");
	expect(s, is_buffering(s), "buffered appends");
}

static void expect_first_records(struct stage *s, int64_t n)
{
	char names[LOG_TEXT_BYTES] = "";
	struct text t;

	text_init(&t, names, sizeof(names));
	for (int i = 0; i < n && i < (int)ARRAY_LEN(records); i++)
		text_printf(&t, "%s%s", i > 0 ? " " : "", records[i]);
	expect_everywhere(s, names);
}

static bool has_response_or_outage(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->sent->is_answered || s->has_reached_step;
}

/* Appends the records from `first` to before `end`, or until the outage. */
static void append_through_outage(struct stage *s, int first, int end)
{
	int n_acked = first;

	for (int i = first; i < end && !s->has_reached_step; i++) {
		send_on_to(s, records[i], ALL, X);
		stage_wait(s, has_response_or_outage, "", "a response");
		pass_ms(s, 10); /* a response may still be in flight */
		if (!s->has_reached_step)
			then_acked(s, records[i]);
		n_acked += s->sent->is_answered && !s->sent->err && s->sent->code == KERR_NONE;
	}
	finish_outage(s, X);
	expect_first_records(s, end_offset(s, X) > n_acked ? n_acked + 1 : n_acked);
}

static void power_fails_at_each_step_of_three_laps(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .is_synced = true });
	plan_outage(s, X);
	append_through_outage(s, 0, ARRAY_LEN(records));
}

static void power_fails_at_each_step_of_a_roll(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1, .roll_ms = 500 });
	pass_ms(s, 500);
	plan_outage(s, X);
	append_through_outage(s, JOURNALED, JOURNALED + 3);
}

static void power_fails_at_each_step_of_a_replay(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1 });
	power_off_node(s, X);
	plan_outage(s, X);
	start_node(s, X);
	wait_whole(s);
	finish_outage(s, X);
	expect_first_records(s, JOURNALED);
}

static bool has_exit_or_outage(const struct stage *s, const char *unused)
{
	(void)unused;
	return !sim_node_runs(s->cluster->broker[X]) || s->has_reached_step;
}

static void power_fails_at_each_step_of_a_clean_stop(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1 });
	plan_outage(s, X);
	ask_to_stop(s, X);
	stage_wait(s, has_exit_or_outage, "", "the broker to stop");
	finish_outage(s, X);
	expect_first_records(s, JOURNALED);
}

static void power_fails_at_each_step_of_a_move(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1, .log_dirs = 2 });
	int target = 1 - dir_of(s, X);

	slow_jobs(s, 20); /* the copy must not be over before the response arrives */
	begin_dir_move(s, X, target);
	slow_jobs(s, 0);
	plan_outage(s, X);
	pass_ms(s, 200);
	expect(s, s->has_reached_step || dir_of(s, X) == target, "the move to be over");
	append_through_outage(s, JOURNALED, JOURNALED + 3);
}

/* X has S1 and S2 in its journal, at the place where N1 is later synced in the segment. */
static void power_fails_at_each_step_of_a_truncation(struct stage *s)
{
	open_with_journal(s, (struct staging){ .min_isr = 2 });
	isolate(s, X);
	(void)wait_new_leader(s, X);
	acked_by(s, "S1", 1, X);
	acked_by(s, "S2", 1, X);
	acked(s, "N1", ALL);
	plan_outage(s, X);
	mend_all(s);
	wait_whole(s);
	pass_ms(s, 50);
	wait_whole(s);
	/* Without a leader to compare with, X shows what its own disk has. */
	cut_off(s, X, Y);
	cut_off(s, X, Z);
	power_off_node(s, X);
	start_node(s, X);
	wait_log(s, X, "A B C D E F G H I J K L N1");
}

static void power_fails_at_each_step_of_a_deletion(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 2, .rf = 2 });
	plan_outage(s, Y);
	replace_topic(s);
	acked(s, "N1", ALL);
	acked(s, "N2", ALL);
	finish_outage(s, Y);
	expect_everywhere(s, "N1 N2");
}

/* ---- buffered appends; these scenes are played once ------------------------------------------ */

static void expect_after_kill(struct stage *s, int n_records)
{
	kill_node(s, X);
	start_node(s, X);
	wait_whole(s);
	expect_first_records(s, n_records);
}

static void a_kill_loses_no_buffered_record(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1 });
	stage_machine(s, X)->hung_until_us = s->cluster->world->now_us + SECOND / 10;
	send_on_to(s, records[JOURNALED], ALL, X);
	pass_ms(s, 10);
	expect(s, is_buffering(s) && !s->sent->is_answered, "a record that waits for its sync");
	expect_after_kill(s, JOURNALED + 1);
}

static void a_record_with_acks_1_is_in_its_segment(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1 });
	acked(s, records[JOURNALED], 1);
	expect(s, !is_buffering(s), "the buffer to be written");
	expect_after_kill(s, JOURNALED + 1);
}

static void an_idle_log_writes_its_buffer(struct stage *s)
{
	open_with_journal(s, (struct staging){ .brokers = 1, .rf = 1 });
	pass_ms(s, 300);
	expect(s, !is_buffering(s), "the buffer to be written");
	acked(s, records[JOURNALED], ALL);
	expect(s, !is_buffering(s), "a rare append to go to the segment");
}

const struct scene journal_scenes[] = {
	{ "a_kill_loses_no_buffered_record", a_kill_loses_no_buffered_record },
	{ "a_record_with_acks_1_is_in_its_segment", a_record_with_acks_1_is_in_its_segment },
	{ "an_idle_log_writes_its_buffer", an_idle_log_writes_its_buffer },
	{ "power_fails_at_each_step_of_three_laps", power_fails_at_each_step_of_three_laps },
	{ "power_fails_at_each_step_of_a_roll", power_fails_at_each_step_of_a_roll },
	{ "power_fails_at_each_step_of_a_replay", power_fails_at_each_step_of_a_replay },
	{ "power_fails_at_each_step_of_a_clean_stop", power_fails_at_each_step_of_a_clean_stop },
	{ "power_fails_at_each_step_of_a_move", power_fails_at_each_step_of_a_move },
	{ "power_fails_at_each_step_of_a_truncation", power_fails_at_each_step_of_a_truncation },
	{ "power_fails_at_each_step_of_a_deletion", power_fails_at_each_step_of_a_deletion },
	{ NULL, NULL },
};
