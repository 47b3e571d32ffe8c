/* chaos_check_test.c - valid histories pass, and each class of damage gives exactly its anomalies.
 *
 * A seeded model of a correct cluster writes the histories.  They have refused and unknown sends,
 * transactions with every outcome, markers, compaction, a copying group and a deleted topic. */
#include <stdio.h>

#include "common/base/prng.h"
#include "controller/cli/chaos/check/check.h"
#include "tests/lib/test.h"

#define N_ROUNDS 150
#define N_KEYS 6
#define EVENTS_MAX 8000
#define IS(name) (1u << ANOMALY_##name)

/* Producer i writes to topic i. */
enum { PLAIN, TRANSACTIONAL, COMPACTED, DELETED, N_TOPICS, LIVE = N_TOPICS, FINAL, COPIER, DIRTY };

struct stored {
	struct history_event send;
	bool is_visible;
};

static struct {
	struct prng rng;
	struct history_event events[EVENTS_MAX];
	struct stored logs[N_TOPICS][2][4 * N_ROUNDS];
	int n, ends[N_TOPICS][2], positions[N_TOPICS][2];
	int64_t now_us, value, txn, copied;
	struct checker *checker;
} w;

/* ---- the model ------------------------------------------------------------------------------ */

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

static enum history_outcome draw_outcome(void)
{
	return draw(4) ? HISTORY_OK : draw(2) ? HISTORY_FAILED : HISTORY_UNKNOWN;
}

static bool takes_effect(enum history_outcome outcome)
{
	return outcome == HISTORY_OK || (outcome == HISTORY_UNKNOWN && draw(2));
}

static void send_record(int topic, int partition, int64_t txn, enum history_outcome outcome,
			bool is_visible)
{
	struct history_event *e =
		ADD(SEND, .client = topic, .topic = topic, .partition = partition,
		    .value = ++w.value, .txn = txn, .outcome = outcome, .offset = -1);
	int *end = &w.ends[topic][partition];

	if (topic == COMPACTED) {
		e->key = draw(N_KEYS);
		e->flags = draw(4) ? 0 : HISTORY_TOMBSTONE;
	}
	if (!takes_effect(outcome))
		return;
	if (outcome == HISTORY_OK && (topic != PLAIN || draw(20)))
		e->offset = *end;
	w.logs[topic][partition][(*end)++] = (struct stored){ *e, is_visible };
}

static void read_record(int client, int topic, int partition, int offset, int64_t txn)
{
	const struct history_event *s = &w.logs[topic][partition][offset].send;

	ADD(READ, .client = client, .topic = topic, .partition = partition, .offset = offset,
	    .value = s->value, .key = s->key, .flags = s->flags, .txn = txn);
}

/* Copies a record of PLAIN-0 to both partitions, and commits its offset with them. */
static void run_transaction(void)
{
	enum history_outcome outcome = draw_outcome();
	bool commits = takes_effect(outcome), copies = w.copied < w.ends[PLAIN][0];
	int64_t txn = ++w.txn;

	if (copies) {
		ADD(OFFSET_FETCH, .client = COPIER, .name = STR("g"),
		    .offset = w.copied ? w.copied : -1);
		ADD(ASSIGN, .client = COPIER, .offset = w.copied);
		read_record(COPIER, PLAIN, 0, (int)w.copied, txn);
		ADD(COMMIT, .client = COPIER, .name = STR("g"), .offset = w.copied + 1, .txn = txn);
		w.copied += commits;
	}
	for (int p = 0; p < 2; p++) {
		send_record(TRANSACTIONAL, p, txn, HISTORY_OK, commits);
		read_record(DIRTY, TRANSACTIONAL, p, w.ends[TRANSACTIONAL][p] - 1, 0);
		w.ends[TRANSACTIONAL][p]++; /* the marker */
	}
	if (outcome != HISTORY_UNKNOWN || draw(2))
		ADD(TXN, .client = TRANSACTIONAL, .txn = txn, .outcome = outcome);
}

