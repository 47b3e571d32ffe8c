/* share.c - share groups: races between locks and writes of the state, and failovers of the leader,
 * the share coordinator and the group coordinator.  X leads the topic. */
#include "kafka/apis.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/scene_share.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/net.h"

#include <stdio.h>

#define LOCK_MS 400 /* shorter than the timeout of a write */

static const struct sim_share_options usual, short_locks = { .lock_ms = LOCK_MS },
					     dead_letters = { .has_dead_letters = true,
							      .copies_dead_records = true,
							      .deliveries_max = 2 };

/* S0 holds M1 and M2. */
static void open_with(struct stage *s, const struct sim_share_options *o)
{
	open_share_group(s, o);
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	fetch_until_held(s, S0, X, "M1:1 M2:1");
}

static int find_state_follower(struct stage *s)
{
	return find_share_coordinator(s) == W ? V : W;
}

/* The share coordinator does not get X's requests. */
static void hold_writes(struct stage *s)
{
	hold(s, QUESTIONS, X, find_share_coordinator(s));
}

/* The share coordinator appends, and cannot commit. */
static void hold_commits(struct stage *s)
{
	hold(s, QUESTIONS, find_state_follower(s), find_share_coordinator(s));
}

/* ---- races ----------------------------------------------------------------------------------- */

/* KAFKA-19476: the rollback must not bring back a record that was deleted meanwhile. */
static void the_log_start_passes_a_write_that_fails(struct stage *s)
{
	open_with(s, &short_locks);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	hold_writes(s);
	begin_ack(s, S0, X, "M1", ACK_RELEASE);
	wait_held(s, QUESTIONS);
	acked(s, "M3", ALL);
	delete_below(s, 2);
	expect(s, !then_ack_succeeds(s, S0, X), "the release to fail");
	lose_held(s);
	fetch_until_held(s, S1, X, "M3:1");
	confirm_ack(s, S1, X, "M3", ACK_ACCEPT);
	wait_stored_start(s, 3);
	close_share_group(s);
}

/* KAFKA-19476: the record must not stay acquired without a timer. */
static void a_lock_expires_during_a_write_that_fails(struct stage *s)
{
	open_with(s, &short_locks);
	hold_writes(s);
	begin_ack(s, S0, X, "M1", ACK_ACCEPT);
	expect(s, !then_ack_succeeds(s, S0, X), "the accept to fail");
	lose_held(s);
	fetch_until_held(s, S1, X, "M1:2 M2:2");
	close_share_group(s);
}

/* KAFKA-19476: the timeout of its lock must not make an accepted record available. */
static void a_lock_expires_during_a_write_that_succeeds(struct stage *s)
{
	open_with(s, &short_locks);
	hold_commits(s);
	begin_ack(s, S0, X, "M2", ACK_ACCEPT);
	pass_ms(s, LOCK_MS + 100);
	let_go(s);
	expect(s, then_ack_succeeds(s, S0, X), "the accept to be confirmed");
	fetch_until_held(s, S1, X, "M1:2");
	fetch_nothing_for(s, S1, X, LOCK_MS / 2);
	close_share_group(s);
}

/* KAFKA-18129, KAFKA-20505: the end of a write wakes the fetches that wait for its records. */
static void a_waiting_fetch_gets_a_released_record(struct stage *s)
{
	open_with(s, &usual);
	begin_waiting_fetch(s, S1, X);
	confirm_ack(s, S0, X, "M2", ACK_RELEASE);
	then_held(s, S1, X, "M2:2");
	begin_waiting_fetch(s, S1, X);
	drop_connection(s, S0, X);
	then_held(s, S1, X, "M1:2 M2:2");
	close_share_group(s);
}

