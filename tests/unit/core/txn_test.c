/* Stories of one transactional id: who may write with it, and how its transactions end. */
#include "broker/core/txn/txn.h"
#include "tests/lib/test.h"

#define TIMEOUT_MS 60000
#define NO_ID (-1)

struct tale {
	struct txn txn;
	int64_t fresh_id, now_ms;
	struct txn_answer last;
};

static void begin(struct tale *t)
{
	*t = (struct tale){ .fresh_id = 1000, .now_ms = 1 };
	txn_begin(&t->txn);
}

/* As the shell does: it writes, and asks again where that is the answer. */
static enum txn_verdict carry_out(struct tale *t, struct txn_answer a)
{
	t->last = a;
	if (a.verdict == TXN_WRITE || a.verdict == TXN_FENCE)
		txn_take(&t->txn, &a.next, a.last_epoch);
	return a.verdict;
}

static void complete(struct tale *t)
{
	struct txn_answer was = t->last;

	(void)carry_out(t, txn_complete(&t->txn, t->now_ms));
	t->last = was;
}

static enum kerr init_as(struct tale *t, int64_t id, int16_t epoch)
{
	struct txn_init in = {
		.producer_id = id, .epoch = epoch, .fresh_id = NO_ID, .timeout_ms = TIMEOUT_MS
	};

	for (;;) {
		switch (carry_out(t, txn_init_producer(&t->txn, &in, t->now_ms))) {
		case TXN_NEEDS_ID: in.fresh_id = t->fresh_id++; break;
		case TXN_FENCE:
		case TXN_LATER: complete(t); break;
		case TXN_WRITE:
		case TXN_DONE: return KERR_NONE;
		case TXN_EARLY:
		case TXN_REFUSED: return t->last.error;
		}
	}
}

static struct txn_who who(const struct tale *t, int16_t version)
{
	return (struct txn_who){ t->last.producer_id, t->last.epoch, version };
}

static enum kerr add(struct tale *t, const struct txn_who *who, int32_t partition)
{
	struct txn_answer was = t->last;
	bool has = txn_has(&t->txn, STR("t"), partition);
	enum txn_verdict v = carry_out(t, txn_add(&t->txn, who, has, t->now_ms));
	enum kerr e = v == TXN_REFUSED ? t->last.error : KERR_NONE;

	if (v == TXN_WRITE)
		txn_put(&t->txn, STR("t"), partition);
	t->last = was;
	return v == TXN_LATER ? KERR_CONCURRENT_TRANSACTIONS : e;
}

static enum kerr end(struct tale *t, const struct txn_who *who, bool commits)
{
	struct txn_answer was = t->last;
	struct txn_answer a = txn_end(&t->txn, who, commits, NO_ID, t->now_ms);

	if (a.verdict == TXN_NEEDS_ID)
		a = txn_end(&t->txn, who, commits, t->fresh_id++, t->now_ms);
	(void)carry_out(t, a);
	t->txn.was_early |= a.verdict == TXN_EARLY;
	if (a.error)
		t->last = was;
	if (a.verdict == TXN_LATER)
		return KERR_CONCURRENT_TRANSACTIONS;
	return a.error;
}

TEST(each_instance_of_a_client_has_an_epoch_of_its_own)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(init_as(&t, NO_ID, -1), KERR_NONE);
	EXPECT(t.last.producer_id == 1000 && t.last.epoch == 0);
	struct txn_who first = who(&t, 0);
	EXPECT_EQ(init_as(&t, NO_ID, -1), KERR_NONE);
	EXPECT(t.last.producer_id == 1000 && t.last.epoch == 1);
	EXPECT_EQ(add(&t, &first, 0), KERR_PRODUCER_FENCED);
	EXPECT_EQ(end(&t, &first, true), KERR_PRODUCER_FENCED);
	txn_fini(&t.txn);
}

TEST(a_successor_aborts_what_was_open)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	struct txn_who first = who(&t, 0);
	EXPECT_EQ(add(&t, &first, 3), KERR_NONE);
	EXPECT_EQ(init_as(&t, NO_ID, -1), KERR_NONE);
	EXPECT_EQ(t.txn.now.state, TXN_EMPTY);
	EXPECT_EQ(t.txn.n, 0);
	EXPECT_EQ(end(&t, &first, true), KERR_PRODUCER_FENCED);
	txn_fini(&t.txn);
}

