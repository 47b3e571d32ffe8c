/* files_posix.c - files on a POSIX kernel.
 *
 * Every descriptor is close-on-exec.  Locks are open-file-description locks: they conflict with
 * the POSIX record locks that a Kafka broker takes on its .lock file, and unlike those they are
 * not lost when some other descriptor of the same file is closed. */
#include "common/env/files_posix.h"
#include "common/base/log.h"
#include "common/env/descriptors.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

/* Pieces of one pwritev (IOV_MAX is 1024, and the array is on the stack); bytes read at once to
 * warm the page cache; how deep a directory may be that posix_rmdir removes. */
enum { IOV_AT_ONCE = 64, WARM_BYTES = 64 << 10, DEPTH_MAX = 32 };
enum { ROOM_BYTES = 64 << 10 }; /* behind a file's end: the least that was reserved */
/* The kernel cuts a request for read-ahead to the device's window, by default this one. */
enum { READ_AHEAD_STEP = 128 << 10, READ_AHEAD_MAX = 2 << 20 };
enum { MINCORE_PAGES = 4096 };
enum { CACHESTAT_SYSCALL = 451 }; /* Linux 6.5; older headers lack it */

static bool may_use_cachestat = true, may_use_mincore = true;

void files_open_standard(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0) /* the lowest free one is taken: fd itself */
			ASSERT(open("/dev/null", O_RDONLY) == fd);
}

struct posix_file {
	struct file file;
	char *path;
	_Atomic int disk;
	_Atomic bool is_cold; /* see note_cold */
};

static enum err failed(const char *op, const char *path);
static enum err failed_quietly(int quiet_errno, enum err quiet, const char *op, const char *path);
static enum err write_chunk(struct file *f, struct iovec *iov, int n, int64_t *at);
static enum err next_name(DIR *d, const char *path, struct dirent **out);
static enum err look_at(int dir_fd, const char *name, const char *path, struct stat *st);
static enum err posix_rmdir(struct env *env, const char *path);
static enum err move_directory(struct env *env, const char *from, const char *to);
static enum err link_below(const char *from, const char *to, int depth);
static enum err link_entry(const char *from, const char *to, const char *name, int depth);
static enum err remove_below(int dir_fd, const char *path, int depth);
static enum err remove_entry(int dir_fd, const char *name, const char *path, int depth);

static const char *path_of(const struct file *f)
{
	return CONTAINER_OF(f, const struct posix_file, file)->path;
}

/* Even with relatime, each read that follows a write dirties the inode.  Only a file's owner may
 * switch that off. */
static int open_without_atime(const char *path, int flags, mode_t mode)
{
	int fd = open(path, flags | O_NOATIME, mode);

	return fd < 0 && errno == EPERM ? open(path, flags, mode) : fd;
}

/* A file that is not there, or there when it must not be, is an answer and not logged
 * as a failure; a directory that should take a new one and is not there is one. */
static enum err posix_open(struct env *env, const char *path, unsigned flags, struct file **out)
{
	(void)env;
	int o = O_CLOEXEC;
	o |= !(flags & FILE_WRITE) ? O_RDONLY : flags & FILE_READ ? O_RDWR : O_WRONLY;
	o |= flags & FILE_WRITE ? 0 : O_NONBLOCK; /* a pipe would wait for its writer */
	o |= flags & FILE_CREATE ? O_CREAT : 0;
	o |= flags & FILE_EXCLUSIVE ? O_EXCL : 0;
	o |= flags & FILE_TRUNCATE ? O_TRUNC : 0;
	int fd = open_without_atime(path, o, flags & FILE_SECRET ? 0600 : 0644);
	if (fd >= 0 && (flags & FILE_KEPT) && descriptors_is_reserved(fd, RESERVE_AFTER_FILES)) {
		close(fd);
		if (flags & FILE_EXCLUSIVE)
			(void)unlink(path);
		return ERR_NOFILES;
	}
	if (fd < 0 && errno == EEXIST)
		return ERR_EXISTS;
	if (fd < 0)
		return flags & FILE_CREATE ? failed("create", path)
					   : failed_quietly(ENOENT, ERR_NOT_FOUND, "open", path);
	size_t n = strlen(path) + 1;
	struct posix_file *p = mem_alloc(sizeof(*p) + n);
	p->path = (char *)(p + 1);
	memcpy(p->path, path, n);
	p->file.ops = &files_posix;
	p->file.refs = 1;
	p->file.fd = fd;
	*out = &p->file;
	return ERR_OK;
}

