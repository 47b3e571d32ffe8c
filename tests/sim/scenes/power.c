/* power.c - flush.ack=fsync: what was acknowledged with acks=all is on disks. */
#include <stdio.h>

#include "tests/sim/scenes/lib/scene.h"

static void all_of_them(struct stage *s, void (*do_it)(struct stage *, int who))
{
	for (int who = X; who <= Z; who++)
		do_it(s, who);
}

static void all_go_dark(struct stage *s)
{
	all_of_them(s, power_off_node);
	all_of_them(s, start_node);
	wait_whole(s);
}

static void all_lose_their_power(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	all_go_dark(s);
	expect_everywhere(s, "M1 M2");
	all_go_dark(s);
	expect_everywhere(s, "M1 M2");
}

/* One copy is one disk: enough against the power, not against the loss of that disk. */
static void the_last_in_sync_loses_its_power(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1, .is_synced = true });
	acked(s, "M1", ALL);
	kill_node(s, Y);
	kill_node(s, Z);
	wait_isr(s, "X");
	acked(s, "M2", ALL);
	all_go_dark(s);
	expect_everywhere(s, "M1 M2");
}

/* All have the record; it is acknowledged when their disks have it, too. */
static void a_slow_disk_is_waited_for(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	acked(s, "M1", ALL);
	slow_jobs(s, 1500);
	send_on(s, "M2", ALL);
	not_yet_acked(s, "M2");
	then_acked(s, "M2");
	slow_jobs(s, 0);
	expect_everywhere(s, "M1 M2");
}

/* With its log comes the end of it that no disk had when it followed. */
static void the_next_leader_flushes_what_it_has(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	acked(s, "M1", ALL);
	kill_node(s, X);
	(void)wait_new_leader(s, X);
	acked(s, "M2", ALL);
	all_go_dark(s);
	expect_everywhere(s, "M1 M2");
}

/* One flush for the old segment and the new one. */
static void each_record_begins_a_segment(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true, .roll_ms = 1 });
	acked(s, "M1", ALL);
	pass_ms(s, 10);
	acked(s, "M2", ALL);
	pass_ms(s, 10);
	acked(s, "M3", ALL);
	all_go_dark(s);
	expect_everywhere(s, "M1 M2 M3");
}

/* M2 went to X, and nobody tells its producer that this connection is no more. */
static void no_batch_overtakes_one_that_went_into_the_dark(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	acked_as(s, "M1", 0);
	all_go_dark(s);
	send_on_as(s, "M1", 0); /* our own client finds out, and dials again */
	for (int i = 0; i < 2; i++) {
		pass_ms(s, 4000);
		send_on_as(s, "M3", 2);
		then_refused(s, "M3", KERR_LEADER_NOT_AVAILABLE);
	}
	send_on_as(s, "M2", 1);
	send_on_as(s, "M3", 2);
	then_acked(s, "M3");
	expect_everywhere(s, "M1 M2 M3");
}

/* The first two or three take a flush each: one starts the creation of the journal, the next enrols
 * the log. */
static void ack_several(struct stage *s, char letter, int n)
{
	for (int i = 1; i <= n; i++) {
		char record[16];

		snprintf(record, sizeof(record), "%c%d", letter, i);
		acked(s, record, ALL);
	}
}

static void the_journal_restores_what_the_power_took(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	ack_several(s, 'M', 6);
	all_go_dark(s);
	expect_everywhere(s, "M1 M2 M3 M4 M5 M6");
}

/* X has S1 and S2 in its journal, at the place where N1 is later synced in the segment. */
static void truncated_records_stay_in_the_journal(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	ack_several(s, 'M', 4);
	isolate(s, X);
	(void)wait_new_leader(s, X);
	acked_by(s, "S1", 1, X);
	acked_by(s, "S2", 1, X);
	acked(s, "N1", ALL);
	mend_all(s);
	expect_everywhere(s, "M1 M2 M3 M4 N1");
	all_go_dark(s);
	expect_everywhere(s, "M1 M2 M3 M4 N1");
}

static void a_new_topic_gets_no_journal_entries_of_the_old_one(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	ack_several(s, 'M', 7);
	replace_topic(s);
	ack_several(s, 'N', 4);
	all_go_dark(s);
	expect_everywhere(s, "N1 N2 N3 N4");
}

const struct scene power_scenes[] = {
	{ "all_lose_their_power", all_lose_their_power },
	{ "the_last_in_sync_loses_its_power", the_last_in_sync_loses_its_power },
	{ "a_slow_disk_is_waited_for", a_slow_disk_is_waited_for },
	{ "the_next_leader_flushes_what_it_has", the_next_leader_flushes_what_it_has },
	{ "each_record_begins_a_segment", each_record_begins_a_segment },
	{ "no_batch_overtakes_one_that_went_into_the_dark",
	  no_batch_overtakes_one_that_went_into_the_dark },
	{ "the_journal_restores_what_the_power_took", the_journal_restores_what_the_power_took },
	{ "truncated_records_stay_in_the_journal", truncated_records_stay_in_the_journal },
	{ "a_new_topic_gets_no_journal_entries_of_the_old_one",
	  a_new_topic_gets_no_journal_entries_of_the_old_one },
	{ NULL, NULL },
};
