/* transactions.c - all of a transaction or nothing, whoever ends in the middle.  W0 writes to three
 * partitions, which X leads; who coordinates is for the controller to choose. */
#include "tests/sim/scenes/lib/scene_admin.h"
#include "tests/sim/scenes/lib/scene_txn.h"

#define STEP_US 150 /* a transaction takes some milliseconds */
#define STEPS 12
#define MOMENT_MS 30

static const struct staging three = { .min_isr = 2, .partitions = 3, .is_uncompacted = true };

typedef void befalls(struct stage *, int who);

static void dies(struct stage *s, int who)
{
	kill_node(s, who);
	pass_ms(s, MOMENT_MS);
	start_node(s, who);
}

static void loses_its_power(struct stage *s, int who)
{
	power_off_node(s, who);
	pass_ms(s, MOMENT_MS);
	start_node(s, who);
}

/* So long that another one takes over. */
static void stands_still(struct stage *s, int who)
{
	pause_node(s, who);
	pass_ms(s, 2000);
	resume_node(s, who);
}

static void has_no_room(struct stage *s, int who)
{
	fill_disk(s, who);
	pass_ms(s, MOMENT_MS);
	mend_disk(s, who);
}

static void at_every_step(struct stage *s, const struct writing *how, befalls *what,
			  bool is_coordinator)
{
	open_stage(s, &three);
	open_txns(s, how);
	wait_txns_on(s, 3);
	for (int i = 0; i < STEPS; i++) {
		int who = is_coordinator ? txn_coordinator(s) : leader(s);

		wait_in_txn(s, i * STEP_US);
		what(s, who);
		wait_txn_committed(s);
		wait_whole(s);
	}
	close_txns(s);
}

static const struct writing first = { .generation = 1, .moves = true };
static const struct writing second = { .moves = true };

static void the_coordinator_dies_at_every_step(struct stage *s)
{
	at_every_step(s, &second, dies, true);
}

static void the_coordinator_dies_at_every_step_of_the_first_generation(struct stage *s)
{
	at_every_step(s, &first, dies, true);
}

static void the_coordinator_loses_its_power_at_every_step(struct stage *s)
{
	at_every_step(s, &second, loses_its_power, true);
}

static void the_coordinator_stands_still_at_every_step(struct stage *s)
{
	at_every_step(s, &second, stands_still, true);
}

static void the_leader_dies_at_every_step(struct stage *s)
{
	at_every_step(s, &second, dies, false);
}

static void the_leader_dies_at_every_step_of_the_first_generation(struct stage *s)
{
	at_every_step(s, &first, dies, false);
}

static void the_leader_stands_still_at_every_step(struct stage *s)
{
	at_every_step(s, &second, stands_still, false);
}

static void the_client_dies_at_every_step(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &second);
	for (int i = 0; i < STEPS; i++) {
		wait_in_txn(s, i * STEP_US);
		writer_dies(s, W0);
		pass_ms(s, 1);
		writer_returns(s, W0);
		wait_txn_committed(s);
	}
	close_txns(s);
}

/* Its successor aborts what it has left; when it is back it can write no more. */
static void a_successor_takes_over_at_every_step(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &second);
	writer_comes(s);
	for (int i = 0; i < STEPS; i++) {
		wait_in_txn(s, i * STEP_US);
		writer_dozes(s, W0);
		pass_ms(s, 5000);
		writer_goes_on(s, W0);
	}
	close_txns(s);
}

/* Readers wait for the timeout of a client that is gone, and no longer. */
static void a_dead_client_holds_readers_for_its_timeout(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 3000 });
	wait_in_txn(s, 5 * STEP_US);
	writer_dies(s, W0);
	pass_ms(s, 5000);
	expect_all_stable(s);
	writer_returns(s, W0);
	close_txns(s);
}

/* The decision is in the coordinator's log alone when it dies; it comes back
 * before it is missed, and must not tell anybody what its successor will not know. */
static void a_decision_that_nobody_else_has(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &second);
	wait_txns_on(s, 3);
	for (int i = 0; i < STEPS; i++) {
		int x = txn_coordinator(s);

		wait_in_txn(s, i * STEP_US);
		hold(s, QUESTIONS, (x + 1) % 3, x);
		hold(s, QUESTIONS, (x + 2) % 3, x);
		pass_ms(s, 5);
		kill_node(s, x);
		let_go(s);
		start_node(s, x);
		wait_txn_committed(s);
		wait_whole(s);
	}
	close_txns(s);
}

/* The decision has reached one follower.  That one takes over, reads it, and dies before the other
 * one has it, who aborts. */