struct close_job {
	struct job job;
	struct file *file;
};
static thread_local const struct deferred_closes *deferred;

void files_defer_closes(const struct deferred_closes *d)
{
	deferred = d;
}

static void close_file(struct file *f)
{
	if (close(f->fd) != 0)
		(void)failed("close", path_of(f));
	mem_free(CONTAINER_OF(f, struct posix_file, file));
}

static void run_close(struct job *job)
{
	close_file(CONTAINER_OF(job, struct close_job, job)->file);
}

static void finish_close(struct job *job)
{
	mem_free(CONTAINER_OF(job, struct close_job, job));
}

static void posix_close(struct file *f)
{
	struct close_job *j;
	struct stat st;

	if (!deferred || fstat(f->fd, &st) != 0 || st.st_nlink > 0) {
		close_file(f);
		return;
	}
	j = mem_alloc(sizeof(*j));
	j->file = f;
	j->job = (struct job){ .work = run_close,
			       .done = finish_close,
			       .disk = deferred->find_disk(path_of(f)),
			       .priority = JOB_BACKGROUND };
	env_submit(deferred->env, &j->job);
}

/* Joins adjacent buffers: a follower's batches lie side by side in one response. */
static enum err posix_writev(struct file *f, const struct file_iov *v, int n, int64_t at)
{
	ASSERT(n >= 0 && at >= 0);
	while (n > 0) {
		not_zeroed struct iovec iov[IOV_AT_ONCE];
		int k = 0;
		while (n > 0 && k < IOV_AT_ONCE) {
			uintptr_t from = (uintptr_t)v->at, to = from;
			for (; n > 0 && (uintptr_t)v->at == to; v++, n--)
				to += v->n;
			iov[k] = (struct iovec){ (void *)from, to - from };
			k += to > from;
		}
		enum err e = write_chunk(f, iov, k, &at);
		if (e)
			return e;
	}
	return ERR_OK;
}

/* Goes on after a short write.  A write of 0 bytes counts as a failure: it would loop for ever. */
static enum err write_chunk(struct file *f, struct iovec *iov, int n, int64_t *at)
{
	while (n > 0) {
		ssize_t r = pwritev(f->fd, iov, n, *at);
		if (r < 0 && errno == EINTR)
			continue;
		if (r <= 0)
			return failed("write", path_of(f));
		*at += r;
		for (size_t left = (size_t)r; left > 0;) {
			size_t k = size_min(left, iov->iov_len);
			iov->iov_base = (char *)iov->iov_base + k;
			iov->iov_len -= k;
			left -= k;
			if (iov->iov_len == 0 && n > 0) {
				iov++;
				n--;
			}
		}
	}
	return ERR_OK;
}

/* Whole or up to the end of the file; a short count means the latter only. */
static enum err posix_read(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	*got = 0;
	while (*got < n) {
		ssize_t r = pread(f->fd, (char *)to + *got, n - *got, at + (int64_t)*got);
		if (r < 0 && errno == EINTR)
			continue;
		if (r < 0)
			return failed("read", path_of(f));
		if (r == 0)
			break;
		*got += (size_t)r;
	}
	return ERR_OK;
}

/* ---- the page cache -------------------------------------------------------------------------- */

static bool ask_cachestat(int fd, int64_t at, int64_t n)
{
	int64_t page = sysconf(_SC_PAGESIZE);
	uint64_t range[2] = { (uint64_t)at, (uint64_t)n },
		 counts[5] = { 0 }; /* cached pages first */

	return syscall(CACHESTAT_SYSCALL, fd, range, counts, 0) == 0 &&
	       (int64_t)counts[0] > (at + n - 1) / page - at / page;
}

