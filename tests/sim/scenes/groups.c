/* groups.c - consumer groups: what their members notice of a coordinator's end, and the others of
 * theirs.  A0, A1, A2 read the topic; what they commit and who owns what is checked all the time
 * (group.h). */
#include "tests/sim/scenes/lib/scene_group.h"

/* Coordinators tidy their log long before compaction would, if there is none. */
static const struct staging two_must_have_it = { .min_isr = 2,
						 .partitions = 3,
						 .is_uncompacted = true };
static const struct grouping usual;

static void open_with(struct stage *s, const struct grouping *how, int n_members, bool have_names)
{
	open_stage(s, &two_must_have_it);
	open_group(s, how);
	acked(s, "M1", ALL);
	for (int i = 0; i < n_members; i++)
		member_joins(s, have_names);
	wait_caught_up(s);
}

/* The commit is in the log of all, its answer never leaves. */
static void a_commit_that_was_not_answered_is_there(struct stage *s)
{
	int64_t end;
	int x;

	open_with(s, &(struct grouping){ .commit_ms = 300 }, 1, false);
	wait_offsets_on(s, 3);
	x = coordinator(s);
	end = offsets_end(s);
	acked(s, "M2", ALL);
	wait_read_up_to(s, 2);
	hold(s, ANSWERS, x, A0);
	wait_offsets_end(s, end);
	kill_node(s, x);
	member_dies(s, A0);
	let_go(s);
	member_joins(s, false);
	wait_caught_up(s);
	expect(s, begun_at(s) == 2, "the next one begins behind what was committed");
}

/* KAFKA-5600: the next coordinator has the commit, and does not know yet that it counts. */
static void an_offset_is_told_when_it_is_certain(struct stage *s)
{
	int64_t end;
	int x;

	open_with(s, &(struct grouping){ .commit_ms = 300 }, 1, false);
	wait_offsets_on(s, 3);
	x = coordinator(s);
	end = offsets_end(s);
	acked(s, "M2", ALL);
	wait_offsets_end(s, end);
	kill_node(s, x);
	hold(s, QUESTIONS, (x + 1) % 3, (x + 2) % 3);
	hold(s, QUESTIONS, (x + 2) % 3, (x + 1) % 3);
	ask_committed(s, coordinator(s));
	pass_ms(s, 100);
	let_go(s);
	expect(s, then_told(s) == 2, "what the first coordinator had committed");
	wait_caught_up(s);
}

/* Members look for the next one and go on in the same generation. */
static void a_new_coordinator_costs_no_rebalance(struct stage *s)
{
	int32_t was;

	open_with(s, &(struct grouping){ .session_ms = 6000 }, 3, false);
	wait_offsets_on(s, 3);
	was = generation(s);
	for (int i = 0; i < 3; i++) {
		int x = lose_coordinator(s);

		wait_coordinated(s);
		start_node(s, x);
		acked(s, "M2", ALL);
		wait_caught_up(s);
		wait_whole(s);
	}
	expect(s, generation(s) == was, "no rebalance");
}

static void restart_with_names(struct stage *s, const struct grouping *how)
{
	int32_t was;

	open_with(s, how, 3, true);
	was = generation(s);
	for (int i = A0; i <= A2; i++) {
		member_dies(s, i);
		pass_ms(s, 300);
		member_returns(s, i);
		acked(s, "M2", ALL);
		wait_caught_up(s);
	}
	expect(s, generation(s) == was, "no rebalance");
}

/* KIP-345 */
static void members_with_names_are_restarted(struct stage *s)
{
	restart_with_names(s, &usual);
}

static void cooperative_members_are_restarted(struct stage *s)
{
	restart_with_names(s, &(struct grouping){ .is_cooperative = true });
}

/* Its partitions go to the others; what it then commits is refused. */
static void a_member_stalls_for_longer_than_its_session(struct stage *s)
{
	int32_t was;

	open_with(s, &usual, 3, false);
	was = generation(s);
	member_stalls(s, A1);
	pass_ms(s, 2000);
	acked(s, "M2", ALL);
	wait_caught_up(s);
	expect(s, generation(s) > was, "a new generation without it");
	member_goes_on(s, A1);
	acked(s, "M3", ALL);
	wait_caught_up(s);
}

/* KAFKA-12890: the others do not wait for its assignment for ever. */
static void the_leader_dies_before_it_assigns(struct stage *s)
{
	int x;

	open_with(s, &usual, 1, false);
	x = coordinator(s);
	hold(s, QUESTIONS, A0, x);
	member_joins(s, false);
	wait_held(s, QUESTIONS);
	pass_ms(s, 100);
	member_dies(s, A0);
	let_go(s);
	acked(s, "M2", ALL);
	wait_caught_up(s);
}

/* KAFKA-9752: its first answer is on its way to nobody. */
static void a_new_member_dies_while_it_joins(struct stage *s)
{
	open_with(s, &usual, 2, false);
	member_stalls(s, A1); /* so that the joining takes its time */
	member_joins(s, false);
	pass_ms(s, 200);
	member_dies(s, A2);
	acked(s, "M2", ALL);
	wait_caught_up(s);
	member_goes_on(s, A1);
	wait_caught_up(s);
}

