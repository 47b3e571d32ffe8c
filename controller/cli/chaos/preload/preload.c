/* preload.c - the library that a chaos run preloads into its nodes; see preload_control.h.
 *
 * It is built as a shared object and embedded in weir.  It makes system calls itself, because a
 * sanitizer reads the clock before dlsym works. */
#include "controller/cli/chaos/preload_control.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define DELAY_STEP_MS 10

static struct preload_control *control;
static struct preload_node *self;
static int (*next_clock_gettime)(clockid_t, struct timespec *);
static int (*next_statvfs)(const char *, struct statvfs *);
static typeof(getaddrinfo) *next_getaddrinfo;

__attribute__((constructor)) static void attach_control(void)
{
	const char *fd_text = getenv(PRELOAD_FD_VARIABLE), *node = getenv(PRELOAD_NODE_VARIABLE);
	void *memory;
	int fd;

	*(void **)&next_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
	*(void **)&next_statvfs = dlsym(RTLD_NEXT, "statvfs");
	*(void **)&next_getaddrinfo = dlsym(RTLD_NEXT, "getaddrinfo");
	if (!fd_text || !node)
		return;
	fd = (int)strtol(fd_text, NULL, 10);
	memory = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED)
		return;
	control = memory;
	self = &control->nodes[strtoul(node, NULL, 10) % PRELOAD_NODES_MAX];
	self->is_loaded = true;
}

/* The delay is read again after each step, so that the end of a fault releases waiting calls. */
static void wait_for_delay(const _Atomic int32_t *delay_ms)
{
	for (int64_t waited_ms = 0; waited_ms < *delay_ms; waited_ms += DELAY_STEP_MS)
		nanosleep(&(struct timespec){ .tv_nsec = DELAY_STEP_MS * 1000000L }, NULL);
}

/* ---- the wall clock -------------------------------------------------------------------------- */

int clock_gettime(clockid_t clock, struct timespec *now)
{
	int result = next_clock_gettime ? next_clock_gettime(clock, now)
					: (int)syscall(SYS_clock_gettime, clock, now);

	if (result == 0 && self && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
		now->tv_sec += self->clock_shift_s;
	return result;
}

time_t time(time_t *out)
{
	struct timespec now = { 0 };

	clock_gettime(CLOCK_REALTIME, &now);
	if (out)
		*out = now.tv_sec;
	return now.tv_sec;
}

/* ---- connections to other nodes -------------------------------------------------------------- */

/* With SO_REUSEADDR, bind fails only if a socket listens there, and does not hinder one. */
static bool is_listening(const struct sockaddr_in *address)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
	bool is_bound;

	if (fd < 0)
		return true;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	is_bound = syscall(SYS_bind, fd, address, sizeof(*address)) != 0;
	close(fd);
	return is_bound;
}

/* A node that is down must refuse connections, which the proxy would accept. */
static uint16_t find_proxy_port(const struct sockaddr_in *to)
{
	for (int i = 0; to->sin_addr.s_addr == htonl(INADDR_LOOPBACK) && i < control->n_nodes; i++)
		if (control->nodes[i].proxy_port && htons(control->nodes[i].port) == to->sin_port)
			return is_listening(to) ? control->nodes[i].proxy_port : 0;
	return 0;
}

/* With _GNU_SOURCE, the C library declares the address of connect as a union. */
int connect_through_proxy(int fd, const struct sockaddr_in *to, socklen_t n) __asm__("connect");
int connect_through_proxy(int fd, const struct sockaddr_in *to, socklen_t n)
{
	struct sockaddr_in from = { .sin_family = AF_INET }, proxy;
	uint16_t port =
		self && n >= sizeof(*to) && to->sin_family == AF_INET ? find_proxy_port(to) : 0;

	if (!port)
		return (int)syscall(SYS_connect, fd, to, n);
	from.sin_addr.s_addr = htonl(PRELOAD_FIRST_ADDRESS + (uint32_t)(self - control->nodes));
	proxy = *to;
	proxy.sin_port = htons(port);
	if (syscall(SYS_bind, fd, &from, sizeof(from)) != 0)
		return -1;
	return (int)syscall(SYS_connect, fd, &proxy, sizeof(proxy));
}