static bool ask_mincore(int fd, int64_t at, int64_t n)
{
	int64_t page = sysconf(_SC_PAGESIZE), end = at + n;
	unsigned char pages[MINCORE_PAGES];
	bool is_cached = true;

	for (at -= at % page; at < end && is_cached; at += page * MINCORE_PAGES) {
		int64_t bytes = i64_min(end - at, page * MINCORE_PAGES);
		void *map = mmap(NULL, (size_t)bytes, PROT_READ, MAP_SHARED, fd, at);

		if (map == MAP_FAILED)
			return false;
		is_cached = mincore(map, (size_t)bytes, pages) == 0;
		for (int64_t i = 0; i * page < bytes && is_cached; i++)
			is_cached = pages[i] & 1;
		munmap(map, (size_t)bytes);
	}
	return is_cached;
}

/* cachestat is cheaper, but old kernels lack it, and it sees no page through overlayfs. */
static bool has_pages(const struct file *f, int64_t at, int64_t n)
{
	return (may_use_cachestat && ask_cachestat(f->fd, at, n)) ||
	       (may_use_mincore && ask_mincore(f->fd, at, n));
}

/* A filter of systemd kills the caller, so a child makes the call. */
static bool is_syscall_allowed(long number)
{
	pid_t child = fork();
	int status = 0;

	if (child == 0) {
		(void)prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L);
		_exit(syscall(number, -1L, 0L, 0L, 0L) < 0 && (errno == EPERM || errno == ENOSYS));
	}
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

void files_check_cache_tests(void)
{
	if (prctl(PR_GET_SECCOMP, 0L, 0L, 0L, 0L) <= 0)
		return;
	may_use_cachestat = is_syscall_allowed(CACHESTAT_SYSCALL);
	may_use_mincore = is_syscall_allowed(SYS_mincore);
}

/* Also with a copy of the table that wraps the calls that wait. */
static bool is_posix_file(const struct file *f)
{
	return f->ops->is_warm == files_posix.is_warm;
}

void files_set_disk(struct file *f, int disk)
{
	if (is_posix_file(f))
		atomic_store_explicit(&CONTAINER_OF(f, struct posix_file, file)->disk, disk,
				      memory_order_relaxed);
}

int files_get_disk(const struct file *f)
{
	return is_posix_file(f) ? CONTAINER_OF(f, const struct posix_file, file)->disk : DISK_NONE;
}

/* The kernel's read-ahead leaves marks on pages, and a thread that reads a marked page submits the
 * next I/O, which can wait.  So once a file is known to be cold, only posix_warm reads ahead. */
static void note_cold(struct file *f)
{
	if (!atomic_exchange(&CONTAINER_OF(f, struct posix_file, file)->is_cold, true))
		(void)posix_fadvise(f->fd, 0, 0, POSIX_FADV_RANDOM);
}

/* A miss with RWF_NOWAIT submits I/O too, so a cold file is tested first.  Any failure but the lack
 * of that flag is left for a blocking read to report. */
static enum err posix_read_cached(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	bool is_tested = CONTAINER_OF(f, struct posix_file, file)->is_cold && may_use_mincore;

	*got = 0;
	if (is_tested && n > 0 && !has_pages(f, at, (int64_t)n))
		return ERR_PENDING;
	while (*got < n) {
		struct iovec iov = { (char *)to + *got, n - *got };
		ssize_t r = preadv2(f->fd, &iov, 1, at + (int64_t)*got, RWF_NOWAIT);

		if (r < 0 && errno != EAGAIN && errno != EIO &&
		    (is_tested || has_pages(f, at, (int64_t)n)))
			return posix_read(f, to, n, at, got);
		if (r < 0) {
			note_cold(f);
			return ERR_PENDING;
		}
		if (r == 0)
			break;
		*got += (size_t)r;
	}
	return ERR_OK;
}