static void a_waiting_fetch_gets_the_lock_that_an_accept_frees(struct stage *s)
{
	static const char *const names[] = {
		"A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K"
	};

	open_share_group(s, &(struct sim_share_options){ .locks_max = 10 });
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		acked(s, names[i], ALL);
	fetch_until_held(s, S0, X, "A:1 B:1 C:1 D:1 E:1 F:1 G:1 H:1 I:1 J:1");
	begin_waiting_fetch(s, S1, X);
	confirm_ack(s, S0, X, "E", ACK_ACCEPT);
	then_held(s, S1, X, "K:1");
	close_share_group(s);
}

static void a_renewed_lock_outlasts_the_first(struct stage *s)
{
	open_with(s, &(struct sim_share_options){ .lock_ms = 2000 });
	pass_ms(s, 1000);
	confirm_ack(s, S0, X, "M1", ACK_RENEW);
	fetch_until_held(s, S1, X, "M2:2");
	confirm_ack(s, S0, X, "M1", ACK_ACCEPT);
	close_share_group(s);
}

/* KAFKA-20034: the lag is known before any consumer has fetched. */
static void a_reset_shows_in_the_lag(struct stage *s)
{
	open_with(s, &usual);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	expect(s, describe_share_lag(s) == 1, "the lag of M1");
	confirm_ack(s, S0, X, "M1", ACK_ACCEPT);
	leave_share_group(s, S0);
	leave_share_group(s, S1);
	reset_share_offset(s, 0);
	expect(s, describe_share_lag(s) == 2, "the lag of both records");
	join_share_group(s, S1);
	fetch_until_held(s, S1, X, "M1:1 M2:1");
	close_share_group(s);
}

/* X does not learn that S0 has left, and keeps the share partition loaded. */
static void a_reset_meets_a_loaded_share_partition(struct stage *s)
{
	open_with(s, &usual);
	confirm_ack(s, S0, X, "M1", ACK_ACCEPT);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	hold_session(s, S0, X);
	leave_share_group(s, S0);
	leave_share_group(s, S1);
	reset_share_offset(s, 1);
	join_share_group(s, S1);
	fetch_until_held(s, S1, X, "M2:1");
	close_share_group(s);
}

/* ---- failovers ------------------------------------------------------------------------------- */

static void the_next_leader_goes_on_from_the_stored_state(struct stage *s)
{
	int next;

	open_with(s, &usual);
	acked(s, "M3", ALL);
	fetch_until_held(s, S0, X, "M1:1 M2:1 M3:1");
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	confirm_ack(s, S0, X, "M3", ACK_RELEASE);
	kill_node(s, X);
	next = wait_new_leader(s, X);
	fetch_until_held(s, S1, next, "M1:1 M3:2");
	close_share_group(s);
}

/* A replica that leaves raises the leader epoch. */
static void reelect_leader(struct stage *s, const char *replicas)
{
	int32_t epoch = leader_epoch(s);

	reassign(s, replicas);
	wait_replicas(s, replicas);
	wait_whole(s);
	expect(s, leader(s) == X && leader_epoch(s) > epoch, "X to lead in a new epoch");
}

/* X's first write in a new epoch is committed while the next leader loads the state, which
 * then has records beyond the epoch that this leader was told.  That is no unclean election. */
static void a_late_write_rewinds_nothing(struct stage *s)
{
	int next;

	open_share_group(s, &usual);
	reelect_leader(s, "XYW");
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	fetch_until_held(s, S0, X, "M1:1 M2:1");
	reelect_leader(s, "XYZ");
	acked(s, "M3", ALL);
	fetch_until_held(s, S0, X, "M1:1 M2:1 M3:1");
	hold_commits(s);
	begin_ack(s, S0, X, "M3", ACK_ACCEPT);
	pass_ms(s, 100);
	kill_node(s, X);
	next = wait_new_leader(s, X);
	fetch_nothing_for(s, S1, next, 200);
	let_go(s);
	fetch_until_held(s, S1, next, "M1:1 M2:1");
	close_share_group(s);
}

