#include "common/env/descriptors.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { FEW = 50, MANY = 900 }; /* the usual soft limit is 1,024 */

static void open_descriptors(int *fds, int n)
{
	for (int i = 0; i < n; i++) {
		fds[i] = dup(STDERR_FILENO);
		EXPECT(fds[i] >= 0);
	}
}

TEST(descriptors_above_a_closed_one_count)
{
	int64_t counted = descriptors_count_open(), estimated = descriptors_estimate_open();
	int fds[FEW];

	open_descriptors(fds, FEW);
	for (int i = 0; i < FEW; i++) {
		EXPECT_EQ(descriptors_count_open() - counted, FEW - i);
		EXPECT_EQ(descriptors_estimate_open() - estimated, FEW - i);
		close(fds[i]);
	}
}

TEST(the_estimate_follows_descriptors_that_close_in_any_order)
{
	int64_t before = descriptors_estimate_open();
	struct prng prng;
	int fds[MANY];

	prng_seed(&prng, 1);
	open_descriptors(fds, MANY);
	EXPECT(llabs(descriptors_estimate_open() - before - MANY) <= MANY / 50);
	for (int n = MANY; n > 0;) {
		int *fd = &fds[prng_below(&prng, (uint64_t)n)];

		close(*fd);
		*fd = fds[--n];
		/* Five standard deviations of the sample when half are closed. */
		EXPECT(llabs(descriptors_estimate_open() - before - n) <= MANY / 5);
	}
}
