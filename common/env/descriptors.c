/* descriptors.c - see descriptors.h. */
#include "common/env/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"

/* The kernel assigns the lowest free number, so steps that grow with the number keep the error
 * small in proportion to the count. */
enum { STEP_DIVISOR = 64 };
enum { STATUS_BYTES = 1024 }; /* FDSize is among the first lines */

int64_t descriptors_count_open(void)
{
	struct stat st;

	if (stat("/proc/self/fd", &st) == 0 && st.st_size > 0)
		return st.st_size;
	return descriptors_estimate_open();
}

int64_t descriptors_get_bound(void)
{
	char text[STATUS_BYTES];
	int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
	int64_t limit = getdtablesize(), n_slots;
	struct str rest, line, key;

	if (fd < 0)
		return limit;
	rest = (struct str){ text, (size_t)i64_max(read(fd, text, sizeof(text)), 0) };
	close(fd);
	while (str_cut(&rest, '\n', &line) && rest.n > 0) /* the last line may be incomplete */
		if (str_cut(&line, ':', &key) && str_eq(key, STR("FDSize")) &&
		    !parse_i64(str_trim(line), &n_slots) && n_slots > 0)
			return i64_min(n_slots, limit);
	return limit;
}

int64_t descriptors_estimate_open(void)
{
	int64_t limit = descriptors_get_bound(), n_open = 0;

	for (int64_t fd = 0; fd < limit;) {
		int64_t step = i64_min(i64_max(fd / STEP_DIVISOR, 1), limit - fd);

		if (fcntl((int)fd, F_GETFD) >= 0)
			n_open += step;
		fd += step;
	}
	return n_open;
}

bool descriptors_is_reserved(int fd, enum descriptor_reserve reserve)
{
	struct rlimit r;

	return getrlimit(RLIMIT_NOFILE, &r) == 0 && (rlim_t)fd + (rlim_t)reserve >= r.rlim_cur;
}
