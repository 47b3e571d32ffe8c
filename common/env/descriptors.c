/* descriptors.c - see descriptors.h. */
#include "common/env/descriptors.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/base.h"

/* The kernel assigns the lowest free number, so steps that grow with the number keep the error
 * small in proportion to the count. */
enum { STEP_DIVISOR = 64 };

int64_t descriptors_count_open(void)
{
	struct stat st;

	if (stat("/proc/self/fd", &st) == 0 && st.st_size > 0)
		return st.st_size;
	return descriptors_estimate_open();
}

int64_t descriptors_estimate_open(void)
{
	int64_t limit = getdtablesize(), n_open = 0;

	for (int64_t fd = 0; fd < limit;) {
		int64_t step = i64_min(i64_max(fd / STEP_DIVISOR, 1), limit - fd);

		if (fcntl((int)fd, F_GETFD) >= 0)
			n_open += step;
		fd += step;
	}
	return n_open;
}
