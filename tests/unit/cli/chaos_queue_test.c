/* chaos_queue_test.c - valid histories of a share group pass, and each damage gives its anomaly.
 *
 * A seeded model of a correct broker writes the histories.  Its locks expire, its consumers vanish,
 * its leader changes, and responses get lost. */
#include "common/base/prng.h"
#include "controller/cli/chaos/check/check.h"
#include "tests/lib/test.h"

#define N_SEEDS 25
#define N_RECORDS 80
#define N_WORKERS 4
#define N_ROUNDS 700
#define EVENTS_MAX 6000
#define LIMIT 3
#define LOCK_US 150000
#define IS(name) (1u << ANOMALY_##name)

enum { QUEUE, DEAD_LETTERS };
enum { PRODUCER = N_WORKERS, FINAL, FIRST, SECOND };

struct modelled_record {
	bool is_finished, is_locked;
	int holder, session, count, stored_count;
	int64_t unlock_us;
};

static struct {
	struct prng rng;
	struct history_event events[EVENTS_MAX];
	int n, epoch, sessions[N_WORKERS];
	struct modelled_record records[N_RECORDS];
	bool believes_held[N_WORKERS][N_RECORDS];
	int64_t now_us, end;
} w;

/* ---- the model ------------------------------------------------------------------------------- */

static struct history_event *add(struct history_event e)
{
	ASSERT(w.n < EVENTS_MAX);
	e.began_us = e.began_us ? e.began_us : w.now_us + 1;
	e.at_us = w.now_us += 1000;
	w.events[w.n] = e;
	return &w.events[w.n++];
}
#define ADD(what, ...) add((struct history_event){ .kind = HISTORY_##what, __VA_ARGS__ })

static int draw(int n)
{
	return (int)prng_below(&w.rng, (uint64_t)n);
}

static int64_t send_record(void)
{
	int64_t offset = w.end++;

	ADD(SEND, .client = PRODUCER, .offset = offset, .value = 100 + offset);
	return offset;
}

static void write_dead_letter(int64_t offset)
{
	for (int copies = draw(8) ? 1 : 2; copies > 0; copies--)
		ADD(DEAD_LETTER, .client = FINAL, .offset = offset,
		    .value = draw(8) ? 100 + offset : -1);
}

static void unlock_record(int offset, enum history_kind action)
{
	struct modelled_record *r = &w.records[offset];

	r->is_locked = false;
	r->stored_count = r->count;
	r->is_finished = action != HISTORY_RELEASE || r->count == LIMIT;
	if (r->is_finished && action != HISTORY_ACCEPT)
		write_dead_letter(offset);
}

static void end_session(int worker)
{
	for (int i = 0; i < N_RECORDS; i++) {
		if (w.records[i].is_locked && w.records[i].holder == worker)
			unlock_record(i, HISTORY_RELEASE);
		w.believes_held[worker][i] = false;
	}
	w.sessions[worker]++;
}

static void change_leader(void)
{
	w.epoch++;
	for (struct modelled_record *r = w.records; r != w.records + N_RECORDS; r++) {
		r->is_locked = false;
		r->count = r->stored_count;
	}
}

static void acquire_record(int worker, int offset, bool is_received)
{
	struct modelled_record *r = &w.records[offset];

	if (r->is_finished || r->is_locked)
		return;
	*r = (struct modelled_record){ false,
				       true,
				       worker,
				       w.sessions[worker],
				       r->count + 1,
				       r->stored_count,
				       w.now_us + 1 + LOCK_US };
	w.believes_held[worker][offset] = is_received;
	if (is_received)
		ADD(DELIVER, .client = worker, .offset = offset, .value = 100 + offset,
		    .session = r->session, .epoch = w.epoch, .count = r->count, .lock_us = LOCK_US);
	else
		end_session(worker);
}

static void acknowledge_record(int worker, int offset, enum history_kind action, bool is_answered)
{
	const struct modelled_record *r = &w.records[offset];
	bool holds = r->is_locked && r->holder == worker;
	bool is_skipped = r->is_finished && draw(2); /* it is below the start offset */

	w.believes_held[worker][offset] = false;
	add((struct history_event){ .kind = action,
				    .client = worker,
				    .offset = offset,
				    .session = w.sessions[worker],
				    .epoch = w.epoch,
				    .outcome = !is_answered          ? HISTORY_UNKNOWN
					       : holds || is_skipped ? HISTORY_OK
								     : HISTORY_FAILED });
	if (holds && (is_answered || draw(2)))
		unlock_record(offset, action);
	if (!is_answered)
		end_session(worker);
}

