/* slow_syncs.c - a library for LD_PRELOAD that delays syncs, as a slow disk does.
 *
 * SLOW_SYNCS names a file.  While it exists, each sync waits, and appends "+ PID PATH" to it at its
 * start and "- PID PATH" at its end. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_US 50000
#define PATH_BYTES 1024

static int sync_slowly(long call, int fd)
{
	const char *name = getenv("SLOW_SYNCS");
	int log = name ? open(name, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
	char link[64], path[PATH_BYTES] = "";

	if (log >= 0) {
		snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
		(void)!readlink(link, path, sizeof(path) - 1);
		dprintf(log, "+ %d %s\n", getpid(), path);
		usleep(DELAY_US);
		dprintf(log, "- %d %s\n", getpid(), path);
		close(log);
	}
	return (int)syscall(call, fd);
}

int fsync(int fd)
{
	return sync_slowly(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return sync_slowly(SYS_fdatasync, fd);
}

int syncfs(int fd)
{
	return sync_slowly(SYS_syncfs, fd);
}