static void follow_partition(int topic, int p)
{
	int *at = &w.positions[topic][p];

	if (!draw(20)) {
		*at = i32_max(*at - draw(5), 0);
		ADD(ASSIGN, .client = LIVE, .topic = topic, .partition = p,
		    .offset = draw(2) ? *at : -1);
	}
	for (; *at < w.ends[topic][p]; ++*at)
		if (w.logs[topic][p][*at].is_visible)
			read_record(LIVE, topic, p, *at, 0);
}

/* The cleaner has removed old values, and the tombstones of the first half of the keys. */
static void compact_partition(int p)
{
	bool has_later[N_KEYS] = { false };

	for (int i = w.ends[COMPACTED][p]; i-- > 0;) {
		struct stored *s = &w.logs[COMPACTED][p][i];

		s->is_visible =
			!has_later[s->send.key] && !(s->send.flags && s->send.key < N_KEYS / 2);
		has_later[s->send.key] = true;
	}
}

static void read_finally(int topic, int p)
{
	if (topic == COMPACTED)
		compact_partition(p);
	ADD(ASSIGN, .client = FINAL, .topic = topic, .partition = p);
	for (int i = 0; i < w.ends[topic][p]; i++)
		if (w.logs[topic][p][i].is_visible)
			read_record(FINAL, topic, p, i, 0);
	ADD(READ_END, .client = FINAL, .topic = topic, .partition = p, .offset = w.ends[topic][p]);
	ADD(REPLICAS, .topic = topic, .partition = p);
}

static void generate_history(uint64_t seed)
{
	memset(&w, 0, sizeof w);
	prng_seed(&w.rng, seed);
	for (int i = 0; i < N_TOPICS; i++) {
		ADD(TOPIC, .topic = i, .partition = 2, .name = STR("t"),
		    .flags = i == COMPACTED ? HISTORY_COMPACTED : 0);
		ADD(CLIENT, .client = i, .flags = HISTORY_IDEMPOTENT);
	}
	for (int i = LIVE; i <= COPIER; i++)
		ADD(CLIENT, .client = i,
		    .flags = HISTORY_READ_COMMITTED | (i == FINAL ? HISTORY_FINAL : 0));
	ADD(CLIENT, .client = DIRTY);
	for (int round = 0; round < N_ROUNDS; round++) {
		for (int topic = 0; topic < N_TOPICS; topic++) {
			int p = draw(2);

			if (topic == TRANSACTIONAL)
				run_transaction();
			else
				send_record(topic, p, 0, draw_outcome(), true);
			if (draw(2))
				follow_partition(topic, p);
		}
	}
	ADD(DELETE, .topic = DELETED);
	for (int i = 0; i < 2 * DELETED; i++)
		read_finally(i / 2, i % 2);
	ADD(END, .text = STR(""));
}

/* ---- checking ------------------------------------------------------------------------------- */

static void free_checker(void)
{
	if (w.checker)
		checker_free(w.checker);
	w.checker = NULL;
}

/* With `is_delayed`, all events but those of consumers come last, and in reverse order. */
static const struct check_result *check_history(bool is_delayed)
{
	char why[200];
	struct text error;
	struct history_reader reader = { .error = &error };

	free_checker();
	text_init(&error, why, sizeof why);
	reader.user = w.checker = checker_new();
	for (int i = 0; i < 2 * w.n; i++) {
		const struct history_event *e = &w.events[i < w.n ? i : 2 * w.n - 1 - i];
		bool is_ordered = e->kind == HISTORY_CLIENT || e->kind == HISTORY_ASSIGN ||
				  e->kind == HISTORY_READ;

		reader.line++;
		if ((is_delayed && !is_ordered) == (i >= w.n) && !checker_add_event(&reader, e))
			FAIL("refused: %s", why);
	}
	return checker_finish(w.checker, false);
}

