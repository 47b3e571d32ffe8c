#include "broker/core/request/shard_affinity.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

static int count_requests_to_move(struct shard_affinity *a, int32_t shard)
{
	int n = 1;

	while (n < 1000 && !shard_affinity_note_request(a, shard))
		n++;
	return n;
}

TEST(a_connection_follows_a_lasting_change_of_its_shard)
{
	for (int32_t first = 0; first < 2; first++) {
		struct shard_affinity a = { 0 };

		EXPECT_EQ(count_requests_to_move(&a, first), AFFINITY_FIRST_RUN);
		EXPECT_EQ(count_requests_to_move(&a, 2), AFFINITY_LATER_RUN);
		EXPECT_EQ(count_requests_to_move(&a, first), AFFINITY_LATER_RUN);
	}
}

TEST(random_keys_move_a_connection_at_most_once)
{
	for (uint64_t seed = 1; seed < 100; seed++) {
		struct shard_affinity a = { 0 };
		int32_t home = 0, n_moves = 0;
		struct prng prng;

		prng_seed(&prng, seed);
		for (int i = 0; i < 20000; i++) {
			int32_t shard = prng_below(&prng, 100) < seed; /* every skew */

			if (shard_affinity_note_request(&a, shard) && shard != home) {
				home = shard;
				n_moves++;
			}
		}
		EXPECT(n_moves <= 1);
		EXPECT(seed < 95 || home == 1);
	}
}