static void play_round(void)
{
	static const enum history_kind actions[] = { HISTORY_ACCEPT, HISTORY_RELEASE,
						     HISTORY_RELEASE, HISTORY_REJECT };
	int worker = draw(N_WORKERS), offset = draw(N_RECORDS), chance = draw(100);
	enum history_kind action = actions[draw(ARRAY_LEN(actions))];

	for (int i = 0; i < N_RECORDS; i++)
		if (w.records[i].is_locked && w.records[i].unlock_us <= w.now_us)
			unlock_record(i, HISTORY_RELEASE);
	ADD(LEADER, .client = worker, .session = w.sessions[worker], .epoch = w.epoch);
	if (chance < 1)
		change_leader();
	else if (chance < 3)
		end_session(worker);
	else if (chance < 60)
		acquire_record(worker, offset, chance >= 5);
	else
		for (int i = 0; i < 20; i++, offset = (offset + 1) % N_RECORDS)
			if (w.believes_held[worker][offset])
				acknowledge_record(worker, offset, action, chance >= 63);
}

static void begin_history(uint64_t seed)
{
	memset(&w, 0, sizeof w);
	prng_seed(&w.rng, seed);
	ADD(TOPIC, .topic = QUEUE, .partition = 1, .name = STR("queue"));
	ADD(TOPIC, .topic = DEAD_LETTERS, .partition = 1, .name = STR("dlq.queue"));
	ADD(QUEUE, .name = STR("workers"), .count = LIMIT);
	ADD(CLIENT, .client = FINAL, .flags = HISTORY_FINAL);
	while (w.end < N_RECORDS)
		send_record();
	for (int round = 0; round < N_ROUNDS; round++)
		play_round();
	for (int worker = 0; worker < N_WORKERS; worker++)
		end_session(worker);
	for (int offset = 0; offset < N_RECORDS; offset++) {
		acquire_record(0, offset, true);
		if (w.believes_held[0][offset])
			acknowledge_record(0, offset, HISTORY_ACCEPT, true);
	}
	ADD(QUEUE_END, .offset = N_RECORDS);
	ADD(READ_END, .client = FINAL, .topic = DEAD_LETTERS);
}

static void end_history(void)
{
	for (int64_t offset = 0; offset < w.end; offset++)
		ADD(READ, .client = FINAL, .offset = offset, .value = 100 + offset);
	ADD(READ_END, .client = FINAL, .offset = w.end);
	ADD(END, .text = STR(""));
}

/* ---- damage, and cases that resemble it ------------------------------------------------------ */

static void drop(struct history_event *e)
{
	*e = (struct history_event){ .kind = HISTORY_INFO, .name = STR("dropped") };
}

static void drop_all(enum history_kind kind, int64_t offset)
{
	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->kind == kind && (offset < 0 || e->offset == offset))
			drop(e);
}

static struct history_event *pick(enum history_kind kind)
{
	struct history_event *picked = NULL;
	int n = 0;

	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->kind == kind && e->outcome == HISTORY_OK && !draw(++n))
			picked = e;
	ASSERT(picked);
	return picked;
}

static struct history_event *deliver(int client, int64_t offset, int64_t count)
{
	return ADD(DELIVER, .client = client, .offset = offset, .value = 100 + offset,
		   .epoch = w.epoch, .count = count, .lock_us = LOCK_US);
}

static struct history_event *answer(enum history_kind kind, int client, int64_t offset,
				    enum history_outcome outcome)
{
	return add((struct history_event){ .kind = kind,
					   .client = client,
					   .offset = offset,
					   .epoch = w.epoch,
					   .outcome = outcome });
}

static struct history_event *check_leader(int client)
{
	return ADD(LEADER, .client = client, .epoch = w.epoch);
}

static void change_nothing(void) {}

static void skip_record(void)
{
	send_record();
}

static void forget_record(void)
{
	int64_t offset = pick(HISTORY_DELIVER)->offset;

	drop_all(HISTORY_DEAD_LETTER, offset);
	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->offset == offset && (e->kind == HISTORY_ACCEPT || e->kind == HISTORY_REJECT))
			e->kind = HISTORY_RELEASE;
		else if (e->offset == offset && e->kind == HISTORY_DELIVER)
			e->count = 1;
}

static void refuse_only_accept(void)
{
	answer(HISTORY_ACCEPT, FIRST, deliver(FIRST, send_record(), 1)->offset, HISTORY_FAILED);
}

static void leave_backlog(void)
{
	pick(HISTORY_QUEUE_END)->count = 1;
}

static void append_after_the_drain(void)
{
	send_record();
	w.events[w.n - 1].outcome = HISTORY_UNKNOWN;
}

static void drop_queue_end(void)
{
	skip_record();
	drop_all(HISTORY_QUEUE_END, -1);
}

static void leave_dead_letters_unread(void)
{
	drop_all(HISTORY_DEAD_LETTER, -1);
	pick(HISTORY_READ_END)->outcome = HISTORY_UNKNOWN;
}