static void expect_result(const char *name, enum check_status status, uint32_t types)
{
	for (int is_delayed = 0; is_delayed < 2; is_delayed++) {
		const struct check_result *r = check_history(is_delayed);
		uint32_t found = 0;

		for (size_t i = 0; i < r->n_anomalies; i++)
			found |= 1u << r->anomalies[i].type;
		if (r->status == status && found == types)
			continue;
		FAIL("%s: status %d and types %x, not %d and %x", name, r->status, found, status,
		     types);
		for (size_t i = 0; i < r->n_anomalies; i++)
			FAIL("%s: %s", r->anomalies[i].name, r->anomalies[i].examples[0]);
	}
	free_checker();
}

/* ---- damage --------------------------------------------------------------------------------- */

static void drop(struct history_event *e)
{
	*e = (struct history_event){ .kind = HISTORY_INFO, .name = STR("dropped") };
}

static struct history_event *pick(enum history_kind kind, int client, int topic)
{
	struct history_event *picked = NULL;
	int n = 0;

	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->kind == kind && e->client == client && e->topic == topic && !e->outcome &&
		    !draw(++n))
			picked = e;
	ASSERT(picked);
	return picked;
}

static void drop_reads(int64_t value)
{
	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->kind == HISTORY_READ && e->value == value)
			drop(e);
}

/* A new consumer reads one record. */
static void read_again(struct history_event e, uint32_t flags)
{
	e.client = 100 + w.n;
	e.kind = HISTORY_READ;
	ADD(CLIENT, .client = e.client, .flags = flags);
	add(e);
}

/* Appends an acknowledged record to partition 1, which nothing has read yet. */
static struct history_event *append_record(int topic, int64_t txn)
{
	return ADD(SEND, .client = topic, .topic = topic, .partition = 1, .key = N_KEYS, .txn = txn,
		   .value = ++w.value, .offset = w.ends[topic][1]++);
}

static void read_finally_again(const struct history_event *send, int64_t txn)
{
	struct history_event e = *send;

	e.txn = txn;
	read_again(e, HISTORY_READ_COMMITTED | HISTORY_FINAL);
}

static void lose_record(void)
{
	drop_reads(pick(HISTORY_SEND, PLAIN, PLAIN)->value);
}

static void lose_tail(void)
{
	append_record(PLAIN, 0);
}

static void lose_record_that_was_only_read(void)
{
	struct history_event *send = append_record(PLAIN, 0);

	send->outcome = HISTORY_UNKNOWN;
	read_again(*send, 0);
}

static void lose_whole_transaction(void)
{
	struct history_event e = *append_record(TRANSACTIONAL, ++w.txn);

	e.txn = 0;
	read_again(e, HISTORY_READ_COMMITTED);
	append_record(TRANSACTIONAL, w.txn);
}

static void lose_latest_value_of_key(void)
{
	read_finally_again(append_record(COMPACTED, 0), 0);
	append_record(COMPACTED, 0);
}

static void lose_key_after_its_tombstone(void)
{
	struct history_event *tombstone = append_record(COMPACTED, 0);

	tombstone->flags = HISTORY_TOMBSTONE;
	tombstone->outcome = HISTORY_UNKNOWN;
	append_record(COMPACTED, 0);
}

static void resurrect_key(void)
{
	read_finally_again(append_record(COMPACTED, 0), 0);
	append_record(COMPACTED, 0)->flags = HISTORY_TOMBSTONE;
}

static void end_final_read_early(void)
{
	append_record(PLAIN, 0);
	for (struct history_event *e = w.events; e != w.events + w.n; e++)
		if (e->kind == HISTORY_READ_END)
			e->outcome = HISTORY_UNKNOWN;
}

static void duplicate_record(void)
{
	struct history_event e = *pick(HISTORY_SEND, PLAIN, PLAIN);

	e.offset = w.ends[PLAIN][e.partition]++;
	read_finally_again(&e, 0);
}

static void reorder_records(void)
{
	struct history_event *a = append_record(PLAIN, 0), *b = append_record(PLAIN, 0);

	a->offset++;
	b->offset--;
	read_finally_again(a, 0);
	read_finally_again(b, 0);
}

