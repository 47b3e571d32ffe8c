/* files_watched.c - see files_watched.h.  Each disk has a copy of the table of operations, so an
 * open file's `ops` identifies its disk. */
#include "common/env/files_watched.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/env/files_posix.h"

#define THREADS_MAX 1024 /* further threads are not observed */
#define CACHE_LINE 64

struct disk_calls {               /* of one thread, which alone writes them */
	_Atomic int64_t began_ms; /* plus 1; 0: no call is in progress */
	_Atomic int64_t bytes, n_syncs;
};
struct thread_calls {
	alignas(CACHE_LINE) struct disk_calls on[DISKS_MAX + 1];
};

static struct {
	struct files_ops ops[DISKS_MAX + 1];
	struct str dir[DISKS_MAX + 1];
	int n_disks;
	_Atomic int n_threads;
	_Atomic int64_t now_ms;
	struct thread_calls thread[THREADS_MAX + 1];
} watch;
static thread_local struct thread_calls *own;

static int64_t load_number(_Atomic int64_t *at)
{
	return atomic_load_explicit(at, memory_order_relaxed);
}

static void store_number(_Atomic int64_t *at, int64_t value)
{
	atomic_store_explicit(at, value, memory_order_relaxed);
}

/* The longest match, because one disk may be mounted below another. */
int files_find_disk(const char *path)
{
	int best = DISK_NONE;

	for (int i = 1; i <= watch.n_disks; i++) {
		struct str dir = watch.dir[i];

		if (dir.n > watch.dir[best].n && strncmp(path, dir.at, dir.n) == 0 &&
		    (path[dir.n] == '/' || path[dir.n] == '\0'))
			best = i;
	}
	return best;
}

static int get_disk(const struct file *f)
{
	return (int)(f->ops - watch.ops);
}

static struct disk_calls *begin_call(int disk, int64_t bytes)
{
	struct disk_calls *c;

	if (!own)
		own = &watch.thread[i32_min(atomic_fetch_add(&watch.n_threads, 1), THREADS_MAX)];
	c = &own->on[disk];
	store_number(&c->began_ms, load_number(&watch.now_ms) + 1);
	store_number(&c->bytes, load_number(&c->bytes) + bytes);
	return c;
}

static enum err end_call(struct disk_calls *c, enum err result)
{
	store_number(&c->began_ms, 0);
	return result;
}

static void observe_disk(struct env *env, int disk, int64_t now_ms, struct disk_activity *out)
{
	int n = i32_min(atomic_load(&watch.n_threads), THREADS_MAX);

	(void)env;
	*out = (struct disk_activity){ 0 };
	for (int i = 0; i < n; i++) {
		struct disk_calls *c = &watch.thread[i].on[disk];
		int64_t began_ms = load_number(&c->began_ms) - 1;

		if (began_ms >= 0)
			out->oldest_ms = i64_max(out->oldest_ms, now_ms - began_ms);
		out->bytes += load_number(&c->bytes);
		out->n_syncs += load_number(&c->n_syncs);
	}
	store_number(&watch.now_ms, now_ms);
}

/* A frozen file system blocks the write, and a hung device the sync. */
static enum err probe_disk(struct file *f)
{
	char byte = '\n';
	struct iovec iov = { &byte, 1 };

	if (pwritev(f->fd, &iov, 1, 0) < 0 && errno != ENOSPC && errno != EDQUOT)
		return ERR_IO;
	return fdatasync(f->fd) == 0 || errno == ENOSPC || errno == EDQUOT ? ERR_OK : ERR_IO;
}

/* ---- the calls that can wait ----------------------------------------------------------------- */

static enum err watch_open(struct env *env, const char *path, unsigned flags, struct file **out)
{
	int disk = files_find_disk(path);
	struct disk_calls *c = begin_call(disk, 0);
	enum err e = files_posix.open(env, path, flags, out);

	if (!e)
		(*out)->ops = &watch.ops[disk];
	return end_call(c, e);
}

