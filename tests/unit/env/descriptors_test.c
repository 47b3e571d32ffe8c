#include "common/env/descriptors.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { FEW = 50, MANY = 900 }; /* the usual soft limit is 1,024 */

static int highest_probed_fd = -1;

/* Replaces the C library's function in this program, to observe the probes. */
int fcntl(int fd, int command, ...)
{
	long argument = 0;
	va_list arguments;

	if (command == F_GETFD) {
		highest_probed_fd = (int)i64_max(highest_probed_fd, fd);
	} else {
		va_start(arguments, command);
		argument = va_arg(arguments, long);
		va_end(arguments);
	}
	return (int)syscall(SYS_fcntl, fd, command, argument);
}

static void open_descriptors(int *fds, int n)
{
	for (int i = 0; i < n; i++) {
		fds[i] = dup(STDERR_FILENO);
		EXPECT(fds[i] >= 0);
	}
}

TEST(the_bound_follows_the_descriptor_table)
{
	int64_t bound = descriptors_get_bound();
	int fd = fcntl(STDERR_FILENO, F_DUPFD, (int)bound);

	EXPECT(bound < getdtablesize());
	EXPECT(fd >= bound);
	EXPECT(descriptors_get_bound() > fd);
	close(fd);
}

TEST(the_estimate_probes_nothing_beyond_the_bound)
{
	highest_probed_fd = -1;
	EXPECT(descriptors_estimate_open() > 0);
	EXPECT(highest_probed_fd >= STDERR_FILENO);
	EXPECT(highest_probed_fd < descriptors_get_bound());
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

TEST(the_estimate_works_when_no_descriptor_is_left)
{
	int fds[FEW], n = 0;
	struct rlimit before;
	int64_t estimated;

	EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
	EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ FEW, before.rlim_max }), 0);
	while (n < FEW && (fds[n] = dup(STDERR_FILENO)) >= 0)
		n++;
	estimated = descriptors_estimate_open();
	while (n > 0)
		close(fds[--n]);
	EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
	EXPECT_EQ(estimated, FEW);
}