/* One broker was there when the first member came. */
static void the_offsets_get_their_replicas(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 1, .session_ms = 1000 });
	kill_node(s, Y);
	kill_node(s, Z);
	wait_isr(s, "X");
	open_group(s, &(struct grouping){ .session_ms = 6000 });
	acked(s, "M1", ALL);
	member_joins(s, false);
	wait_caught_up(s);
	wait_offsets_on(s, 1);
	start_node(s, Y);
	start_node(s, Z);
	wait_offsets_on(s, 3);
	wait_isr(s, "XYZ");
	(void)lose_coordinator(s);
	acked(s, "M2", ALL);
	wait_caught_up(s);
	expect(s, generation(s) == 1, "no rebalance");
}

/* Whoever takes over finds some of it twice, and nothing of it missing. */
static void a_coordinator_dies_while_it_tidies(struct stage *s)
{
	int32_t was;

	open_with(s,
		  &(struct grouping){ .session_ms = 20000, .commit_ms = 5, .metadata_bytes = 4000 },
		  2, false);
	wait_offsets_on(s, 3);
	was = generation(s);
	for (int i = 0; i < 3; i++) {
		int x;

		for (int k = 0; k < 2000 && !is_tidying(s); k++)
			acked(s, "M2", ALL);
		expect(s, is_tidying(s), "the log of offsets to be tidied");
		pass_ms(s, 3 * i);
		x = lose_coordinator(s);
		wait_caught_up(s);
		start_node(s, x);
		wait_whole(s);
	}
	for (int k = 0; k < 2000 && offsets_start(s) == 0; k++)
		acked(s, "M2", ALL);
	expect(s, offsets_start(s) > 0, "the log of offsets was cut");
	expect(s, generation(s) == was, "no rebalance");
}

/* KAFKA-4704: what is written again must not stand behind a commit that is on its way. */
static void a_commit_meets_the_tidying(struct stage *s)
{
	int64_t n = 1;
	int x;

	open_with(s, &(struct grouping){ .commit_ms = 5, .metadata_bytes = 4000 }, 1, false);
	wait_offsets_on(s, 3);
	for (; n < 2000 && !is_tidying(s); n++)
		acked(s, "M2", ALL);
	x = coordinator(s);
	hold(s, QUESTIONS, (x + 1) % 3, x);
	hold(s, QUESTIONS, (x + 2) % 3, x);
	pass_ms(s, 50);
	let_go(s);
	wait_caught_up(s);
	ask_committed(s, x);
	expect(s, then_told(s) == n, "the last commit");
}

/* KAFKA-13636: offsets are kept for a minute, and A1 keeps the others waiting for longer. */
static void a_long_rebalance_keeps_the_offsets(struct stage *s)
{
	open_with(s, &(struct grouping){ .session_ms = 300000, .rebalance_ms = 150000 }, 2, true);
	member_stalls(s, A1);
	member_joins(s, true);
	pass_ms(s, 100000);
	member_goes_on(s, A1);
	acked(s, "M2", ALL);
	wait_caught_up(s);
	expect(s, begun_at(s) > 0, "it went on where the group was");
}

/* KAFKA-16118, 9235: who leads no more coordinates no more, though nobody told it. */
static void a_coordinator_of_before_is_back(struct stage *s)
{
	int x;

	open_with(s, &usual, 2, false);
	wait_offsets_on(s, 3);
	x = coordinator(s);
	pause_node(s, x);
	pass_ms(s, 3000);
	acked(s, "M2", ALL);
	wait_caught_up(s);
	resume_node(s, x);
	acked(s, "M3", ALL);
	wait_caught_up(s);
}

const struct scene group_scenes[] = {
	{ "a_commit_that_was_not_answered_is_there", a_commit_that_was_not_answered_is_there },
	{ "an_offset_is_told_when_it_is_certain", an_offset_is_told_when_it_is_certain },
	{ "a_new_coordinator_costs_no_rebalance", a_new_coordinator_costs_no_rebalance },
	{ "members_with_names_are_restarted", members_with_names_are_restarted },
	{ "cooperative_members_are_restarted", cooperative_members_are_restarted },
	{ "a_member_stalls_for_longer_than_its_session",
	  a_member_stalls_for_longer_than_its_session },
	{ "the_leader_dies_before_it_assigns", the_leader_dies_before_it_assigns },
	{ "a_new_member_dies_while_it_joins", a_new_member_dies_while_it_joins },
	{ "the_offsets_get_their_replicas", the_offsets_get_their_replicas },
	{ "a_coordinator_dies_while_it_tidies", a_coordinator_dies_while_it_tidies },
	{ "a_commit_meets_the_tidying", a_commit_meets_the_tidying },
	{ "a_long_rebalance_keeps_the_offsets", a_long_rebalance_keeps_the_offsets },
	{ "a_coordinator_of_before_is_back", a_coordinator_of_before_is_back },
	{ NULL, NULL },
};