TEST(a_predecessor_that_asks_for_an_epoch_changes_nothing)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	(void)init_as(&t, NO_ID, -1);
	struct txn_who second = who(&t, 0);
	EXPECT_EQ(add(&t, &second, 3), KERR_NONE);
	EXPECT_EQ(init_as(&t, 1000, 0), KERR_PRODUCER_FENCED);
	EXPECT_EQ(end(&t, &second, true), KERR_NONE);
	txn_fini(&t.txn);
}

TEST(what_was_decided_is_answered_alike_again)
{
	for (int16_t version = 0; version <= 2; version += 2)
		for (int commits = 0; commits < 2; commits++) {
			struct tale t;

			begin(&t);
			(void)init_as(&t, NO_ID, -1);
			struct txn_who me = who(&t, version);
			EXPECT_EQ(add(&t, &me, 0), KERR_NONE);
			EXPECT_EQ(end(&t, &me, commits), KERR_NONE);
			struct txn_answer first = t.last;
			EXPECT_EQ(end(&t, &me, commits), KERR_CONCURRENT_TRANSACTIONS);
			complete(&t);
			EXPECT_EQ(end(&t, &me, commits), KERR_NONE);
			EXPECT(t.last.producer_id == first.producer_id &&
			       t.last.epoch == first.epoch);
			if (version == 2 || commits == 0) /* version 0: to abort nothing is fine */
				EXPECT_EQ(end(&t, &me, !commits), version == 2 && !commits
									  ? KERR_PRODUCER_FENCED
									  : KERR_INVALID_TXN_STATE);
			txn_fini(&t.txn);
		}
}

TEST(what_a_successor_has_ended_is_not_told_to_its_predecessor)
{
	for (int16_t version = 0; version <= 2; version += 2) {
		struct tale t;

		begin(&t);
		(void)init_as(&t, NO_ID, -1);
		struct txn_who old = who(&t, 2);
		(void)init_as(&t, NO_ID, -1);
		struct txn_who successor = who(&t, version);
		EXPECT_EQ(add(&t, &successor, 0), KERR_NONE);
		EXPECT_EQ(end(&t, &successor, false), KERR_NONE);
		complete(&t);
		EXPECT_EQ(end(&t, &old, false), KERR_PRODUCER_FENCED);
		txn_fini(&t.txn);
	}
}

TEST(in_the_second_generation_every_transaction_has_its_epoch)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	for (int16_t i = 0; i < 5; i++) {
		struct txn_who me = who(&t, 2);
		EXPECT_EQ(me.epoch, i);
		EXPECT_EQ(add(&t, &me, 0), KERR_NONE);
		EXPECT_EQ(end(&t, &me, i % 2), KERR_NONE);
		complete(&t);
		EXPECT_EQ(add(&t, &me, 0), KERR_PRODUCER_FENCED); /* a late batch of it */
	}
	txn_fini(&t.txn);
}

TEST(an_epoch_that_runs_out_becomes_a_new_producer)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	t.txn.now.epoch = t.last.epoch = TXN_EPOCH_LAST - 1;
	for (int i = 0; i < 3; i++) {
		struct txn_who me = who(&t, 2);
		EXPECT(me.epoch <= TXN_EPOCH_LAST);
		EXPECT_EQ(add(&t, &me, 0), KERR_NONE);
		EXPECT_EQ(end(&t, &me, true), KERR_NONE);
		complete(&t);
		EXPECT_EQ(end(&t, &me, true), KERR_NONE); /* its answer was lost */
	}
	EXPECT(t.last.producer_id == 1001 && t.last.epoch == 1);
	txn_fini(&t.txn);
}

TEST(to_abort_nothing_is_no_error)
{
	for (int16_t version = 0; version <= 2; version += 2) {
		struct tale t;

		begin(&t);
		(void)init_as(&t, NO_ID, -1);
		struct txn_who me = who(&t, version);
		t.txn.was_early = true;
		EXPECT_EQ(end(&t, &me, true), KERR_INVALID_TXN_STATE);
		EXPECT_EQ(end(&t, &me, false), KERR_NONE);
		txn_fini(&t.txn);
	}
}

