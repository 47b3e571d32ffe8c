/* producers.c - what a leader knows of idempotent producers, however it came to its log, and how
 * long it keeps them waiting.  M1 to M4 are one producer's. */
#include "broker/shard/partition/partition.h"
#include "tests/sim/scenes/lib/stage.h"

/* W begins where X's log begins, behind M1 and M2. */
static void a_new_replica_knows_who_wrote_what_is_deleted(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 4, .min_isr = 2 });
	acked_as(s, "M1", 0);
	acked_as(s, "M2", 1);
	delete_below(s, 2);
	reassign(s, "WYZ");
	wait_replicas(s, "WYZ");
	wait_leader(s, W);
	acked_as_by(s, "M3", 2, W);
	expect_everywhere(s, "M3");
}

/* Z was away when they were written and deleted. */
static void a_replica_far_behind_learns_who_wrote_what_it_missed(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1 });
	acked(s, "N1", ALL);
	kill_node(s, Z);
	wait_isr(s, "XY");
	acked_as(s, "M1", 0);
	acked_as(s, "M2", 1);
	delete_below(s, 3);
	start_node(s, Z);
	wait_isr(s, "XYZ");
	kill_node(s, Y);
	wait_isr(s, "XZ");
	kill_node(s, X);
	wait_leader(s, Z);
	acked_as_by(s, "M3", 2, Z);
	start_node(s, X);
	start_node(s, Y);
	expect_everywhere(s, "M3");
}

/* Z learns of M1 and M2 when it has S1, which X had for itself and Y does not know: Z's first
 * snapshot goes with S1. */
static void a_truncation_forgets_no_producer(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1 });
	acked(s, "N1", ALL);
	kill_node(s, Z);
	wait_isr(s, "XY");
	acked_as(s, "M1", 0);
	acked_as(s, "M2", 1);
	delete_below(s, 3);
	hold(s, ANSWERS, X, Y);
	acked(s, "S1", 1);
	start_node(s, Z);
	wait_log(s, Z, "S1");
	wait_isr(s, "XYZ");
	kill_node(s, X);
	wait_leader(s, Y);
	wait_log(s, Z, "");
	kill_node(s, Y);
	wait_leader(s, Z);
	acked_as_by(s, "M3", 2, Z);
	start_node(s, X);
	start_node(s, Y);
	expect_everywhere(s, "M3");
}

/* Y was away for M2 and M3 and leads all the same.  Nobody can make them good: the producer goes on
 * with M4.  Whatever else does not fit is out of order. */
static void an_unclean_leader_keeps_no_producer_waiting(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 2, .rf = 2, .min_isr = 1, .is_unclean = true });
	acked_as(s, "M1", 0);
	kill_node(s, Y);
	wait_isr(s, "X");
	acked_as(s, "M2", 1);
	acked_as(s, "M3", 2);
	kill_node(s, X);
	start_node(s, Y);
	wait_leader(s, Y);
	pass_ms(s, 1000);
	acked_as_by(s, "M4", 3, Y);
	refused_as_by(s, "M2", 1, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, Y);
	refused_as_by(s, "M6", 5, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, Y);
	acked_as_by(s, "M5", 4, Y);
	start_node(s, X);
	expect_everywhere(s, "M1 M4 M5");
}

/* The same, and Y has never heard of the producer. */
static void an_unclean_leader_takes_a_lost_producer(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 2, .rf = 2, .min_isr = 1, .is_unclean = true });
	wait_whole(s);
	kill_node(s, Y);
	wait_isr(s, "X");
	acked_as(s, "M1", 0);
	acked_as(s, "M2", 1);
	kill_node(s, X);
	start_node(s, Y);
	wait_leader(s, Y);
	pass_ms(s, 1000);
	acked_as_by(s, "M3", 2, Y);
}

/* Y's disk was in doubt, and nobody else may lead: it leads again, uncleanly, and has everything.
 * M2 is still at X, which says nothing.  M3 is early then, and not behind a loss. */
static void a_last_leader_that_is_back_waits_for_what_is_early(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 2, .rf = 2, .min_isr = 1 });
	acked_as(s, "M1", 0);
	wait_watermark(s, Y, 1);
	pause_node(s, X);
	wait_leader(s, Y);
	break_disk(s, Y);
	unanswered(s, "M0", ALL, Y);
	wait_ended(s, Y);
	mend_disk(s, Y);
	start_node(s, Y);
	wait_leader(s, Y);
	pass_ms(s, 1500);
	refused_as_by(s, "M3", 2, KERR_LEADER_NOT_AVAILABLE, Y);
	acked_as_by(s, "M2", 1, Y);
	acked_as_by(s, "M3", 2, Y);
	resume_node(s, X);
	expect_everywhere(s, "M1 M2 M3");
}