static enum err watch_writev(struct file *f, const struct file_iov *v, int n, int64_t at)
{
	struct disk_calls *c;
	size_t bytes = 0;

	for (int i = 0; i < n; i++)
		bytes += v[i].n;
	c = begin_call(get_disk(f), (int64_t)bytes);
	return end_call(c, files_posix.writev(f, v, n, at));
}

static enum err watch_sync(struct file *f)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);
	enum err e = files_posix.sync(f);

	store_number(&c->n_syncs, load_number(&c->n_syncs) + (e == ERR_OK));
	return end_call(c, e);
}

static enum err watch_read(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	return end_call(c, files_posix.read(f, to, n, at, got));
}

static enum err watch_truncate(struct file *f, int64_t bytes)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	return end_call(c, files_posix.truncate(f, bytes));
}

static enum err watch_reserve(struct file *f, int64_t at, int64_t n)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	return end_call(c, files_posix.reserve(f, at, n));
}

static enum err watch_check_written(struct file *f)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	return end_call(c, files_posix.check_written(f));
}

static void watch_write_back(struct file *f, int64_t at, int64_t n)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	files_posix.write_back(f, at, n);
	(void)end_call(c, ERR_OK);
}

static void watch_warm(struct file *f, int64_t at, int64_t n)
{
	struct disk_calls *c = begin_call(get_disk(f), n);

	files_posix.warm(f, at, n);
	(void)end_call(c, ERR_OK);
}

static void watch_close(struct file *f)
{
	struct disk_calls *c = begin_call(get_disk(f), 0);

	files_posix.close(f);
	(void)end_call(c, ERR_OK);
}

static enum err watch_sync_all(struct env *env, const char *path)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.sync_all(env, path));
}

static enum err watch_sync_dir(struct env *env, const char *path)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.sync_dir(env, path));
}

static enum err watch_unlink(struct env *env, const char *path)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.unlink(env, path));
}

static enum err watch_mkdir(struct env *env, const char *path)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.mkdir(env, path));
}

static enum err watch_rmdir(struct env *env, const char *path)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.rmdir(env, path));
}

static enum err watch_rename(struct env *env, const char *path, const char *to)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.rename(env, path, to));
}

static enum err watch_link(struct env *env, const char *path, const char *to)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.link(env, path, to));
}

static enum err watch_list(struct env *env, const char *path,
			   void (*each)(void *arg, const struct file_name *), void *arg)
{
	struct disk_calls *c = begin_call(files_find_disk(path), 0);

	return end_call(c, files_posix.list(env, path, each, arg));
}

const struct files_ops *files_watch_dirs(const struct str *dirs, int n)
{
	struct files_ops *ops = &watch.ops[DISK_NONE];

	ASSERT(n <= DISKS_MAX && watch.n_disks == 0);
	*ops = files_posix;
	ops->open = watch_open;
	ops->writev = watch_writev;
	ops->sync = watch_sync;
	ops->read = watch_read;
	ops->truncate = watch_truncate;
	ops->reserve = watch_reserve;
	ops->check_written = watch_check_written;
	ops->write_back = watch_write_back;
	ops->warm = watch_warm;
	ops->close = watch_close;
	ops->sync_all = watch_sync_all;
	ops->sync_dir = watch_sync_dir;
	ops->unlink = watch_unlink;
	ops->mkdir = watch_mkdir;
	ops->rmdir = watch_rmdir;
	ops->rename = watch_rename;
	ops->link = watch_link;
	ops->list = watch_list;
	ops->probe = probe_disk;
	ops->observe = observe_disk;
	watch.n_disks = n;
	for (int i = 1; i <= n; i++) {
		watch.ops[i] = *ops;
		watch.dir[i] = dirs[i - 1];
		while (watch.dir[i].n > 1 && watch.dir[i].at[watch.dir[i].n - 1] == '/')
			watch.dir[i].n--;
	}
	return ops;
}