/* X still reaches the share coordinator, and has not heard of its successor. */
static void a_deposed_leader_confirms_nothing(struct stage *s)
{
	int next;

	open_with(s, &usual);
	cut_off(s, X, CONTROLLER);
	next = wait_new_leader(s, X);
	fetch_until_held(s, S1, next, "M1:1 M2:1");
	begin_ack(s, S0, X, "M2", ACK_ACCEPT);
	(void)then_ack_succeeds(s, S0, X);
	confirm_ack(s, S1, next, "M2", ACK_RELEASE);
	fetch_until_held(s, S1, next, "M1:1 M2:2");
	mend_all(s);
	close_share_group(s);
}

/* M2 is still available in X's memory when its successor confirms the accept. */
static void a_deposed_leader_delivers_nothing(struct stage *s)
{
	int next;

	open_with(s, &usual);
	confirm_ack(s, S0, X, "M1", ACK_ACCEPT);
	confirm_ack(s, S0, X, "M2", ACK_RELEASE);
	cut_off(s, X, CONTROLLER);
	next = wait_new_leader(s, X);
	fetch_until_held(s, S1, next, "M2:2");
	confirm_ack(s, S1, next, "M2", ACK_ACCEPT);
	fetch_nothing_for(s, S0, X, 300);
	mend_all(s);
	close_share_group(s);
}

/* The write is lost with the coordinator, and the leader's memory with the leader. */
static void an_accept_is_confirmed_when_it_is_committed(struct stage *s)
{
	int coordinator, next;

	open_with(s, &usual);
	coordinator = find_share_coordinator(s);
	hold(s, ANSWERS, coordinator, find_state_follower(s));
	begin_ack(s, S0, X, "M2", ACK_ACCEPT);
	pass_ms(s, 200);
	kill_node(s, X);
	kill_node(s, coordinator);
	lose_held(s);
	next = wait_new_leader(s, X);
	fetch_until_held(s, S1, next, "M1:1 M2:1");
	close_share_group(s);
}

static void locks_outlast_the_share_coordinator(struct stage *s)
{
	int first;

	open_with(s, &usual);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	first = find_share_coordinator(s);
	kill_node(s, first);
	expect(s, find_share_coordinator(s) != first, "another share coordinator");
	fetch_nothing_for(s, S1, X, 300);
	confirm_ack(s, S0, X, "M1", ACK_RELEASE);
	stop_node(s, X);
	fetch_until_held(s, S1, wait_new_leader(s, X), "M1:2");
	close_share_group(s);
}

/* Only the members change their coordinator: the state is not initialized again. */
static void the_state_outlasts_the_group_coordinator(struct stage *s)
{
	int lost;

	open_with(s, &usual);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	leave_share_group(s, S1);
	lost = lose_coordinator(s);
	expect(s, coordinator(s) != lost, "another group coordinator");
	join_share_group(s, S1);
	start_node(s, lost);
	wait_whole(s);
	expect(s, describe_share_lag(s) == 1, "the lag of M1");
	close_share_group(s);
}

/* ---- dead letters ---------------------------------------------------------------------------- */

/* X appends the dead letter, Y does not get it, and the next leader writes it again. */
static void a_leader_dies_before_its_dead_letter_is_committed(struct stage *s)
{
	open_with(s, &dead_letters);
	hold(s, ANSWERS, X, Y);
	confirm_ack(s, S0, X, "M1", ACK_REJECT);
	pass_ms(s, 500);
	expect(s, get_stored_start(s) <= 0, "M1 not to be archived");
	kill_node(s, X);
	lose_held(s);
	fetch_until_held(s, S1, wait_new_leader(s, X), "M2:1");
	wait_stored_start(s, 1);
	expect(s, count_dead_letters(s) == 1, "the dead letter of M1");
	close_share_group(s);
}