static void start_read_ahead(const struct file *f, int64_t at, int64_t n)
{
	for (int64_t end = at + n; at < end; at += READ_AHEAD_STEP)
		(void)posix_fadvise(f->fd, at, i64_min(READ_AHEAD_STEP, end - at),
				    POSIX_FADV_WILLNEED);
}

/* Reads the range, because read-ahead returns before the device has responded.  The reader of a
 * long range is likely to continue, so the device goes on while this range is sent. */
static void posix_warm(struct file *f, int64_t at, int64_t n)
{
	char *chunk = mem_grow(NULL, WARM_BYTES);
	int64_t end = at + n;

	note_cold(f);
	start_read_ahead(f, at, n + (n >= WARM_BYTES ? i64_min(2 * n, READ_AHEAD_MAX) : 0));
	while (at < end && pread(f->fd, chunk, (size_t)i64_min(WARM_BYTES, end - at), at) > 0)
		at += WARM_BYTES;
	mem_free(chunk);
}

/* cachestat also counts pages whose read is in progress or has failed; mincore does not.  So the
 * latter decides for a cold file, and for others a read of the last byte, whose page is there. */
static bool posix_is_warm(struct file *f, int64_t at, int64_t n)
{
	char byte;
	struct iovec iov = { &byte, 1 };

	if (n <= 0)
		return true;
	if (CONTAINER_OF(f, struct posix_file, file)->is_cold && may_use_mincore)
		return ask_mincore(f->fd, at, n);
	return has_pages(f, at, n) &&
	       (preadv2(f->fd, &iov, 1, at + n - 1, RWF_NOWAIT) >= 0 || errno != EAGAIN);
}

/* ---- sizes, syncs and names ------------------------------------------------------------------ */

static enum err posix_size(struct file *f, int64_t *bytes)
{
	struct stat st;
	if (fstat(f->fd, &st) != 0)
		return failed("stat", path_of(f));
	*bytes = st.st_size;
	return ERR_OK;
}

static enum err posix_truncate(struct file *f, int64_t bytes)
{
	return ftruncate(f->fd, bytes) == 0 ? ERR_OK : failed("truncate", path_of(f));
}

/* Who cannot do it is no reason to stop: writes find their own blocks. */
static enum err posix_reserve(struct file *f, int64_t at, int64_t n)
{
	if (fallocate(f->fd, FALLOC_FL_KEEP_SIZE, at, n) == 0)
		return ERR_OK;
	if (errno == ENOSPC || errno == EDQUOT)
		return ERR_NOSPACE;
	return errno == EIO ? failed("fallocate", path_of(f)) : ERR_OK;
}

static bool posix_writes_in_place(struct file *f)
{
	struct statfs fs;

	return fstatfs(f->fd, &fs) == 0 &&
	       (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC);
}

/* Without a wait it takes no error away from the next fdatasync. */
static void posix_write_back(struct file *f, int64_t at, int64_t n)
{
	(void)sync_file_range(f->fd, at, n, SYNC_FILE_RANGE_WRITE);
}

/* fdatasync: the size is flushed where it grew, mtime is nobody's business.  Never retried, because
 * after a failure the kernel may have dropped the dirty pages and the second call would lie. */
static enum err posix_sync(struct file *f)
{
	return fdatasync(f->fd) == 0 ? ERR_OK : failed("fdatasync", path_of(f));
}

static enum err posix_sync_all(struct env *env, const char *path)
{
	(void)env;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return failed("open directory", path);
	enum err e = syncfs(fd) == 0 ? ERR_OK : failed("syncfs", path);
	close(fd);
	return e;
}

/* Unlike fdatasync it does not flush the device's cache again. */
static enum err posix_check_written(struct file *f)
{
	if (sync_file_range(f->fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) == 0)
		return ERR_OK;
	return errno == ENOSYS ? posix_sync(f) : failed("write back", path_of(f));
}

static void posix_evict(struct file *f, int64_t at, int64_t n)
{
	(void)posix_fadvise(f->fd, at, n, POSIX_FADV_DONTNEED);
}

