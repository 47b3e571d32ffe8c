/* What readers of committed data may see: against a log of transactions that is searched
 * plainly. */
#include "broker/core/partition/aborted_txns.h"
#include "broker/core/partition/producer.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

#define OFFSETS 400
#define PRODUCERS 6

struct entry {
	int64_t producer;
	enum { DATA, COMMIT, ABORT } what;
};

static struct producer_append at(int64_t offset, const struct entry *e, int32_t seq)
{
	bool is_marker = e->what != DATA;

	return (struct producer_append){ .id = e->producer,
					 .first_seq = is_marker ? -1 : seq,
					 .last_seq = is_marker ? -1 : seq,
					 .first_offset = offset,
					 .last_offset = offset,
					 .is_transactional = true,
					 .is_control = is_marker,
					 .is_abort = e->what == ABORT };
}

/* The first record of a transaction whose marker is not below the high watermark. */
static int64_t plainly(const struct entry *log, int64_t end, int64_t high_watermark)
{
	for (int64_t i = 0; i < high_watermark; i++) {
		bool is_decided = log[i].what != DATA;
		for (int64_t j = i + 1; j < end && j < high_watermark && !is_decided; j++)
			is_decided = log[j].producer == log[i].producer && log[j].what != DATA;
		if (!is_decided)
			return i;
	}
	return high_watermark;
}

static int64_t last_stable(const struct producers *p, int64_t high_watermark)
{
	int64_t first = unstable_first(&p->unstable, high_watermark);

	return first < 0 || first > high_watermark ? high_watermark : first;
}

TEST(the_last_stable_offset_is_where_nothing_is_decided)
{
	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct entry log[OFFSETS];
		int32_t seq[PRODUCERS] = { 0 };
		struct producers p;
		struct prng r;
		int64_t hw = 0;

		prng_seed(&r, seed);
		producers_init(&p, seed);
		for (int64_t i = 0; i < OFFSETS; i++) {
			int64_t id = (int64_t)prng_below(&r, PRODUCERS);
			bool is_open = producers_find(&p, id) &&
				       producers_find(&p, id)->txn_first_offset >= 0;
			log[i].producer = id;
			log[i].what = DATA;
			if (is_open && prng_below(&r, 4) == 0)
				log[i].what = prng_below(&r, 2) ? COMMIT : ABORT;
			struct producer_append a = at(i, &log[i], seq[id]);
			seq[id] += log[i].what == DATA;
			producers_note(&p, &a);
			hw += (int64_t)prng_below(&r, (uint64_t)(i + 2 - hw));
			if (prng_below(&r, 3) == 0)
				unstable_committed(&p.unstable, hw);
			EXPECT_EQ(last_stable(&p, hw), plainly(log, i + 1, hw));
		}
		producers_fini(&p);
	}
}

TEST(a_reader_is_told_of_every_aborted_transaction_in_its_range)
{
	struct aborted a = { 0 };
	int32_t first;

	aborted_add(&a, &(struct aborted_txn){ 1, 0, 9, 4 }); /* another is open from 4 on */
	aborted_add(&a, &(struct aborted_txn){ 2, 4, 19, 20 });
	aborted_add(&a, &(struct aborted_txn){ 3, 30, 39, 40 });
	aborted_add(&a, &(struct aborted_txn){ 3, 30, 39, 40 });
	EXPECT_EQ(a.n, 3);
	EXPECT_EQ(aborted_within(&a, 0, 4, &first), 1);
	EXPECT_EQ(aborted_within(&a, 0, 5, &first), 2);
	EXPECT_EQ(aborted_within(&a, 10, 40, &first), 2);
	EXPECT_EQ(first, 1);
	EXPECT_EQ(aborted_within(&a, 40, 50, &first), 0);
	aborted_cut(&a, 39);
	EXPECT_EQ(a.n, 2);
	aborted_raise_start(&a, 10);
	EXPECT(a.n == 1 && a.v[0].producer_id == 2);
	aborted_fini(&a);
}