/* The events of two holders, for the cases to alter. */
static struct two_holders {
	struct history_event *first, *second, *first_check, *second_check, *first_ack;
} hold_twice_with(int second_client)
{
	struct two_holders h;
	int64_t offset = send_record();

	h.first = deliver(FIRST, offset, 1);
	h.second = deliver(second_client, offset, 2);
	h.first_check = check_leader(FIRST);
	h.second_check = check_leader(second_client);
	h.first_ack = answer(HISTORY_ACCEPT, FIRST, offset, HISTORY_FAILED);
	answer(HISTORY_ACCEPT, second_client, offset, HISTORY_OK);
	return h;
}

static void hold_twice(void)
{
	hold_twice_with(SECOND);
}

static void hold_twice_by_one_consumer(void)
{
	hold_twice_with(FIRST);
}

static void hold_twice_after_long_poll(void)
{
	hold_twice_with(SECOND).second->began_us -= LOCK_US / 2;
}

static void hold_after_expiry(void)
{
	hold_twice_with(SECOND).first->began_us -= LOCK_US;
}

static void read_expired_delivery_late(void)
{
	hold_twice_with(SECOND).second->began_us -= LOCK_US;
}

static void hold_after_lost_connection(void)
{
	hold_twice_with(SECOND).first_check->session++;
}

static void hold_after_last_leader_check(void)
{
	struct two_holders h = hold_twice_with(SECOND);

	h.first_check->began_us = h.second->at_us - 1;
}

static void hold_after_unnoticed_new_epoch(void)
{
	hold_twice_with(SECOND).first_check->epoch++;
}

static void hold_under_two_leaders(void)
{
	struct two_holders h = hold_twice_with(SECOND);

	h.second_check->epoch = ++h.second->epoch;
}

static void hold_after_unanswered_release(void)
{
	struct two_holders h = hold_twice_with(SECOND);

	h.first_ack->kind = HISTORY_RELEASE;
	h.first_ack->outcome = HISTORY_UNKNOWN;
	h.first_ack->began_us = h.second->at_us - 1;
}

static void deliver_accepted_record(void)
{
	deliver(SECOND, pick(HISTORY_ACCEPT)->offset, 1);
}

static void deliver_by_former_leader(void)
{
	int64_t offset = send_record();

	w.epoch++;
	answer(HISTORY_ACCEPT, FIRST, deliver(FIRST, offset, 1)->offset, HISTORY_OK);
	deliver(SECOND, offset, 1)->epoch--;
}

static void deliver_after_unknown_accept(void)
{
	int64_t offset = deliver(FIRST, send_record(), 1)->offset;

	answer(HISTORY_ACCEPT, FIRST, offset, HISTORY_UNKNOWN);
	answer(HISTORY_ACCEPT, SECOND, deliver(SECOND, offset, 2)->offset, HISTORY_OK);
}

static void read_delivery_after_accept(void)
{
	int64_t offset = send_record(), began_us = w.now_us;

	w.now_us += LOCK_US;
	answer(HISTORY_ACCEPT, SECOND, deliver(SECOND, offset, 2)->offset, HISTORY_OK);
	deliver(FIRST, offset, 1)->began_us = began_us;
}

static void exceed_limit(void)
{
	pick(HISTORY_DELIVER)->count = LIMIT + 1;
}

static void lose_dead_letter_of_reject(void)
{
	answer(HISTORY_REJECT, FIRST, deliver(FIRST, send_record(), 1)->offset, HISTORY_OK);
}

static void lose_dead_letter_of_last_delivery(void)
{
	deliver(FIRST, send_record(), LIMIT);
}

static void lose_dead_letter_before_late_accept(void)
{
	int64_t offset = deliver(FIRST, send_record(), 1)->offset;

	w.now_us += LOCK_US;
	answer(HISTORY_REJECT, SECOND, deliver(SECOND, offset, 2)->offset, HISTORY_OK);
	check_leader(SECOND);
	answer(HISTORY_ACCEPT, FIRST, offset, HISTORY_OK);
}

static void reject_late_after_accept(void)
{
	int64_t offset = deliver(FIRST, send_record(), 1)->offset;

	w.now_us += LOCK_US;
	answer(HISTORY_ACCEPT, SECOND, deliver(SECOND, offset, 2)->offset, HISTORY_OK);
	answer(HISTORY_REJECT, FIRST, offset, HISTORY_OK);
	check_leader(FIRST);
}

static void damage_dead_letter(void)
{
	pick(HISTORY_DEAD_LETTER)->flags = HISTORY_CORRUPT;
}

static void damage_delivery(void)
{
	pick(HISTORY_DELIVER)->flags = HISTORY_CORRUPT;
}