static void move_record(void)
{
	struct history_event *send = append_record(PLAIN, 0);

	read_finally_again(send, 0);
	send->offset = INT64_MAX;
}

static void reuse_offset(void)
{
	read_finally_again(append_record(PLAIN, 0), 0);
	w.ends[PLAIN][1]--;
	read_finally_again(append_record(PLAIN, 0), 0);
}

static void truncate_log(void)
{
	for (int i = 0; i < 6; i++) {
		w.ends[PLAIN][1] -= i == 3 ? 3 : 0;
		read_again(*append_record(PLAIN, 0), i < 3 ? 0 : HISTORY_FINAL);
	}
}

static void skip_record(void)
{
	struct history_event e = *pick(HISTORY_READ, FINAL, TRANSACTIONAL);

	for (e.offset = 0; !w.logs[e.topic][e.partition][e.offset].is_visible;)
		e.offset++;
	ADD(ASSIGN, .client = LIVE, .topic = e.topic, .partition = e.partition, .offset = e.offset);
	while (!w.logs[e.topic][e.partition][++e.offset].is_visible)
		continue;
	read_record(LIVE, e.topic, e.partition, (int)e.offset, 0);
}

static void repeat_read(void)
{
	add(*pick(HISTORY_READ, FINAL, PLAIN));
}

static void read_refused_record(void)
{
	pick(HISTORY_SEND, PLAIN, PLAIN)->outcome = HISTORY_FAILED;
}

static void read_aborted_record(void)
{
	read_finally_again(append_record(TRANSACTIONAL, ++w.txn), 0);
	ADD(TXN, .txn = w.txn, .outcome = HISTORY_FAILED);
}

static void read_before_commit(void)
{
	pick(HISTORY_TXN, TRANSACTIONAL, 0)->began_us = w.now_us;
}

static void read_own_record(void)
{
	w.txn++;
	read_finally_again(append_record(TRANSACTIONAL, w.txn), w.txn);
}

static void tear_committed_transaction(void)
{
	drop_reads(pick(HISTORY_READ, FINAL, TRANSACTIONAL)->value);
}

static void tear_aborted_transaction(void)
{
	read_aborted_record();
	append_record(TRANSACTIONAL, w.txn);
}

static void close_cycle(void)
{
	int n = 2 + draw(20);

	for (int i = 0; i < n; i++)
		read_finally_again(append_record(TRANSACTIONAL, w.txn + 1 + i),
				   w.txn + 1 + (i + 1) % n);
}

static void process_twice(void)
{
	ADD(ASSIGN, .client = COPIER, .offset = -1);
	read_record(COPIER, PLAIN, 0, 0, ++w.txn);
	ADD(COMMIT, .client = COPIER, .name = STR("g"), .offset = 1, .txn = w.txn);
	ADD(TXN, .txn = w.txn);
}

static void damage_content(void)
{
	pick(HISTORY_READ, LIVE, PLAIN)->flags = HISTORY_CORRUPT;
}

static void change_key(void)
{
	struct history_event e = *pick(HISTORY_READ, FINAL, PLAIN);

	e.key++;
	read_again(e, 0);
}

static void leak_deleted_record(void)
{
	struct history_event e = *pick(HISTORY_SEND, DELETED, DELETED);

	e.topic = PLAIN;
	e.offset = w.ends[PLAIN][e.partition];
	read_again(e, 0);
}

static void invent_record(void)
{
	drop(pick(HISTORY_SEND, PLAIN, PLAIN));
}

static void regress_offset(void)
{
	ADD(OFFSET_FETCH, .client = COPIER, .name = STR("g"), .offset = -1);
}

static void regress_to_earlier_commit(void)
{
	ADD(COMMIT, .name = STR("h"), .offset = 5);
	ADD(COMMIT, .name = STR("h"), .offset = 9);
	ADD(OFFSET_FETCH, .name = STR("h"), .offset = 5);
}