static enum err posix_lock(struct file *f)
{
	struct flock l = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	if (fcntl(f->fd, F_OFD_SETLK, &l) == 0)
		return ERR_OK;
	return errno == EAGAIN || errno == EACCES ? ERR_LOCKED : failed("lock", path_of(f));
}

/* A new, renamed or removed name is durable only when its directory is. */
static enum err posix_sync_dir(struct env *env, const char *path)
{
	(void)env;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return failed("open directory", path);
	enum err e = fsync(fd) == 0 ? ERR_OK : failed("fsync directory", path);
	close(fd);
	return e;
}

static enum err posix_rename(struct env *env, const char *from, const char *to)
{
	struct stat st;

	if (rename(from, to) == 0)
		return ERR_OK;
	if (errno == EXDEV && lstat(from, &st) == 0 && S_ISDIR(st.st_mode))
		return move_directory(env, from, to);
	return failed_quietly(ENOENT, ERR_NOT_FOUND, "rename", from);
}

/* overlayfs does not rename a directory of a lower layer.  Its files get their new names before
 * they lose the old ones, so that at any time one of the two directories is complete. */
static enum err move_directory(struct env *env, const char *from, const char *to)
{
	enum err e;

	if (mkdir(to, 0755) != 0)
		return failed("mkdir", to);
	if ((e = link_below(from, to, 0)) || (e = posix_sync_dir(env, to))) {
		(void)posix_rmdir(env, to);
		return e;
	}
	return posix_rmdir(env, from);
}

static enum err link_below(const char *from, const char *to, int depth)
{
	DIR *d = opendir(from);
	struct dirent *x;
	enum err e;

	if (!d)
		return failed("open directory", from);
	while ((e = next_name(d, from, &x)) == ERR_OK && x)
		if ((e = link_entry(from, to, x->d_name, depth)) != ERR_OK)
			break;
	closedir(d);
	return e;
}

static enum err link_entry(const char *from, const char *to, const char *name, int depth)
{
	char old[PATH_MAX], fresh[PATH_MAX];
	struct stat st;

	errno = ENAMETOOLONG;
	if (snprintf(old, sizeof(old), "%s/%s", from, name) >= PATH_MAX || depth >= DEPTH_MAX ||
	    snprintf(fresh, sizeof(fresh), "%s/%s", to, name) >= PATH_MAX || lstat(old, &st) != 0)
		return failed("link below", from);
	if (!S_ISDIR(st.st_mode))
		return link(old, fresh) == 0 ? ERR_OK : failed("link", old);
	return mkdir(fresh, 0755) == 0 ? link_below(old, fresh, depth + 1) : failed("mkdir", fresh);
}

static enum err posix_unlink(struct env *env, const char *path)
{
	(void)env;
	return unlink(path) == 0 ? ERR_OK : failed_quietly(ENOENT, ERR_NOT_FOUND, "unlink", path);
}

static enum err posix_link(struct env *env, const char *from, const char *to)
{
	(void)env;
	return link(from, to) == 0 ? ERR_OK : failed("link", from);
}

static enum err posix_mkdir(struct env *env, const char *path)
{
	(void)env;
	if (mkdir(path, 0755) == 0)
		return ERR_OK;
	struct stat st;
	if (errno != EEXIST || stat(path, &st) != 0)
		return failed("mkdir", path);
	errno = ENOTDIR;
	return S_ISDIR(st.st_mode) ? ERR_OK : failed("mkdir", path);
}

static enum err posix_rmdir(struct env *env, const char *path)
{
	(void)env;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return failed_quietly(ENOENT, ERR_NOT_FOUND, "open directory", path);
	enum err e = remove_below(fd, path, 0);
	if (e)
		return e;
	return rmdir(path) == 0 ? ERR_OK : failed("rmdir", path);
}

