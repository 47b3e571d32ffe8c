/* shifted_clock.c - preloaded into a server: its wall clock is ahead by the seconds that the file
 * $SHIFTED_CLOCK holds, as eight bytes.  It uses system calls only, because a sanitizer reads the
 * clock before malloc works. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *t)
{
	long result = syscall(SYS_clock_gettime, clock, t), fd;
	const char *path = clock == CLOCK_REALTIME ? getenv("SHIFTED_CLOCK") : NULL;
	int64_t seconds = 0;

	if (result != 0 || !path || (fd = syscall(SYS_openat, AT_FDCWD, path, O_RDONLY)) < 0)
		return (int)result;
	if (syscall(SYS_read, fd, &seconds, sizeof(seconds)) == (long)sizeof(seconds))
		t->tv_sec += seconds;
	syscall(SYS_close, fd);
	return 0;
}