static void expose_aborted_offset(void)
{
	ADD(COMMIT, .name = STR("g"), .offset = 9999, .txn = ++w.txn);
	ADD(TXN, .txn = w.txn, .outcome = HISTORY_FAILED);
	ADD(OFFSET_FETCH, .client = COPIER, .name = STR("g"), .offset = 9999);
}

static void let_replicas_differ(void)
{
	pick(HISTORY_REPLICAS, 0, PLAIN)->outcome = HISTORY_FAILED;
}

static void crash_node(void)
{
	ADD(PROBLEM, .text = STR("broker 1 crashed"));
}

#define DAMAGE(function, types, is_loss) { #function, function, types, is_loss }
static const struct {
	const char *name;
	void (*apply)(void);
	uint32_t types;
	bool follows_from_loss;
} damages[] = {
	DAMAGE(lose_record, IS(LOST), true),
	DAMAGE(lose_tail, IS(LOST), true),
	DAMAGE(lose_record_that_was_only_read, IS(LOST), true),
	DAMAGE(lose_whole_transaction, IS(LOST), true),
	DAMAGE(lose_latest_value_of_key, IS(LOST), true),
	DAMAGE(lose_key_after_its_tombstone, IS(LOST), true),
	DAMAGE(resurrect_key, IS(RESURRECTED), true),
	DAMAGE(end_final_read_early, IS(UNSEEN), false),
	DAMAGE(duplicate_record, IS(DUPLICATED), true),
	DAMAGE(reorder_records, IS(REORDERED), true),
	DAMAGE(move_record, IS(INCONSISTENT_OFFSET), true),
	DAMAGE(reuse_offset, IS(INCONSISTENT_OFFSET), true),
	DAMAGE(truncate_log, IS(LOST) | IS(INCONSISTENT_OFFSET), true),
	DAMAGE(skip_record, IS(SKIPPING_READ), true),
	DAMAGE(repeat_read, IS(NONMONOTONIC_READ), true),
	DAMAGE(read_refused_record, IS(ABORTED_READ), false),
	DAMAGE(read_aborted_record, IS(ABORTED_READ), false),
	DAMAGE(read_before_commit, IS(UNCOMMITTED_READ), false),
	DAMAGE(read_own_record, IS(UNCOMMITTED_READ), false),
	DAMAGE(tear_committed_transaction, IS(TORN_TXN) | IS(LOST), true),
	DAMAGE(tear_aborted_transaction, IS(TORN_TXN) | IS(ABORTED_READ), false),
	DAMAGE(close_cycle, IS(CYCLE), false),
	DAMAGE(process_twice, IS(PROCESSED_TWICE), true),
	DAMAGE(damage_content, IS(CORRUPT), false),
	DAMAGE(change_key, IS(CORRUPT), false),
	DAMAGE(leak_deleted_record, IS(CORRUPT), false),
	DAMAGE(invent_record, IS(NEVER_SENT), false),
	DAMAGE(regress_offset, IS(REGRESSED_OFFSET), true),
	DAMAGE(regress_to_earlier_commit, IS(REGRESSED_OFFSET), true),
	DAMAGE(expose_aborted_offset, IS(WRONG_OFFSET), false),
	DAMAGE(let_replicas_differ, IS(REPLICAS_DIFFER), false),
	DAMAGE(crash_node, IS(PROBLEM), false),
};

TEST(valid_histories_pass)
{
	for (uint64_t seed = 1; seed <= 200 && !test_failed(); seed++) {
		generate_history(seed);
		expect_result("valid", CHECK_PASSED, 0);
	}
}