static void a_decision_that_was_read_back_is_lost(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &second);
	for (int i = 0; i < STEPS; i++) {
		int x, y, z;

		wait_txns_on(s, 3);
		x = txn_coordinator(s);
		y = (x + 1 + i % 2) % 3;
		z = 3 - x - y;
		wait_committing(s);
		hold(s, QUESTIONS, z, x);
		hold(s, ANSWERS, x, z);
		hold(s, QUESTIONS, z, y);
		pass_ms(s, 5);
		writer_dies(s, W0);
		kill_node(s, x);
		pass_ms(s, 200);
		kill_node(s, y);
		lose_held(s);
		pass_ms(s, 200);
		start_node(s, x);
		start_node(s, y);
		writer_returns(s, W0);
		wait_txn_committed(s);
		wait_whole(s);
	}
	close_txns(s);
}

static void the_next_coordinator_ends_what_a_dead_client_left(struct stage *s)
{
	open_stage(s, &three);
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 3000 });
	wait_txns_on(s, 3);
	wait_committing(s);
	hold(s, QUESTIONS, W0, txn_coordinator(s));
	writer_dies(s, W0);
	dies(s, txn_coordinator(s));
	lose_held(s);
	pass_ms(s, 6000);
	expect_all_stable(s);
	writer_returns(s, W0);
	close_txns(s);
}

/* It stays the coordinator, and must write later what it could not. */
static void the_coordinator_has_no_room_at_every_step(struct stage *s)
{
	at_every_step(s, &second, has_no_room, true);
}

/* W1's InitProducerId leaves before W0's and arrives after it.  Its record is committed too late
 * for the response, which is an error, but it fences W0 all the same. */
static void a_failed_init_of_a_rival_fences(struct stage *s)
{
	int x;

	open_stage(s, &three);
	open_txns(s, &second);
	wait_txns_on(s, 3);
	x = txn_coordinator(s);
	writer_dies(s, W0);
	writer_comes(s);
	wait_before_init(s, W1);
	hold(s, QUESTIONS, W1, x);
	wait_held(s, QUESTIONS);
	writer_returns(s, W0);
	wait_txn_committed(s);
	writer_dozes(s, W0);
	pass_ms(s, 200);
	hold(s, ANSWERS, x, (x + 1) % 3);
	hold(s, ANSWERS, x, (x + 2) % 3);
	let_go_of(s, QUESTIONS);
	wait_init_response(s, W1);
	writer_dozes(s, W1);
	let_go(s);
	writer_goes_on(s, W0);
	wait_txn_committed(s);
	writer_goes_on(s, W1);
	close_txns(s);
}

/* It would take the partition for deleted, and write no marker there. */
static void the_coordinator_does_not_know_a_new_partition(struct stage *s)
{
	int coordinator;

	open_stage(s,
		   &(struct staging){
			   .min_isr = 2, .partitions = 3, .is_uncompacted = true, .lag_ms = 200 });
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 500 });
	wait_txns_on(s, 3);
	coordinator = txn_coordinator(s);
	hold(s, METADATA, C, coordinator);
	writer_dozes(s, W0);
	begin_grow(s, coordinator == Y ? Z : Y);
	keep_topic_in_use(s);
	writer_goes_on(s, W0);
	pass_ms(s, 600);
	writer_dies(s, W0);
	pass_ms(s, 800);
	let_go(s);
	then_done(s);
	pass_ms(s, 3000);
	expect_all_stable(s);
	writer_returns(s, W0);
	wait_txn_committed(s);
	close_txns(s);
}

const struct scene transaction_scenes[] = {
	{ "the_coordinator_does_not_know_a_new_partition",
	  the_coordinator_does_not_know_a_new_partition },
	{ "a_failed_init_of_a_rival_fences", a_failed_init_of_a_rival_fences },
	{ "the_coordinator_has_no_room_at_every_step", the_coordinator_has_no_room_at_every_step },
	{ "the_coordinator_dies_at_every_step", the_coordinator_dies_at_every_step },
	{ "the_coordinator_dies_at_every_step_of_the_first_generation",
	  the_coordinator_dies_at_every_step_of_the_first_generation },
	{ "the_coordinator_loses_its_power_at_every_step",
	  the_coordinator_loses_its_power_at_every_step },
	{ "the_coordinator_stands_still_at_every_step",
	  the_coordinator_stands_still_at_every_step },
	{ "the_leader_dies_at_every_step", the_leader_dies_at_every_step },
	{ "the_leader_dies_at_every_step_of_the_first_generation",
	  the_leader_dies_at_every_step_of_the_first_generation },
	{ "the_leader_stands_still_at_every_step", the_leader_stands_still_at_every_step },
	{ "the_client_dies_at_every_step", the_client_dies_at_every_step },
	{ "a_successor_takes_over_at_every_step", a_successor_takes_over_at_every_step },
	{ "a_dead_client_holds_readers_for_its_timeout",
	  a_dead_client_holds_readers_for_its_timeout },
	{ "a_decision_that_nobody_else_has", a_decision_that_nobody_else_has },
	{ "a_decision_that_was_read_back_is_lost", a_decision_that_was_read_back_is_lost },
	{ "the_next_coordinator_ends_what_a_dead_client_left",
	  the_next_coordinator_ends_what_a_dead_client_left },
	{ NULL, NULL },
};
