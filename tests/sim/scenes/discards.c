/* discards.c - roles change, topics go and processes end while a job removes records. */
#include "broker/log/loan.h"
#include "broker/shard/partition/partition.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"

#define HANG_US 900000

static struct partition *get_replica(const struct stage *s, int broker)
{
	return cluster_replica(s->cluster, broker, s->topic, 0);
}

static void hang_jobs(struct stage *s, int broker)
{
	stage_machine(s, broker)->hung_until_us = s->cluster->world->now_us + HANG_US;
}

static bool is_truncating(const struct stage *s, const char *broker)
{
	const struct partition *p = get_replica(s, stage_who(*broker));

	return p->discarding.is_cutting && plog_is_lent(p->log);
}

static bool is_adoption_due(const struct stage *s, const char *broker)
{
	return get_replica(s, stage_who(*broker))->discarding.is_adoption_due;
}

/* Y leads.  Z is in the ISR, and its job that truncates S1 waits for the disk. */
static void begin_truncation(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1, .is_synced = true });
	acked(s, "M1", ALL);
	wait_whole(s);
	hold(s, ANSWERS, X, Y);
	acked_by(s, "S1", 1, X);
	wait_log(s, Z, "M1 S1");
	pass_ms(s, 100);
	hold(s, ANSWERS, Y, Z);
	kill_node(s, X);
	wait_leader(s, Y);
	hang_jobs(s, Z);
	lose_held(s);
	stage_wait(s, is_truncating, "Z", "a truncation");
}

static void expect_recovery(struct stage *s, int restarted)
{
	start_node(s, restarted);
	start_node(s, X);
	acked(s, "M2", ALL);
	expect_everywhere(s, "M1 M2");
}

static void a_replica_is_elected_while_it_truncates(struct stage *s)
{
	begin_truncation(s);
	ask_to_stop(s, Y);
	stage_wait(s, is_adoption_due, "Z", "new metadata");
	expect(s, leader(s) == Z && !partition_is_leader(get_replica(s, Z)),
	       "Z to wait with its role");
	wait_leader(s, Z);
	expect_log(s, Z, "M1");
	wait_end(s, Y);
	expect_recovery(s, Y);
}

static void a_broker_stops_while_it_truncates(struct stage *s)
{
	begin_truncation(s);
	stop_node(s, Z);
	expect_recovery(s, Z);
}

static void the_power_fails_while_a_truncation_waits(struct stage *s)
{
	begin_truncation(s);
	acked(s, "M2", 1);
	power_off_node(s, Z);
	start_node(s, Z);
	start_node(s, X);
	expect_everywhere(s, "M1 M2");
}

static void a_broker_is_killed_before_it_learns_of_its_truncation(struct stage *s)
{
	struct world *w;

	begin_truncation(s);
	w = s->cluster->world;
	world_run(w, stage_machine(s, Z)->hung_until_us - w->now_us);
	expect(s, cluster_has_unseen_change(get_replica(s, Z)), "the job alone to have ended");
	kill_node(s, Z);
	expect_recovery(s, Z);
}

/* Z has the only copy then, and its manifest must not promise the truncated record. */
static void a_topic_is_deleted_while_a_replica_truncates(struct stage *s)
{
	begin_truncation(s);
	delete_topic(s);
	pass_ms(s, 2000);
	purge_trash(s, Y);
	undelete_topic(s);
	wait_leader(s, Z);
	expect_log(s, Z, "M1");
	acked(s, "M2", ALL);
	wait_log(s, Y, "M1 M2");
}

static void a_trim_waits_for_a_followers_trash(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	wait_whole(s);
	hang_jobs(s, Y);
	begin_delete_below(s, 1);
	pass_ms(s, 100);
	expect_log(s, Z, "M2");
	ask_to_stop(s, X);
	wait_leader(s, Y);
	expect(s, first_offset(s, Y) == 0, "M1 to stay until it is in the trash");
	wait_log(s, Y, "M2");
	acked(s, "M3", ALL);
	wait_log(s, Z, "M2 M3");
}

static bool is_between_deletions(const struct stage *s, const char *broker)
{
	const struct partition *p = get_replica(s, stage_who(*broker));

	return p->discarding.is_retaining && list_empty(&p->changes) &&
	       plog_segment_is_trimmed(p->log, 0);
}

static bool has_one_segment(const struct stage *s, const char *broker)
{
	const struct partition *p = get_replica(s, stage_who(*broker));

	return p && plog_segments(p->log) == 1;
}

/* X has deleted some of its old segments, and the sync before the next one waits. */
static void begin_deletions(struct stage *s)
{
	static const char *const records[] = { "M1", "M2", "M3", "M4", "M5", "M6", "M7", "M8" };

	open_stage(s, &(struct staging){ .brokers = 1,
					 .rf = 1,
					 .min_isr = 1,
					 .is_synced = true,
					 .roll_ms = 5000,
					 .retention_ms = 3600000 });
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		pass_ms(s, 5001);
		acked(s, records[i], ALL);
	}
	delete_below(s, 7);
	purge_trash(s, X);
	slow_jobs(s, 20);
	stage_wait(s, is_between_deletions, "X", "retention");
	hang_jobs(s, X);
}

static void a_log_takes_appends_while_its_segments_are_deleted(struct stage *s)
{
	begin_deletions(s);
	send_on(s, "M9", 1);
	wait_log(s, X, "M8 M9");
	expect(s, s->cluster->world->now_us < stage_machine(s, X)->hung_until_us,
	       "the append not to wait for the sync");
	stage_wait(s, has_one_segment, "X", "the end of retention");
}

static void the_power_fails_between_two_deletions(struct stage *s)
{
	begin_deletions(s);
	power_off_node(s, X);
	start_node(s, X);
	wait_whole(s);
	expect(s, end_offset(s, X) == 8, "a log without a hole");
}

static void a_broker_stops_between_two_deletions(struct stage *s)
{
	begin_deletions(s);
	stop_node(s, X);
	start_node(s, X);
	stage_wait(s, has_one_segment, "X", "the end of retention");
	expect_log(s, X, "M8");
}

static void a_topic_is_deleted_between_two_deletions(struct stage *s)
{
	begin_deletions(s);
	delete_topic(s);
	pass_ms(s, 2000);
	undelete_topic(s);
	wait_whole(s);
	expect_log(s, X, "M8");
}

const struct scene discard_scenes[] = {
	{ "a_replica_is_elected_while_it_truncates", a_replica_is_elected_while_it_truncates },
	{ "a_broker_stops_while_it_truncates", a_broker_stops_while_it_truncates },
	{ "the_power_fails_while_a_truncation_waits", the_power_fails_while_a_truncation_waits },
	{ "a_broker_is_killed_before_it_learns_of_its_truncation",
	  a_broker_is_killed_before_it_learns_of_its_truncation },
	{ "a_topic_is_deleted_while_a_replica_truncates",
	  a_topic_is_deleted_while_a_replica_truncates },
	{ "a_trim_waits_for_a_followers_trash", a_trim_waits_for_a_followers_trash },
	{ "a_log_takes_appends_while_its_segments_are_deleted",
	  a_log_takes_appends_while_its_segments_are_deleted },
	{ "the_power_fails_between_two_deletions", the_power_fails_between_two_deletions },
	{ "a_broker_stops_between_two_deletions", a_broker_stops_between_two_deletions },
	{ "a_topic_is_deleted_between_two_deletions", a_topic_is_deleted_between_two_deletions },
	{ NULL, NULL },
};