static void lose_state_as_allowed(void)
{
	ADD(INFO, .name = STR("allow"), .text = STR("loss"));
	deliver_accepted_record();
}

#define CASE(change, status, types) { #change, change, CHECK_##status, types }
static const struct {
	const char *name;
	void (*change)(void);
	enum check_status status;
	uint32_t types;
} cases[] = {
	CASE(change_nothing, PASSED, 0),
	CASE(skip_record, FAILED, IS(UNFINISHED)),
	CASE(forget_record, FAILED, IS(UNFINISHED)),
	CASE(refuse_only_accept, FAILED, IS(UNFINISHED)),
	CASE(leave_backlog, FAILED, IS(UNFINISHED)),
	CASE(append_after_the_drain, PASSED, 0),
	CASE(drop_queue_end, INCONCLUSIVE, 0),
	CASE(leave_dead_letters_unread, INCONCLUSIVE, 0),
	CASE(hold_twice, FAILED, IS(HELD_TWICE)),
	CASE(hold_twice_by_one_consumer, FAILED, IS(HELD_TWICE)),
	CASE(hold_twice_after_long_poll, FAILED, IS(HELD_TWICE)),
	CASE(hold_after_expiry, PASSED, 0),
	CASE(read_expired_delivery_late, PASSED, 0),
	CASE(hold_after_lost_connection, PASSED, 0),
	CASE(hold_after_last_leader_check, PASSED, 0),
	CASE(hold_after_unnoticed_new_epoch, PASSED, 0),
	CASE(hold_under_two_leaders, PASSED, 0),
	CASE(hold_after_unanswered_release, PASSED, 0),
	CASE(deliver_accepted_record, FAILED, IS(DELIVERED_AFTER_ACCEPT)),
	CASE(deliver_by_former_leader, FAILED, IS(DELIVERED_AFTER_ACCEPT)),
	CASE(deliver_after_unknown_accept, PASSED, 0),
	CASE(read_delivery_after_accept, PASSED, 0),
	CASE(exceed_limit, FAILED, IS(OVER_DELIVERED)),
	CASE(lose_dead_letter_of_reject, FAILED, IS(MISSING_DEAD_LETTER)),
	CASE(lose_dead_letter_of_last_delivery, FAILED, IS(MISSING_DEAD_LETTER)),
	CASE(lose_dead_letter_before_late_accept, FAILED, IS(MISSING_DEAD_LETTER)),
	CASE(reject_late_after_accept, PASSED, 0),
	CASE(damage_dead_letter, FAILED, IS(CORRUPT)),
	CASE(damage_delivery, FAILED, IS(CORRUPT)),
	CASE(lose_state_as_allowed, ALLOWED, IS(DELIVERED_AFTER_ACCEPT)),
};

/* ---- checking -------------------------------------------------------------------------------- */

/* With `is_reversed`, all events but those of the final reader come last, and in reverse order. */
static void expect_result(size_t which, uint64_t seed, bool is_reversed)
{
	char why[200];
	struct text error;
	struct history_reader reader = { .user = checker_new(), .error = &error };
	uint32_t found = 0;

	text_init(&error, why, sizeof why);
	for (int i = 0; i < 2 * w.n; i++) {
		const struct history_event *e = &w.events[i < w.n ? i : 2 * w.n - 1 - i];
		bool is_ordered = e->kind == HISTORY_CLIENT || e->kind == HISTORY_READ;

		reader.line++;
		if ((is_reversed && !is_ordered) == (i >= w.n) && !checker_add_event(&reader, e))
			FAIL("refused: %s", why);
	}
	const struct check_result *r = checker_finish(reader.user, false);

	for (size_t i = 0; i < r->n_anomalies; i++)
		found |= 1u << r->anomalies[i].type;
	if (r->status != cases[which].status || found != cases[which].types)
		FAIL("%s, seed %d: status %d and types %x; %s", cases[which].name, (int)seed,
		     r->status, found, r->n_anomalies ? r->anomalies[0].examples[0] : "");
	EXPECT(r->has_queue && r->queue.n_redelivered > 0 && r->queue.n_rejected > 0);
	checker_free(reader.user);
}

TEST(each_damage_gives_exactly_its_anomaly)
{
	uint32_t covered = (1u << N_LOG_ANOMALY_TYPES) - 1;

	for (uint64_t seed = 1; seed <= N_SEEDS; seed++) {
		for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
			begin_history(seed);
			cases[i].change();
			end_history();
			expect_result(i, seed, seed % 2);
			covered |= cases[i].types;
		}
	}
	EXPECT_EQ(covered, (1u << N_DATA_ANOMALY_TYPES) - 1); /* the rest: chaos_health_test.c */
}