int getaddrinfo(const char *restrict host, const char *restrict service,
		const struct addrinfo *restrict hints, struct addrinfo **restrict found)
{
	if (self)
		wait_for_delay(&self->lookup_delay_ms);
	return next_getaddrinfo ? next_getaddrinfo(host, service, hints, found) : EAI_AGAIN;
}

/* ---- the disk -------------------------------------------------------------------------------- */

static int fail_with(int error)
{
	errno = error;
	return -1;
}

/* Both wait out the disk's delay, and return its error or 0.  Reads are never delayed: a run's
 * records are in the page cache, which serves them while a real disk hangs, too. */
static int begin_write(void)
{
	if (!self)
		return 0;
	wait_for_delay(&self->write_delay_ms);
	return self->disk_errno;
}

static int begin_sync(void)
{
	if (!self)
		return 0;
	wait_for_delay(&self->sync_delay_ms);
	return self->disk_errno;
}

ssize_t pwritev(int fd, const struct iovec *chunks, int n, off_t at)
{
	int error = begin_write();
	struct stat st;
	off_t end = at;

	if (!self || (!error && !control->tracks_syncs) || fstat(fd, &st) != 0)
		return syscall(SYS_pwritev, fd, chunks, n, at, 0L);
	for (int i = 0; i < n; i++)
		end += (off_t)chunks[i].iov_len;
	/* A full disk still lets a file be overwritten. */
	if (error == EIO || (error == ENOSPC && end > st.st_size))
		return fail_with(error);
	/* A power loss truncates the file there, which must not take synced bytes that were only
	 * overwritten, as the journal and its replay do. */
	int64_t first = preload_get_unsynced(self, st.st_ino);
	if (end > st.st_size && st.st_size <= UINT32_MAX && (first < 0 || st.st_size < first))
		self->unsynced[st.st_ino % PRELOAD_FILES] =
			(uint64_t)st.st_ino << 32 | (uint64_t)st.st_size;
	return syscall(SYS_pwritev, fd, chunks, n, at, 0L);
}

/* The file counts as synced from the start of the call, so synced bytes are never dropped. */
static int sync_file(long call, int fd)
{
	struct stat st;

	if (begin_sync() == EIO)
		return fail_with(EIO);
	if (self && fstat(fd, &st) == 0 && preload_get_unsynced(self, st.st_ino) >= 0)
		self->unsynced[st.st_ino % PRELOAD_FILES] = 0;
	return (int)syscall(call, fd);
}

int fsync(int fd)
{
	return sync_file(SYS_fsync, fd);
}

int syncfs(int fd)
{
	if (begin_sync() == EIO)
		return fail_with(EIO);
	for (int i = 0; self && i < PRELOAD_FILES; i++)
		self->unsynced[i] = 0;
	return (int)syscall(SYS_syncfs, fd);
}

int fdatasync(int fd)
{
	return sync_file(SYS_fdatasync, fd);
}

int fallocate(int fd, int mode, off_t at, off_t n)
{
	int error = begin_write();

	return error ? fail_with(error) : (int)syscall(SYS_fallocate, fd, mode, at, n);
}

int ftruncate(int fd, off_t size)
{
	(void)begin_write();
	return (int)syscall(SYS_ftruncate, fd, size);
}

int statvfs(const char *restrict path, struct statvfs *restrict out)
{
	int result = next_statvfs ? next_statvfs(path, out) : fail_with(ENOSYS);

	if (result == 0 && self && self->disk_errno == ENOSPC)
		out->f_bavail = out->f_bfree = 0;
	return result;
}
