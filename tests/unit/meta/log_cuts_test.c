/* The bounded list of cuts, against a list that forgets nothing. */
#include "common/meta/log_cuts.h"

#include "common/base/prng.h"
#include "common/meta/mirrors.h"
#include "tests/lib/image_compare.h"
#include "tests/lib/test.h"

enum { WALKS = 200, EPOCHS = 40 };

TEST(no_position_stays_above_a_later_cut_and_recent_ones_are_exact)
{
	struct prng prng;

	prng_seed(&prng, 1);
	for (int walk = 0; walk < WALKS; walk++) {
		struct log_cuts cuts = { .n = 0 }, read = { .n = 0 };
		int64_t all[EPOCHS] = { 0 };

		for (int32_t now = 1; now < EPOCHS; now++) {
			int64_t exact = INT64_MAX;
			Weir__LogCuts m;

			all[now] = i64_max(all[now - 1] + (int64_t)(prng_u64(&prng) % 30) - 10, 0);
			log_cuts_add(&cuts, now, all[now], now);
			for (int32_t epoch = now; epoch >= 0; epoch--) {
				int64_t got = log_cuts_lower(&cuts, epoch, INT64_MAX);

				EXPECT(now - epoch < LOG_CUTS_MAX ? got == exact : got <= exact);
				exact = i64_min(exact, all[epoch]);
			}
			m = log_cuts_make_message(&cuts);
			EXPECT(log_cuts_read(&read, &m) && log_cuts_equal(&read, &cuts));
		}
	}
}

TEST(repeated_cuts_of_an_idle_log_push_out_no_other)
{
	struct log_cuts cuts = { .n = 0 };

	for (int32_t epoch = 1; epoch < EPOCHS; epoch++)
		log_cuts_add(&cuts, epoch, epoch == 1 ? 10 : 50, 0);
	EXPECT_EQ(log_cuts_lower(&cuts, 0, 40), 10);
	EXPECT_EQ(log_cuts_lower(&cuts, 1, 40), 40);
}

TEST(malformed_messages_are_refused)
{
	struct log_cuts falling = { .n = 2, .epochs = { 2, 1 } }, read = { .n = 0 };
	Weir__LogCuts m = log_cuts_make_message(&falling);

	EXPECT(!log_cuts_read(&read, &m));
	m.n_epochs = 1;
	EXPECT(!log_cuts_read(&read, &m));
	m.n_epochs = m.n_offsets = LOG_CUTS_MAX + 1;
	EXPECT(!log_cuts_read(&read, &m));
	EXPECT_EQ(read.n, 0);
}

TEST(a_position_is_not_lowered_into_the_offsets_that_a_mirror_has_vacated)
{
	struct image_partition p = {
		.mirroring = { .is_copy = true, .truncate_offset = 4, .source_start = 10 }
	};

	log_cuts_add(&p.cuts, 2, 3, 0);
	log_cuts_add(&p.cuts, 5, 4, 0);
	EXPECT_EQ(mirror_lower_position(&p, 2, 15), 10);
	EXPECT_EQ(mirror_lower_position(&p, 2, 7), 7);
	EXPECT_EQ(mirror_lower_position(&p, 5, 15), 15);
	EXPECT_EQ(mirror_lower_position(&p, 1, 15), 3); /* the copy has kept that record */
	p.mirroring.is_copy = false;
	p.mirroring.copied_end = 4; /* after a failover, new records have those offsets */
	EXPECT_EQ(mirror_lower_position(&p, 2, 15), 4);
}