/* Takes the descriptor.  Symbolic links are removed, never followed. */
static enum err remove_below(int dir_fd, const char *path, int depth)
{
	ASSERT(depth < DEPTH_MAX);
	DIR *d = fdopendir(dir_fd);
	if (!d) {
		enum err e = failed("read directory", path);
		close(dir_fd);
		return e;
	}
	struct dirent *x;
	enum err e;
	while ((e = next_name(d, path, &x)) == ERR_OK && x)
		if ((e = remove_entry(dirfd(d), x->d_name, path, depth)) != ERR_OK)
			break;
	closedir(d);
	return e;
}

/* unlink first, because nearly everything is a file; EISDIR tells the rest (Linux; POSIX says
 * EPERM). */
static enum err remove_entry(int dir_fd, const char *name, const char *path, int depth)
{
	if (unlinkat(dir_fd, name, 0) == 0)
		return ERR_OK;
	if (errno != EISDIR)
		return failed("unlink below", path);
	int fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return failed("open directory below", path);
	enum err e = remove_below(fd, path, depth + 1);
	if (!e && unlinkat(dir_fd, name, AT_REMOVEDIR) != 0)
		e = failed("rmdir below", path);
	return e;
}

/* Less is what file systems round up to, and keep their own notes in. */
static bool has_room(const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_blocks * 512 - st->st_size >= ROOM_BYTES;
}

static enum err posix_list(struct env *env, const char *path,
			   void (*each)(void *arg, const struct file_name *), void *arg)
{
	(void)env;
	DIR *d = opendir(path);
	if (!d)
		return failed_quietly(ENOENT, ERR_NOT_FOUND, "open directory", path);
	struct dirent *x;
	enum err e;
	while ((e = next_name(d, path, &x)) == ERR_OK && x) {
		struct stat st;
		if ((e = look_at(dirfd(d), x->d_name, path, &st)) == ERR_NOT_FOUND)
			continue;
		if (e)
			break;
		struct file_name name = { x->d_name, S_ISDIR(st.st_mode), st.st_size,
					  has_room(&st) };
		each(arg, &name);
	}
	closedir(d);
	return e;
}

/* readdir says "the end" and "I cannot" with the same NULL.  *out: NULL at the end. */
static enum err next_name(DIR *d, const char *path, struct dirent **out)
{
	do {
		errno = 0;
		*out = readdir(d);
	} while (*out && (strcmp((*out)->d_name, ".") == 0 || strcmp((*out)->d_name, "..") == 0));
	return *out || errno == 0 ? ERR_OK : failed("read directory", path);
}

/* A link to nowhere is there, as a file without bytes: whoever opens it learns the rest.
 * ERR_NOT_FOUND: removed meanwhile. */
static enum err look_at(int dir_fd, const char *name, const char *path, struct stat *st)
{
	if (fstatat(dir_fd, name, st, 0) == 0)
		return ERR_OK;
	if (errno == ENOENT && fstatat(dir_fd, name, st, AT_SYMLINK_NOFOLLOW) == 0) {
		st->st_size = 0;
		return ERR_OK;
	}
	return failed_quietly(ENOENT, ERR_NOT_FOUND, "stat below", path);
}

static enum err posix_space(struct env *env, const char *path, int64_t *free_bytes,
			    int64_t *total_bytes)
{
	(void)env;
	struct statvfs v;
	if (statvfs(path, &v) != 0)
		return failed("statvfs", path);
	*free_bytes = (int64_t)(v.f_bavail * v.f_frsize);
	*total_bytes = (int64_t)(v.f_blocks * v.f_frsize);
	return ERR_OK;
}

static enum err posix_inodes(struct env *env, const char *path, int64_t *n_free, int64_t *total)
{
	(void)env;
	struct statvfs v;
	if (statvfs(path, &v) != 0)
		return failed("statvfs", path);
	/* Some network file systems report -1 free ones. */
	bool is_known = v.f_favail <= v.f_files && v.f_files <= INT64_MAX;
	*n_free = is_known ? (int64_t)v.f_favail : 0;
	*total = is_known ? (int64_t)v.f_files : 0;
	return ERR_OK;
}

static enum err failed_quietly(int quiet_errno, enum err quiet, const char *op, const char *path)
{
	return errno == quiet_errno ? quiet : failed(op, path);
}