/* A release, an expiry and a dropped connection all count. */
static void the_last_delivery_ends_in_a_dead_letter(struct stage *s)
{
	struct sim_share_options o = dead_letters;

	o.deliveries_max = 3;
	o.lock_ms = 2000;
	open_with(s, &o);
	confirm_ack(s, S0, X, "M2", ACK_ACCEPT);
	confirm_ack(s, S0, X, "M1", ACK_RELEASE);
	fetch_until_held(s, S0, X, "M1:2");
	fetch_until_held(s, S1, X, "M1:3");
	drop_connection(s, S1, X);
	fetch_nothing_for(s, S0, X, 300);
	wait_stored_start(s, 2);
	expect(s, count_dead_letters(s) == 1, "the dead letter of M1");
	close_share_group(s);
}

/* Records are produced and rejected while an earlier one is being read for its dead letter. */
static void a_slow_read_costs_no_dead_letter_its_copy(struct stage *s)
{
	enum { RECORDS = 20 };

	open_share_group(s, &dead_letters);
	slow_jobs(s, 200);
	for (int i = 0; i < RECORDS; i++) {
		char record[8], held[16];

		(void)snprintf(record, sizeof(record), "M%d", i);
		(void)snprintf(held, sizeof(held), "%s:1", record);
		acked(s, record, ALL);
		fetch_until_held(s, S0, X, held);
		confirm_ack(s, S0, X, record, ACK_REJECT);
	}
	wait_stored_start(s, RECORDS);
	expect(s, count_dead_copies(s) == count_dead_letters(s), "a copy in each dead letter");
	close_share_group(s);
}

/* ---- deleting -------------------------------------------------------------------------------- */

static struct {
	bool is_held;
	int from, to; /* machines */
} deletion;

static bool hold_first_deletion(void *unused, const struct conn *c, const struct packet *p)
{
	(void)unused;
	if (deletion.is_held || c->local.port != KAFKA_PORT || p->kind != PACKET_FRAME ||
	    p->n < 2 || p->at[0] != 0 || p->at[1] != API_DELETE_SHARE_GROUP_STATE)
		return false;
	deletion.from = c->peer->machine->id;
	deletion.to = c->machine->id;
	return deletion.is_held = true;
}

/* A retry deletes the state, and the first request arrives when the group has a new one. */
static void a_late_deletion_spares_the_next_state(struct stage *s)
{
	open_with(s, &usual);
	leave_share_group(s, S0);
	leave_share_group(s, S1);
	deletion.is_held = false;
	s->cluster->world->is_held = hold_first_deletion;
	delete_share_group(s);
	join_share_group(s, S0);
	join_share_group(s, S1);
	if (deletion.is_held) /* otherwise one broker is both coordinators */
		net_heal(s->cluster->world, deletion.from, deletion.to);
	pass_ms(s, 500);
	acked(s, "M3", ALL);
	close_share_group(s);
}

#define SCENE(name) { #name, name }
const struct scene share_scenes[] = {
	SCENE(the_log_start_passes_a_write_that_fails),
	SCENE(a_lock_expires_during_a_write_that_fails),
	SCENE(a_lock_expires_during_a_write_that_succeeds),
	SCENE(a_waiting_fetch_gets_a_released_record),
	SCENE(a_waiting_fetch_gets_the_lock_that_an_accept_frees),
	SCENE(a_renewed_lock_outlasts_the_first),
	SCENE(a_reset_shows_in_the_lag),
	SCENE(a_reset_meets_a_loaded_share_partition),
	SCENE(the_next_leader_goes_on_from_the_stored_state),
	SCENE(a_late_write_rewinds_nothing),
	SCENE(a_deposed_leader_confirms_nothing),
	SCENE(a_deposed_leader_delivers_nothing),
	SCENE(an_accept_is_confirmed_when_it_is_committed),
	SCENE(locks_outlast_the_share_coordinator),
	SCENE(the_state_outlasts_the_group_coordinator),
	SCENE(a_leader_dies_before_its_dead_letter_is_committed),
	SCENE(the_last_delivery_ends_in_a_dead_letter),
	SCENE(a_slow_read_costs_no_dead_letter_its_copy),
	SCENE(a_late_deletion_spares_the_next_state),
	{ NULL, NULL },
};
