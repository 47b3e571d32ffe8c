#include "broker/core/partition/producer.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

#define IDS 3
#define BATCHES 40

static struct producer_append batch_of(int64_t id, int16_t epoch, int32_t seq, int64_t offset)
{
	return (struct producer_append){ .id = id,
					 .epoch = epoch,
					 .first_seq = seq,
					 .last_seq = seq,
					 .first_offset = offset,
					 .last_offset = offset,
					 .timestamp_ms = 1000 + offset };
}

static void put(struct producers *p, struct producer_append a)
{
	producers_note(p, &a);
}

static bool equal(const struct producers *a, const struct producers *b)
{
	if (producers_count(a) != producers_count(b))
		return false;
	MAP_FOR (slot, &a->by_id) {
		const struct producer_entry *x = slot->value, *y = producers_find(b, x->id);
		struct producer_batch v[PRODUCER_WINDOW + 1], w[PRODUCER_WINDOW + 1];
		int n;

		if (!y || x->epoch != y->epoch || x->last_timestamp_ms != y->last_timestamp_ms)
			return false;
		n = producer_batches(x, v);
		if (producer_batches(y, w) != n || memcmp(v, w, (size_t)n * sizeof(v[0])) != 0)
			return false;
	}
	return true;
}

/* A log, written at random: what each batch is. */
static void write(struct prng *r, struct producer_append log[BATCHES])
{
	int32_t seq[IDS] = { 0 };
	int16_t epoch[IDS] = { 0 };

	for (int i = 0; i < BATCHES; i++) {
		int id = (int)prng_below(r, IDS);

		if (prng_chance(r, 1, 10)) {
			epoch[id]++;
			seq[id] = 0;
		}
		if (prng_chance(r, 1, 15))
			seq[id] += 7; /* behind an unclean election */
		log[i] = batch_of(id, epoch[id], seq[id]++, i);
	}
}

static void note_all(struct producers *p, const struct producer_append *log, int from, int to)
{
	producers_init(p, 9);
	for (int i = from; i < to; i++)
		producers_note(p, &log[i]);
}

/* One saw the log from its beginning up to a moment, the other from some point before that moment
 * on: together they know what who saw all of it knows. */
TEST(what_a_leader_knew_and_what_was_fetched_since_is_all)
{
	struct prng r;

	prng_seed(&r, 5);
	for (int run = 0; run < 2000; run++) {
		struct producer_append log[BATCHES];
		struct producers all, leader, own;
		int at = (int)prng_below(&r, BATCHES), from = (int)prng_below(&r, (uint64_t)at + 1);

		write(&r, log);
		note_all(&all, log, 0, BATCHES);
		note_all(&leader, log, 0, at);
		note_all(&own, log, from, BATCHES);
		producers_merge(&own, &leader);
		if (!equal(&own, &all))
			FAIL("run %d: from %d, told at %d", run, from, at);
		producers_merge(&own, &leader);
		EXPECT(equal(&own, &all)); /* told twice */
		producers_fini(&all);
		producers_fini(&leader);
		producers_fini(&own);
	}
}

/* The log is cut at `end`.  What was known is right or forgotten, never of a batch that is gone. */
TEST(what_is_known_after_a_cut_is_true)
{
	struct prng r;
	int n_known = 0;

	prng_seed(&r, 6);
	for (int run = 0; run < 2000; run++) {
		struct producer_append log[BATCHES];
		struct producers p, want;
		int end = (int)prng_below(&r, BATCHES);

		write(&r, log);
		note_all(&p, log, 0, BATCHES);
		note_all(&want, log, 0, end);
		producers_cut(&p, end);
		MAP_FOR (slot, &p.by_id) {
			const struct producer_entry *e = slot->value;
			const struct producer_entry *w = producers_find(&want, e->id);

			n_known++;
			if (!EXPECT(w != NULL))
				return;
			EXPECT_EQ(e->epoch, w->epoch);
			EXPECT_EQ(e->batches[e->n - 1].last_offset,
				  w->batches[w->n - 1].last_offset);
		}
		producers_merge(&p, &want);
		for (int64_t id = 0; id < IDS; id++)
			EXPECT((producers_find(&p, id) != NULL) ==
			       (producers_find(&want, id) != NULL));
		producers_fini(&p);
		producers_fini(&want);
	}
	EXPECT(n_known > 1000);
}

TEST(a_later_epoch_wins_on_either_side)
{
	struct producers p, q;

	producers_init(&p, 1);
	producers_init(&q, 1);
	put(&p, batch_of(1, 3, 0, 50));
	put(&p, batch_of(2, 1, 7, 10));
	put(&q, batch_of(1, 2, 9, 40));
	put(&q, batch_of(2, 2, 0, 20));
	producers_merge(&p, &q);
	EXPECT_EQ(producers_find(&p, 1)->epoch, 3);
	EXPECT_EQ(producers_find(&p, 2)->epoch, 2);
	EXPECT_EQ(producers_find(&p, 2)->batches[0].last_offset, 20);
	producers_fini(&p);
	producers_fini(&q);
}

TEST(pieces_by_id_are_the_whole)
{
	const struct producer_entry *rows[7];
	struct producers p;
	int64_t from = 0;
	int32_t n, seen = 0;

	producers_init(&p, 4);
	for (int64_t i = 0; i < 100; i++)
		put(&p, batch_of(i * 37 % 101, 0, 0, i));
	do {
		n = producers_rows(&p, from, rows, 7);
		for (int32_t i = 0; i < n; i++) {
			EXPECT(rows[i]->id >= from);
			from = rows[i]->id + 1;
			seen++;
		}
	} while (n == 7);
	EXPECT_EQ(seen, 100);
	producers_fini(&p);
}

/* Transactions of one epoch.  A follower may begin behind all batches of one and see its marker. */
TEST(a_merge_reopens_no_transaction_that_has_ended)
{
	struct prng r;

	prng_seed(&r, 7);
	for (int run = 0; run < 2000; run++) {
		struct producer_append log[BATCHES];
		struct producers all, leader, own;
		int at = (int)prng_below(&r, BATCHES), from = (int)prng_below(&r, (uint64_t)at + 1);
		int32_t seq[IDS] = { 0 };

		for (int i = 0; i < BATCHES; i++) {
			int id = (int)prng_below(&r, IDS);
			bool is_marker = prng_chance(&r, 1, 3);

			log[i] = batch_of(id, 0, is_marker ? -1 : seq[id]++, i);
			log[i].is_transactional = true;
			log[i].is_control = is_marker;
		}
		note_all(&all, log, 0, BATCHES);
		note_all(&leader, log, 0, at);
		note_all(&own, log, from, BATCHES);
		producers_merge(&own, &leader);
		MAP_FOR (slot, &all.by_id) {
			const struct producer_entry *want = slot->value;

			EXPECT_EQ(producers_find(&own, want->id)->txn_first_offset >= 0,
				  want->txn_first_offset >= 0);
		}
		EXPECT_EQ(producers_first_open(&own) >= 0, producers_first_open(&all) >= 0);
		producers_fini(&all);
		producers_fini(&leader);
		producers_fini(&own);
	}
}
