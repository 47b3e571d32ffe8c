/* Random histories of one transactional id: no transaction is given the outcome of another. */
#include "broker/core/txn/txn_history.h"

#include "broker/core/txn/txn.h"
#include "common/base/prng.h"
#include "common/meta/image.h"
#include "tests/lib/test.h"

#define TXNS 12
#define PRODUCER 5

struct world {
	struct txn txn;
	struct txn_history history;
	struct image *image; /* empty: every topic is deleted */
	struct txn_position at[TXNS];
	enum txn_outcome truth[TXNS];
	int n;
};

static void take_answer(struct world *w, struct txn_answer a)
{
	txn_history_note_next(&w->history, &w->txn, &a.next);
	txn_take(&w->txn, &a.next, a.last_epoch);
}

static void check_outcomes(const struct world *w)
{
	for (int i = 0; i < w->n; i++) {
		enum txn_outcome got =
			txn_history_find_outcome(&w->history, &w->txn, w->image, &w->at[i], -1);
		bool is_last_in_partition = true;

		for (int k = i + 1; k < w->n; k++)
			is_last_in_partition &= w->at[k].partition != w->at[i].partition;
		if (is_last_in_partition || got == TXN_OUTCOME_COMMITTED)
			EXPECT_EQ(got, w->truth[i]);
	}
}

static void run_transaction(struct world *w, struct prng *prng, int16_t version)
{
	struct txn_who producer = { PRODUCER, w->txn.now.epoch, version };
	int i = w->n++;
	bool commits = prng_chance(prng, 3, 4);

	w->at[i] = (struct txn_position){ .producer_id = PRODUCER,
					  .epoch = producer.epoch,
					  .offset = i,
					  .partition = (int32_t)prng_below(prng, 3) };
	take_answer(w, txn_add(&w->txn, &producer, false, w->n));
	txn_history_note_start(&w->history, &w->at[i]);
	w->truth[i] = TXN_OUTCOME_PENDING;
	check_outcomes(w);
	if (!commits && prng_chance(prng, 1, 2))
		take_answer(w, txn_time_out(&w->txn, w->n + 1));
	else
		take_answer(w, txn_end(&w->txn, &producer, commits, -1, w->n));
	w->truth[i] = commits ? TXN_OUTCOME_COMMITTED : TXN_OUTCOME_NO_COMMIT;
	check_outcomes(w);
	txn_history_note_end(&w->history, &w->txn, w->image, TXNS);
	take_answer(w, txn_complete(&w->txn, w->n));
	check_outcomes(w);
}

TEST(the_last_outcome_in_a_deleted_partition_is_exact_and_no_abort_becomes_a_commit)
{
	for (uint64_t seed = 0; seed < 400; seed++) {
		struct txn_init init = { .producer_id = -1, .epoch = -1, .fresh_id = PRODUCER };
		struct world w = { .image = image_new() };
		struct prng prng;

		prng_seed(&prng, seed);
		txn_begin(&w.txn);
		txn_history_reset(&w.history, &w.txn.now);
		take_answer(&w, txn_init_producer(&w.txn, &init, 0));
		while (w.n < TXNS)
			run_transaction(&w, &prng, seed % 2 ? 2 : 0);
		txn_history_reset(&w.history, &w.txn.now);
		for (int i = 0; i < TXNS; i++)
			EXPECT_EQ(
				txn_history_find_outcome(&w.history, &w.txn, w.image, &w.at[i], -1),
				TXN_OUTCOME_NO_COMMIT);
		txn_fini(&w.txn);
		image_put(w.image);
	}
}

TEST(a_lost_history_lets_no_open_transaction_adopt_an_earlier_one)
{
	struct txn_init init = { .producer_id = -1, .epoch = -1, .fresh_id = PRODUCER };
	struct txn_position earlier = { .producer_id = PRODUCER };
	struct world w = { .image = image_new() };

	txn_begin(&w.txn);
	take_answer(&w, txn_init_producer(&w.txn, &init, 0));
	take_answer(&w, txn_add(&w.txn, &(struct txn_who){ PRODUCER, 0, 0 }, false, 1));
	txn_history_reset(&w.history, &w.txn.now);
	EXPECT_EQ(txn_history_find_outcome(&w.history, &w.txn, w.image, &earlier, -1),
		  TXN_OUTCOME_AMBIGUOUS);
	take_answer(&w, txn_force_abort(&w.txn, 2));
	take_answer(&w, txn_complete(&w.txn, 2));
	EXPECT_EQ(txn_history_find_outcome(&w.history, &w.txn, w.image, &earlier, 1),
		  TXN_OUTCOME_NO_COMMIT);
	txn_fini(&w.txn);
	image_put(w.image);
}