static enum err failed(const char *op, const char *path)
{
	int code = errno;
	char text[128];
	enum err e = err_of_errno(code);
	log_error("files", "a file operation failed", F_Z("op", op), F_Z("path", path),
		  F_I64("errno", code), F_Z("reason", strerror_r(code, text, sizeof(text))));
	return e == ERR_NOSPACE || e == ERR_NOFILES ? e : ERR_IO;
}

/* Numbers of files are used again, but not at the same time of birth. */
static void posix_file_id(struct env *env, const char *path, struct uuid *out)
{
	struct statx st;
	uint64_t parts[2];

	(void)env;
	*out = (struct uuid){ { 0 } };
	if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &st))
		return;
	parts[0] = st.stx_ino;
	parts[1] = st.stx_mask & STATX_BTIME
			   ? (uint64_t)st.stx_btime.tv_sec * 1000000000u + st.stx_btime.tv_nsec
			   : 0;
	memcpy(out->b, parts, sizeof(parts));
}

static int64_t convert_to_ns(struct statx_timestamp t)
{
	return (int64_t)((uint64_t)t.tv_sec * 1000000000u + t.tv_nsec);
}

static struct file_times posix_file_times(struct env *env, const char *path)
{
	struct statx st;

	(void)env;
	if (statx(AT_FDCWD, path, 0, STATX_MTIME | STATX_BTIME, &st))
		return (struct file_times){ 0 };
	return (struct file_times){
		.born_ns = st.stx_mask & STATX_BTIME ? convert_to_ns(st.stx_btime) : 0,
		.modified_ns = st.stx_mask & STATX_MTIME ? convert_to_ns(st.stx_mtime) : 0,
	};
}

static bool posix_is_open_to_all(struct env *env, const char *path)
{
	struct stat st;

	(void)env;
	return stat(path, &st) == 0 && (st.st_mode & S_IROTH);
}

/* 6f1c2f7e-8a4b-4d7e-9c0a-0123456789ab and a newline; in a container it is the host's, as is the
 * page cache. */
static void posix_boot_id(struct env *env, struct uuid *out)
{
	char text[64];
	int n_digits = 0;
	ssize_t n = 0;
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);

	(void)env;
	*out = (struct uuid){ { 0 } };
	if (fd >= 0) {
		n = read(fd, text, sizeof(text));
		close(fd);
	}
	for (ssize_t i = 0; i < n && n_digits < 32; i++) {
		int digit = text[i] >= '0' && text[i] <= '9'   ? text[i] - '0'
			    : text[i] >= 'a' && text[i] <= 'f' ? text[i] - 'a' + 10
							       : -1;

		if (digit < 0)
			continue;
		out->b[n_digits / 2] |= (uint8_t)(digit << (n_digits % 2 == 0 ? 4 : 0));
		n_digits++;
	}
	if (n_digits != 32)
		*out = (struct uuid){ { 0 } };
}

const struct files_ops files_posix = {
	.open = posix_open,
	.close = posix_close,
	.writev = posix_writev,
	.read = posix_read,
	.read_cached = posix_read_cached,
	.size = posix_size,
	.truncate = posix_truncate,
	.reserve = posix_reserve,
	.writes_in_place = posix_writes_in_place,
	.write_back = posix_write_back,
	.sync = posix_sync,
	.sync_all = posix_sync_all,
	.check_written = posix_check_written,
	.evict = posix_evict,
	.lock = posix_lock,
	.sync_dir = posix_sync_dir,
	.rename = posix_rename,
	.link = posix_link,
	.unlink = posix_unlink,
	.mkdir = posix_mkdir,
	.rmdir = posix_rmdir,
	.list = posix_list,
	.space = posix_space,
	.inodes = posix_inodes,
	.warm = posix_warm,
	.is_warm = posix_is_warm,
	.boot_id = posix_boot_id,
	.file_id = posix_file_id,
	.file_times = posix_file_times,
	.is_open_to_all = posix_is_open_to_all,
};
