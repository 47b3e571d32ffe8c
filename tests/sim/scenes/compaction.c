/* compaction.c - tables in logs.  Whatever is killed while segments are exchanged, each key's last
 * value is there afterwards, on every replica. */
#include "broker/shard/partition/partition.h"
#include "tests/sim/faults/restore.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_table.h"
#include "tests/sim/scenes/lib/stage.h"

#define PUTS 60
#define SPELL 6 /* puts between two faults */

static void hurt_again_and_again(struct stage *s, void (*hurt)(struct stage *, int))
{
	struct prng *prng = &s->cluster->world->stream[STREAM_WORK];

	for (int i = 0; i < PUTS; i++) {
		int who = (int)prng_below(prng, 3);

		put_something(s);
		if (i % SPELL != 0)
			continue;
		pass_ms(s, (int64_t)prng_below(prng, 250)); /* anywhere in a round */
		hurt(s, who);
		if (who == stage_leader(s))
			(void)wait_new_leader(s, who);
		put_something(s);
		start_node(s, who);
		wait_whole(s);
	}
	for (int b = 0; b < 3; b++)
		wait_compacted(s, b);
	expect_table(s);
}

static void a_table_outlives_kills(struct stage *s)
{
	open_table(s, &(struct staging){ .min_isr = 2 }, "delete.retention.ms=300");
	hurt_again_and_again(s, kill_node);
}

/* What a disk had not got yet is fetched again, tombstones too: they live longer than that. */
static void a_table_outlives_power_failures(struct stage *s)
{
	open_table(s, &(struct staging){ .min_isr = 2 }, "delete.retention.ms=600000");
	hurt_again_and_again(s, power_off_node);
}

/* Z was away when A1 was written over and B was deleted: it goes on behind holes, and gets the
 * tombstone although its time was over long ago. */
static void a_follower_far_behind_takes_holes(struct stage *s)
{
	open_table(s, &(struct staging){ .min_isr = 1 }, "delete.retention.ms=100");
	acked(s, "B1", ALL);
	pass_ms(s, 5);
	wait_whole(s);
	kill_node(s, Z);
	wait_isr(s, "XY");
	acked(s, "A1", ALL);
	pass_ms(s, 5);
	acked(s, "B-", ALL);
	pass_ms(s, 5);
	acked(s, "A2", ALL);
	pass_ms(s, 5);
	acked(s, "C1", ALL);
	pass_ms(s, 3000);
	expect_log(s, X, "B- A2 C1");
	start_node(s, Z);
	wait_isr(s, "XYZ");
	pass_ms(s,
		3000); /* a round of Z's that began before it was in sync has kept the tombstone */
	acked(s, "D1", ALL);
	pass_ms(s, 5);
	acked(s, "D2", ALL);
	pass_ms(s, 3000);
	expect_everywhere(s, "A2 C1 D1 D2");
}

/* Z cannot write down that its log will have holes: it takes none until it can. */
static void holes_wait_for_a_descriptor(struct stage *s)
{
	static const char *const records[] = { "A1", "A2", "A3", "C1" };

	open_table(s, &(struct staging){ .min_isr = 1, .lag_ms = 200 }, "delete.retention.ms=100");
	acked(s, "B1", ALL);
	wait_whole(s);
	pause_node(s, Z);
	acked(s, "B2", 1);
	wait_isr(s, "XY");
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		pass_ms(s, 5);
		acked(s, records[i], ALL);
	}
	wait_log(s, X, "B2 A3 C1");
	starve(s, Z, 0);
	resume_node(s, Z);
	pass_ms(s, 2000);
	expect(s, end_offset(s, Z) <= 2, "nothing to be taken behind a hole");
	mend_disk(s, Z);
	wait_isr(s, "XYZ");
	wait_log(s, Z, "B2 A3 C1");
}

/* A1 and A2 are gone when A2 comes again; Z knows of them from the compacted log alone. */
static void the_last_sequence_outlives_its_record(struct stage *s)
{
	open_table(s, &(struct staging){ .min_isr = 1 }, "delete.retention.ms=100");
	kill_node(s, Z);
	wait_isr(s, "XY");
	acked_as(s, "A1", 0);
	pass_ms(s, 5);
	acked_as(s, "A2", 1);
	pass_ms(s, 5);
	acked(s, "A3", ALL);
	pass_ms(s, 5);
	acked(s, "B1", ALL);
	wait_log(s, X, "A3 B1");
	start_node(s, Z);
	wait_isr(s, "XYZ");
	kill_node(s, Y);
	wait_isr(s, "XZ");
	kill_node(s, X);
	wait_leader(s, Z);
	acked_as_by(s, "A2", 1, Z); /* once more, as if its answer had been lost */
	acked_as_by(s, "B2", 2, Z);
	start_node(s, X);
	start_node(s, Y);
	expect_everywhere(s, "A3 B1 B2");
}

/* Again and again from the start to the end while segments are exchanged under it. */
static void a_consumer_reads_while_segments_are_exchanged(struct stage *s)
{
	static const char *const records[] = { "A1", "B1", "A2", "B2", "A3", "C1", "A4", "B3",
					       "C2", "A5", "A6", "B4", "C3", "B5", "A7", "C4" };

	open_table(s, &(struct staging){ .min_isr = 2 }, "delete.retention.ms=100");
	read_on(s, X);
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		acked(s, records[i], ALL);
		pass_ms(s, 40);
	}
	wait_read(s, "C4");
	wait_log(s, X, "C3 B5 A7 C4");
	expect_unread(s, "D1"); /* responses from before the last exchange have arrived */
	s->n_seen = 0;
	wait_read(s, "B5");
	wait_read(s, "C4");
	expect_unread(s, "A6");
}

