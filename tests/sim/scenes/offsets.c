/* offsets.c - committed offsets belong to a topic id, the later record wins, and retention counts
 * from when the group became empty.  Offsets are kept for a minute here. */
#include "tests/sim/scenes/lib/scene_offsets.h"
#include "tests/sim/scenes/lib/stage.h"

enum { FIRST = 1, SECOND_ID, OTHER }; /* topic ids */

static void open_with_topic(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .session_ms = 1000 });
	open_offsets(s, false);
	add_topic(s, "u", FIRST);
}

static void recreate_topic(struct stage *s)
{
	remove_topic(s, FIRST);
	add_topic(s, "u", SECOND_ID);
}

/* No running coordinator sees the deletion. */
static void recreate_behind_the_coordinator(struct stage *s)
{
	int x = coordinator(s);

	pause_node(s, x);
	recreate_topic(s);
	pass_ms(s, 3000);
	expect(s, coordinator(s) != x, "another coordinator");
	resume_node(s, x);
	wait_whole(s);
}

/* The old offset must also leave the name in the log, for coordinators that ignore topic ids. */
static void a_recreated_topic_inherits_no_offsets(struct stage *s)
{
	open_with_topic(s);
	commit_offset(s, "u", 1000);
	recreate_behind_the_coordinator(s);
	expect(s, find_stored_offset(s, "u") == -1, "no record under the name");
	expect_offset(s, "u", -1);
	expect(s, count_listed_topics(s) == 0 && !is_group_listed(s), "nothing to be listed");
	commit_offset(s, "u", 5);
	remove_topic(s, SECOND_ID);
	expect(s, find_stored_offset(s, "u") == -1, "no record under the name");
}

/* Followers do not fetch, so the coordinator cannot commit the records that hide it. */
static void an_old_offset_is_hidden_before_it_has_moved(struct stage *s)
{
	int x;

	open_with_topic(s);
	commit_offset(s, "u", 1000);
	x = coordinator(s);
	hold(s, QUESTIONS, (x + 1) % 3, x);
	hold(s, QUESTIONS, (x + 2) % 3, x);
	recreate_topic(s);
	expect(s, find_stored_offset(s, "u") == 1000, "the record to be there still");
	expect_offset(s, "u", -1);
	expect(s, count_listed_topics(s) == 0, "no topic to be listed");
	let_go(s);
}

static void offsets_without_an_id_get_one(struct stage *s)
{
	open_with_topic(s);
	append_old_offset(s, "u", 1000);
	append_old_offset(s, "gone", 7);
	move_coordinator(s);
	expect_offset(s, "u", 1000);
	add_topic(s, "gone", OTHER);
	expect_offset(s, "gone", -1);
	recreate_behind_the_coordinator(s);
	expect_offset(s, "u", -1);
	add_topic(s, "v", FIRST);
	expect_offset(s, "v", 1000);
}

static void offsets_return_with_their_topic_id(struct stage *s)
{
	open_with_topic(s);
	commit_offset(s, "u", 1000);
	recreate_topic(s);
	commit_offset(s, "u", 5);
	move_coordinator(s);
	add_topic(s, "v", FIRST);
	expect_offset(s, "v", 1000);
	expect_offset(s, "u", 5);
	commit_offset(s, "v", 1001);
	remove_topic(s, FIRST);
	remove_topic(s, SECOND_ID);
	add_topic(s, "u", FIRST);
	add_topic(s, "v", SECOND_ID);
	for (int i = 0; i < 2; i++) {
		expect_offset(s, "u", 1001);
		expect_offset(s, "v", 5);
		expect(s, count_stored_offsets(s) == 2, "no hidden copies");
		move_coordinator(s);
	}
}

static void a_transaction_outlasts_its_topic(struct stage *s)
{
	struct open_txn txn;

	open_with_topic(s);
	commit_offset(s, "u", 10);
	txn = commit_offset_in_txn(s, "a", "u", 20);
	recreate_topic(s);
	end_txn(s, txn, true);
	expect_offset(s, "u", -1);
	add_topic(s, "v", FIRST);
	expect_offset(s, "v", 20);
}

/* One case for each topic: a plain commit, another transaction, and a deletion come later. */
static void supersede_transactions(struct stage *s, bool moves_between)
{
	struct open_txn before_commit, before_txn, before_removal;

	open_with_topic(s);
	add_topic(s, "v", SECOND_ID);
	add_topic(s, "w", OTHER);
	before_commit = commit_offset_in_txn(s, "a", "u", 10);
	before_txn = commit_offset_in_txn(s, "b", "v", 10);
	before_removal = commit_offset_in_txn(s, "c", "w", 10);
	commit_offset(s, "u", 20);
	end_txn(s, commit_offset_in_txn(s, "d", "v", 30), true);
	delete_offset(s, "w");
	if (moves_between)
		move_coordinator(s);
	end_txn(s, before_commit, true);
	end_txn(s, before_txn, true);
	end_txn(s, before_removal, true);
	for (int i = 0; i < 2; i++) {
		expect_offset(s, "u", 20);
		expect_offset(s, "v", 30);
		expect_offset(s, "w", -1);
		move_coordinator(s);
	}
}