TEST(each_damage_gives_exactly_its_anomalies)
{
	uint32_t covered = 0;

	for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
		covered |= damages[i].types;
		for (uint64_t seed = 1; seed <= 8 && !test_failed(); seed++) {
			generate_history(100 * i + seed);
			damages[i].apply();
			expect_result(damages[i].name, CHECK_FAILED, damages[i].types);
		}
		ADD(INFO, .name = STR("allow"), .text = STR("loss"));
		expect_result(damages[i].name,
			      damages[i].follows_from_loss ? CHECK_ALLOWED : CHECK_FAILED,
			      damages[i].types);
	}
	EXPECT_EQ(covered, (1u << N_LOG_ANOMALY_TYPES) - 1); /* chaos_queue_test.c has the rest */
}

TEST(the_start_of_a_valid_history_is_inconclusive)
{
	for (uint64_t seed = 1; seed <= 25; seed++) {
		generate_history(seed);
		w.n = seed == 1 ? 0 : seed == 2 ? w.n - 1 : draw(w.n);
		expect_result("cut", CHECK_INCONCLUSIVE, 0);
	}
}

TEST(a_history_that_proves_nothing_is_inconclusive)
{
	generate_history(1);
	drop(pick(HISTORY_READ_END, FINAL, PLAIN));
	expect_result("no final read", CHECK_INCONCLUSIVE, 0);
	generate_history(2);
	ADD(TOPIC, .topic = 9, .partition = 1, .name = STR("idle"));
	expect_result("an unread topic", CHECK_INCONCLUSIVE, 0);
	generate_history(3);
	drop(pick(HISTORY_TOPIC, 0, COMPACTED));
	expect_result("an undeclared topic", CHECK_INCONCLUSIVE, 0);
	generate_history(4);
	for (int i = 0; i < DELETED; i++)
		ADD(DELETE, .topic = i);
	expect_result("only deleted topics", CHECK_INCONCLUSIVE, 0);
	w.n = 0;
	ADD(END, .text = STR(""));
	expect_result("no records", CHECK_INCONCLUSIVE, 0);
}

TEST(the_settings_of_a_client_allow_some_anomalies)
{
	generate_history(1);
	duplicate_record();
	reorder_records();
	repeat_read();
	pick(HISTORY_CLIENT, PLAIN, 0)->flags = 0;
	pick(HISTORY_CLIENT, FINAL, 0)->flags |= HISTORY_MAY_REPEAT;
	expect_result("allowed", CHECK_PASSED,
		      IS(DUPLICATED) | IS(REORDERED) | IS(NONMONOTONIC_READ));
}

TEST(late_and_concurrent_operations_are_no_anomalies)
{
	generate_history(1);
	ADD(COMMIT, .name = STR("late"), .offset = 5, .outcome = HISTORY_UNKNOWN);
	ADD(COMMIT, .name = STR("late"), .offset = 9);
	ADD(OFFSET_FETCH, .name = STR("late"), .offset = 5);
	ADD(COMMIT, .name = STR("concurrent"), .offset = 5);
	ADD(COMMIT, .name = STR("concurrent"), .offset = 9, .began_us = w.now_us - 1);
	ADD(OFFSET_FETCH, .name = STR("concurrent"), .offset = 5);
	ADD(COMMIT, .name = STR("rewound"), .offset = 9);
	ADD(COMMIT, .name = STR("rewound"), .offset = 5);
	ADD(OFFSET_FETCH, .name = STR("rewound"), .offset = 5);
	struct history_event e = *append_record(DELETED, 0);

	e.topic = PLAIN; /* as if it had been created again */
	e.offset = w.ends[PLAIN][1];
	read_again(e, 0);
	expect_result("late", CHECK_PASSED, 0);
}

TEST(an_example_names_the_record_and_its_line)
{
	char wanted[200];

	generate_history(1);
	const struct history_event *send = append_record(PLAIN, 0);
	const struct check_result *r = check_history(false);

	snprintf(wanted, sizeof wanted,
		 "t-1: value %d was acknowledged at offset %d (line %d), and is not in the final "
		 "read",
		 (int)send->value, (int)send->offset, w.n);
	EXPECT_EQ(r->counts[ANOMALY_LOST], 1);
	EXPECT_Z(r->anomalies[0].examples[0], wanted);
	EXPECT_EQ(r->n_acknowledged + r->n_failed + r->n_rolled_back + r->n_unknown, w.value);
	free_checker();
}