/* Between the scrub's choice of a segment and its reading compaction may put another one there. */
static void what_compaction_changes_is_no_rot(struct stage *s)
{
	open_table(s, &(struct staging){ .min_isr = 2, .is_scrubbed = true },
		   "delete.retention.ms=300");
	slow_jobs(s, 40);
	for (int ms = 0; ms < PUTS * 100; ms++) {
		if (ms % 100 == 0)
			put_something(s);
		pass_ms(s, 1);
		for (int b = X; b <= Z; b++)
			expect(s, !cluster_replica(s->cluster, b, s->topic, 0)->scrubbed.note,
			       "no sound segment to be called rotten");
	}
}

/* Z has B1, and would keep it for ever. */
static void a_tombstone_waits_for_a_replica_round_after_round(struct stage *s)
{
	static const char *const records[] = { "B-", "A1", "A2", "A3", "A4" };

	open_table(s, &(struct staging){ .min_isr = 1 }, "delete.retention.ms=100");
	acked(s, "B1", ALL);
	wait_whole(s);
	kill_node(s, Z);
	wait_isr(s, "XY");
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		pass_ms(s, 1000);
		acked(s, records[i], ALL);
	}
	pass_ms(s, 1000);
	expect_log(s, X, "B- A3 A4");
}

/* X hears that S1 must go when its new segment is whole and waits for the names to be synced. */
static void a_truncation_meets_an_exchange(struct stage *s)
{
	static const char *const records[] = { "A1", "A2", "B1" };
	bool is_there = false;

	open_table(s, &(struct staging){ .min_isr = 1 }, "delete.retention.ms=100");
	slow_jobs(s, 400); /* each append waits for a roll */
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		acked(s, records[i], ALL);
		pass_ms(s, 5);
	}
	wait_whole(s);
	isolate(s, X);
	acked_by(s, "S1", 1, X);
	slow_jobs(s, 2000);
	for (int ms = 0; ms < 60000 && !is_there; ms++) {
		pass_ms(s, 1);
		is_there = has_file(s, X, 0, "00000000000000000000.log.swap");
	}
	expect(s, is_there, "an exchange to begin");
	slow_jobs(s, 1);
	stage_machine(s, X)->hung_until_us = s->cluster->world->now_us + 2 * SECOND;
	(void)wait_new_leader(s, X);
	mend_all(s);
	acked_by(s, "C1", ALL, wait_new_leader(s, X));
	wait_whole(s);
	pass_ms(s, 5000);
	expect_everywhere(s, "A2 B1 C1");
	power_off_node(s, X);
	start_node(s, X);
	expect_everywhere(s, "A2 B1 C1");
}

/* X removes a tombstone after its last checkpoint, and is killed.  Z's backup has the value. */
static void restore_z_behind_a_killed_leader(struct stage *s, int min_isr)
{
	static const char *const records[] = { "B-", "A2", "A3", "A4" };

	open_table(s, &(struct staging){ .min_isr = min_isr }, "delete.retention.ms=100");
	acked(s, "B1", ALL);
	pass_ms(s, 5);
	acked(s, "A1", ALL);
	pass_ms(s, 61000);
	restore_take_backup(s->cluster, Z);
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		pass_ms(s, 300);
		acked(s, records[i], ALL);
	}
	wait_log(s, X, "A3 A4");
	kill_node(s, Z);
	wait_isr(s, "XY");
	kill_node(s, Y);
	wait_isr(s, "X");
	kill_node(s, X);
	restore_broker(s->cluster, Z, RESTORE_REPLACE);
	start_node(s, X);
	wait_leader(s, X);
	start_node(s, Z);
	wait_isr(s, "XZ");
	wait_log(s, Z, "A3 A4");
}

static void a_kill_hides_no_removed_tombstone(struct stage *s)
{
	restore_z_behind_a_killed_leader(s, 1);
}

/* X's high watermark stays at its checkpoint until Z is in sync. */
static void an_old_watermark_hides_no_removed_tombstone(struct stage *s)
{
	restore_z_behind_a_killed_leader(s, 2);
}

const struct scene compaction_scenes[] = {
	{ "an_old_watermark_hides_no_removed_tombstone",
	  an_old_watermark_hides_no_removed_tombstone },
	{ "a_kill_hides_no_removed_tombstone", a_kill_hides_no_removed_tombstone },
	{ "a_truncation_meets_an_exchange", a_truncation_meets_an_exchange },
	{ "a_tombstone_waits_for_a_replica_round_after_round",
	  a_tombstone_waits_for_a_replica_round_after_round },
	{ "what_compaction_changes_is_no_rot", what_compaction_changes_is_no_rot },
	{ "holes_wait_for_a_descriptor", holes_wait_for_a_descriptor },
	{ "a_table_outlives_kills", a_table_outlives_kills },
	{ "a_table_outlives_power_failures", a_table_outlives_power_failures },
	{ "a_follower_far_behind_takes_holes", a_follower_far_behind_takes_holes },
	{ "the_last_sequence_outlives_its_record", the_last_sequence_outlives_its_record },
	{ "a_consumer_reads_while_segments_are_exchanged",
	  a_consumer_reads_while_segments_are_exchanged },
	{ NULL, NULL },
};