TEST(a_lost_answer_to_init_is_given_again)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	EXPECT_EQ(init_as(&t, 1000, 0), KERR_NONE);
	EXPECT_EQ(t.last.epoch, 1);
	EXPECT_EQ(init_as(&t, 1000, 0), KERR_NONE);
	EXPECT_EQ(t.last.epoch, 1);
	EXPECT_EQ(init_as(&t, 999, 0), KERR_PRODUCER_FENCED);
	txn_fini(&t.txn);
}

TEST(who_is_silent_for_too_long_is_fenced)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	struct txn_who me = who(&t, 0);
	(void)add(&t, &me, 0);
	EXPECT_EQ(txn_time_out(&t.txn, t.now_ms + TIMEOUT_MS).verdict, TXN_DONE);
	EXPECT_EQ(carry_out(&t, txn_time_out(&t.txn, t.now_ms + TIMEOUT_MS + 1)), TXN_FENCE);
	EXPECT_EQ(t.txn.now.state, TXN_PREPARE_ABORT);
	complete(&t);
	EXPECT_EQ(end(&t, &me, true), KERR_PRODUCER_FENCED);
	txn_fini(&t.txn);
}

TEST(only_an_open_transaction_lets_records_in)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	struct txn_who me = who(&t, 0);
	EXPECT_EQ(txn_verify(&t.txn, &me, false).error, KERR_TRANSACTION_ABORTABLE);
	(void)add(&t, &me, 0);
	EXPECT_EQ(txn_verify(&t.txn, &me, true).verdict, TXN_DONE);
	EXPECT_EQ(txn_verify(&t.txn, &me, false).error, KERR_TRANSACTION_ABORTABLE);
	(void)end(&t, &me, true);
	EXPECT_EQ(txn_verify(&t.txn, &me, true).error, KERR_TRANSACTION_ABORTABLE);
	txn_fini(&t.txn);
}

TEST(partitions_are_there_once)
{
	struct txn t;

	txn_begin(&t);
	for (int32_t i = 0; i < 100; i++)
		txn_put(&t, i % 2 ? STR("ab") : STR("a"), i * 37 % 50);
	EXPECT_EQ(t.n, 50);
	for (int32_t i = 1; i < t.n; i++)
		EXPECT(str_cmp(t.v[i - 1].topic, t.v[i].topic) < 0 ||
		       t.v[i - 1].number < t.v[i].number);
	for (int32_t i = 0; i < 100; i++)
		txn_drop(&t, i % 2 ? STR("ab") : STR("a"), i * 37 % 50);
	EXPECT_EQ(t.n, 0);
	txn_fini(&t);
}

TEST(a_commit_behind_the_timeout_is_told_what_applications_recover_from)
{
	for (int16_t version = 0; version <= 2; version += 2) {
		struct tale t;

		begin(&t);
		(void)init_as(&t, NO_ID, -1);
		struct txn_who me = who(&t, version);
		EXPECT_EQ(add(&t, &me, 0), KERR_NONE);
		EXPECT_EQ(carry_out(&t, txn_time_out(&t.txn, 2 * TIMEOUT_MS)), TXN_FENCE);
		EXPECT_EQ(end(&t, &me, true), KERR_PRODUCER_FENCED);
		complete(&t);
		EXPECT_EQ(end(&t, &me, true), KERR_PRODUCER_FENCED);
		txn_fini(&t.txn);
	}
}

TEST(a_commit_that_overtook_its_batches_may_come_again_once)
{
	struct tale t;

	begin(&t);
	(void)init_as(&t, NO_ID, -1);
	struct txn_who me = who(&t, 2);
	EXPECT_EQ(end(&t, &me, true), KERR_COORDINATOR_LOAD_IN_PROGRESS);
	EXPECT_EQ(add(&t, &me, 0), KERR_NONE);
	EXPECT_EQ(end(&t, &me, true), KERR_NONE);
	complete(&t);
	me = who(&t, 2);
	EXPECT_EQ(end(&t, &me, true), KERR_COORDINATOR_LOAD_IN_PROGRESS);
	EXPECT_EQ(end(&t, &me, true), KERR_INVALID_TXN_STATE);
	txn_fini(&t.txn);
}