static void add_fault(int number, const char *type, int64_t at_ms, int64_t end_ms)
{
	ADD(FAULT, .fault = number, .name = str_of(type))->at_us = at_ms * 1000;
	ADD(FAULT_END, .fault = number)->at_us = end_ms * 1000;
}

TEST(an_outage_belongs_to_the_latest_fault)
{
	static const int64_t outages_ms[] = { 691, 1991, 500, 19, 19 };

	memset(&w, 0, sizeof w);
	/* Partition 0 never fails, and must not hide the outages of partition 1. */
	for (int64_t ms = 10; ms <= 12000; ms += 10) {
		bool is_down = (ms > 500 && ms < 2000) || (ms > 3000 && ms < 3700) ||
			       (ms > 5000 && ms < 7500) || ms == 9500;

		for (int p = 0; p < 2; p++) {
			struct history_event *e =
				ADD(SEND, .partition = p, .value = ++w.value, .offset = -1,
				    .began_us = ms * 1000 - (ms % 100 ? 1000 : 9000));

			e->at_us = ms * 1000;
			e->outcome = p && is_down ? HISTORY_UNKNOWN : HISTORY_OK;
		}
	}
	add_fault(0, "kill", 3005, 3100);
	add_fault(1, "kill", 5005, 6000);
	add_fault(2, "pause", 7000, 7100);
	add_fault(3, "delay", 9000, 10000);
	add_fault(4, "pause", 9001, 10000);
	ADD(FAULT, .fault = 5, .name = STR("power"), .text = STR("needs root"),
	    .outcome = HISTORY_FAILED);
	const struct check_result *r = check_history(true);

	ASSERT(r->n_faults == 5 && r->n_injected == 3 && r->n_skipped == 1 && r->n_others == 1);
	for (size_t i = 0; i < r->n_faults; i++)
		EXPECT_EQ(r->faults[i].outage_us, outages_ms[i] * 1000);
	EXPECT_EQ(r->outage_us, 2491000);
	EXPECT(r->injected[0].count == 2 && r->injected[0].outage_us == 1991000);
	EXPECT_STR(r->skipped[0].reason, "needs root");
	EXPECT(r->others[0].at_us == 509000 && r->others[0].end_us == 2000000);
	EXPECT_EQ(r->timeline[1].n_ok, 20);
	EXPECT(r->timeline[1].p50_us >= 1000 && r->timeline[1].p50_us <= 1125);
	EXPECT(r->timeline[1].p99_us == 9000 && r->timeline[10].n_errors == 10);
	free_checker();
}

TEST(a_pause_of_the_producer_is_no_outage_but_a_slow_commit_is)
{
	memset(&w, 0, sizeof w);
	ADD(SEND, .value = 1, .txn = 1);
	w.now_us += 5000000;
	ADD(SEND, .value = 2, .txn = 1, .offset = 1);
	EXPECT_EQ(check_history(false)->outage_us, 999);
	ADD(TXN, .txn = 1)->at_us += 2000000;
	EXPECT_EQ(check_history(false)->outage_us, 2000999);
	free_checker();
}

TEST(the_start_up_is_no_outage_and_overlapping_outages_do_not_add_up)
{
	memset(&w, 0, sizeof w);
	ADD(SEND, .value = 1, .began_us = 1)->at_us = 3000000;
	ADD(SEND, .value = 2, .partition = 1, .began_us = 2000000)->at_us = 4500000;
	const struct check_result *r = check_history(false);

	ASSERT(r->n_others == 1);
	EXPECT_EQ(r->others[0].end_us - r->others[0].at_us, r->outage_us);
	ADD(INFO, .name = STR("start-up"))->at_us = 4000000;
	r = check_history(false);
	EXPECT(r->n_others == 0 && r->outage_us == 500000);
	free_checker();
}