/* Y follows X: whatever it had was refused, and is sent again within a second. */
static void a_leader_of_before_that_follows_has_nothing(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked_as(s, "M1", 0);
	kill_node(s, X);
	wait_leader(s, Y);
	start_node(s, X);
	wait_isr(s, "XYZ");
	elect_preferred(s);
	wait_leader(s, X);
	wait_follower(s, Y);
	acked_as(s, "M2", 1);
	refused_as(s, "M4", 3, KERR_LEADER_NOT_AVAILABLE);
	pass_ms(s, 1000);
	refused_as(s, "M4", 3, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	expect_everywhere(s, "M1 M2");
}

/* Nobody else ever led. */
static void the_only_replica_waits_for_nobody(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1 });
	acked_as(s, "M1", 0);
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	refused_as(s, "M3", 2, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	acked_as(s, "M2", 1);
	expect_everywhere(s, "M1 M2");
}

static void a_deposed_leader_gives_no_fatal_error(struct stage *s)
{
	int next;

	open_stage(s, &(struct staging){ .session_ms = 9000 });
	acked_as(s, "M1", 0);
	pass_ms(s, 2000);
	hold(s, METADATA, C, X);
	pause_node(s, X);
	next = wait_new_leader(s, X);
	acked_as_by(s, "M2", 1, next);
	resume_node(s, X);
	pass_ms(s, 50);
	refused_as_by(s, "M3", 2, KERR_LEADER_NOT_AVAILABLE, X);
	acked_as_by(s, "M3", 2, next);
	let_go(s);
	expect_everywhere(s, "M1 M2 M3");
}

/* The followers' last fetches wait in X's sockets during its pause. */
static void queued_fetches_confirm_no_leadership(struct stage *s)
{
	int next;

	open_stage(s, &(struct staging){ .session_ms = 9000 });
	acked_as(s, "M1", 0);
	pass_ms(s, 2000);
	hold(s, QUESTIONS, Y, X);
	hold(s, QUESTIONS, Z, X);
	pass_ms(s, 600);
	pause_node(s, X);
	let_go(s);
	hold(s, METADATA, C, X);
	next = wait_new_leader(s, X);
	acked_as_by(s, "M2", 1, next);
	resume_node(s, X);
	for (int i = 0; i < 8; i++) {
		refused_as_by(s, "M3", 2, KERR_LEADER_NOT_AVAILABLE, X);
		pass_ms(s, 100);
	}
	acked_as_by(s, "M3", 2, next);
	let_go(s);
	expect_everywhere(s, "M1 M2 M3");
}

static const struct partition *find_replica(const struct stage *s, const char *name)
{
	return cluster_replica(s->cluster, stage_who(*name), s->topic, 0);
}

static bool has_empty_log(const struct stage *s, const char *name)
{
	const struct partition *p = find_replica(s, name);

	return p && p->replica.log_end > 0 && p->replica.log_start == p->replica.log_end;
}

/* Y has never heard that M2 is committed, and X has deleted all that Y has. */
static void an_eligible_replica_keeps_its_producers(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 2,
					 .rf = 2,
					 .min_isr = 2,
					 .roll_ms = 1000,
					 .retention_ms = 4000 });
	acked_as(s, "M1", 0);
	acked_as(s, "M2", 1);
	kill_node(s, Y);
	wait_isr(s, "X");
	stop_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	pass_ms(s, 8000);
	expect(s, first_offset(s, X) == 2, "retention to delete both records");
	hold(s, ALTER_PARTITION, X, C);
	start_node(s, Y);
	stage_wait(s, has_empty_log, "Y", "Y to follow the log start");
	expect_elr(s, "Y");
	expect(s, producers_count(&find_replica(s, "Y")->producers) == 1, "Y to know the producer");
	let_go(s);
	wait_whole(s);
}

const struct scene producer_scenes[] = {
	{ "a_deposed_leader_gives_no_fatal_error", a_deposed_leader_gives_no_fatal_error },
	{ "a_new_replica_knows_who_wrote_what_is_deleted",
	  a_new_replica_knows_who_wrote_what_is_deleted },
	{ "a_replica_far_behind_learns_who_wrote_what_it_missed",
	  a_replica_far_behind_learns_who_wrote_what_it_missed },
	{ "a_truncation_forgets_no_producer", a_truncation_forgets_no_producer },
	{ "an_unclean_leader_keeps_no_producer_waiting",
	  an_unclean_leader_keeps_no_producer_waiting },
	{ "an_unclean_leader_takes_a_lost_producer", an_unclean_leader_takes_a_lost_producer },
	{ "a_last_leader_that_is_back_waits_for_what_is_early",
	  a_last_leader_that_is_back_waits_for_what_is_early },
	{ "a_leader_of_before_that_follows_has_nothing",
	  a_leader_of_before_that_follows_has_nothing },
	{ "the_only_replica_waits_for_nobody", the_only_replica_waits_for_nobody },
	{ "queued_fetches_confirm_no_leadership", queued_fetches_confirm_no_leadership },
	{ "an_eligible_replica_keeps_its_producers", an_eligible_replica_keeps_its_producers },
	{ NULL, NULL },
};