static void the_later_offset_wins(struct stage *s)
{
	supersede_transactions(s, false);
}

static void the_later_offset_wins_after_a_failover(struct stage *s)
{
	supersede_transactions(s, true);
}

/* The commit is older than the retention when the member leaves. */
static void keep_offsets_of_a_quiet_group(struct stage *s, bool is_next)
{
	open_stage(s, &(struct staging){ .min_isr = 2 });
	open_offsets(s, is_next);
	acked(s, "M1", ALL);
	member_joins(s, false);
	wait_caught_up(s);
	pass_ms(s, 65000);
	member_says_goodbye(s, A0);
	pass_ms(s, 25000);
	expect_offset(s, "t0", 1);
	move_coordinator(s);
	pass_ms(s, 20000);
	expect_offset(s, "t0", 1);
	pass_ms(s, 25000);
	expect_offset(s, "t0", -1);
	expect(s, !is_group_listed(s), "the group to have expired");
}

static void retention_counts_from_the_last_classic_member(struct stage *s)
{
	keep_offsets_of_a_quiet_group(s, false);
}

static void retention_counts_from_the_last_consumer_member(struct stage *s)
{
	keep_offsets_of_a_quiet_group(s, true);
}

/* They outlast their group, and expire a minute after the deletion, not after the commit. */
static void hidden_offsets_expire_and_keep_no_group(struct stage *s)
{
	open_with_topic(s);
	commit_offset(s, "u", 1000);
	member_joins(s, false);
	wait_caught_up(s);
	pass_ms(s, 30000);
	remove_topic(s, FIRST);
	member_says_goodbye(s, A0);
	pass_ms(s, 5000);
	delete_offset(s, "t0");
	pass_ms(s, 40000);
	expect(s, !is_group_listed(s), "the group to have expired");
	expect(s, count_stored_offsets(s) == 1, "the hidden offset to be kept");
	pass_ms(s, 20000);
	expect(s, count_stored_offsets(s) == 0, "the hidden offset to have expired");
}

/* Y is elected without M2 and M3, and its log has grown again when the transaction ends. */
static void offsets_are_lowered_to_an_unclean_election(struct stage *s)
{
	struct open_txn txn;

	open_stage(s, &(struct staging){
			      .rf = 2, .min_isr = 1, .is_unclean = true, .session_ms = 1000 });
	s->topic->min_isr = 2; /* what the checks expect of the internal topics */
	open_offsets(s, false);
	s->topic->min_isr = 1;
	acked(s, "M1", ALL);
	kill_node(s, Y);
	wait_isr(s, "X");
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	commit_offset(s, s->topic->name, 2);
	txn = commit_offset_in_txn(s, "x", s->topic->name, 3);
	kill_node(s, X);
	hold(s, ALTER_PARTITION, Y, CONTROLLER);
	start_node(s, Y);
	wait_held(s, ALTER_PARTITION);
	refused(s, "N1", ALL, KERR_NOT_LEADER_OR_FOLLOWER);
	let_go(s);
	start_node(s, X);
	wait_whole(s);
	acked(s, "N2", ALL);
	acked(s, "N3", ALL);
	expect_offset(s, s->topic->name, 1);
	end_txn(s, txn, true);
	move_coordinator(s);
	expect_offset(s, s->topic->name, 1);
	commit_offset(s, s->topic->name, 3);
	move_coordinator(s);
	expect_offset(s, s->topic->name, 3);
}

const struct scene offset_scenes[] = {
	{ "a_recreated_topic_inherits_no_offsets", a_recreated_topic_inherits_no_offsets },
	{ "an_old_offset_is_hidden_before_it_has_moved",
	  an_old_offset_is_hidden_before_it_has_moved },
	{ "offsets_without_an_id_get_one", offsets_without_an_id_get_one },
	{ "offsets_return_with_their_topic_id", offsets_return_with_their_topic_id },
	{ "a_transaction_outlasts_its_topic", a_transaction_outlasts_its_topic },
	{ "the_later_offset_wins", the_later_offset_wins },
	{ "the_later_offset_wins_after_a_failover", the_later_offset_wins_after_a_failover },
	{ "retention_counts_from_the_last_classic_member",
	  retention_counts_from_the_last_classic_member },
	{ "retention_counts_from_the_last_consumer_member",
	  retention_counts_from_the_last_consumer_member },
	{ "hidden_offsets_expire_and_keep_no_group", hidden_offsets_expire_and_keep_no_group },
	{ "offsets_are_lowered_to_an_unclean_election",
	  offsets_are_lowered_to_an_unclean_election },
	{ NULL, NULL },
};
