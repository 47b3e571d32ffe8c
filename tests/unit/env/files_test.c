/* The kernel's files behind the seam: whole writes, short reads, locks, trees, errors. */
#include "common/env/files_posix.h"
#include "tests/lib/test.h"
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct files_ops *fs = &files_posix;
static struct env env = { .files = &files_posix };

static const char *in_tmp(const char *name)
{
	static char path[4][512];
	static int turn;
	char *p = path[turn++ % 4];
	snprintf(p, sizeof(path[0]), "%s/%s", test_tmpdir(), name);
	return p;
}

static struct file *open_new(const char *name)
{
	struct file *f = NULL;
	EXPECT_OK(fs->open(NULL, in_tmp(name), FILE_READ | FILE_WRITE | FILE_CREATE, &f));
	return f;
}

static int64_t size_of(struct file *f)
{
	int64_t n = -1;
	EXPECT_OK(fs->size(f, &n));
	return n;
}

TEST(a_write_of_200_pieces_is_read_back)
{
	struct file *f = open_new("a");
	struct file_iov v[200];
	char want[200 * 3], got[700];
	size_t n = 0;
	for (size_t i = 0; i < sizeof(want); i++)
		want[i] = (char)(i * 7 + i / 256);
	for (int i = 0; i < 200; i++)
		v[i] = (struct file_iov){ want + 3 * i, i % 7 ? 3 : 0 };
	EXPECT_OK(fs->writev(f, v, 200, 10));
	size_t bytes = 0;
	for (int i = 0; i < 200; i++)
		bytes += v[i].n;
	EXPECT_EQ(size_of(f), (int64_t)bytes + 10);
	EXPECT_OK(fs->read(f, got, sizeof(got), 10, &n));
	EXPECT_EQ(n, bytes);
	for (size_t i = 0, at = 0; i < 200; i++) {
		EXPECT_MEM(got + at, want + 3 * i, v[i].n);
		at += v[i].n;
	}
	EXPECT_OK(fs->read(f, got, 10, (int64_t)bytes + 10, &n));
	EXPECT_EQ(n, 0);
	EXPECT_OK(fs->truncate(f, 12));
	EXPECT_OK(fs->sync(f));
	EXPECT_EQ(size_of(f), 12);
	fs->warm(f, 0, 12);
	fs->warm(f, 5, 1 << 20);
	EXPECT(fs->is_warm(f, 0, 12));
	file_put(f);
}

/* A hole that was never read has no pages, on any file system. */
TEST(the_test_for_cached_pages_sees_the_whole_range_and_loads_nothing)
{
	enum { MIDDLE = 4 << 20, LAST = 8 << 20 };
	struct file *f = open_new("sparse");
	struct file_iov one = { "x", 1 };
	size_t got;
	char byte;

	EXPECT_OK(fs->writev(f, &one, 1, 0));
	EXPECT_OK(fs->writev(f, &one, 1, LAST));
	for (int round = 0; round < 2; round++) {
		EXPECT(fs->is_warm(f, 0, 1) && fs->is_warm(f, LAST, 1));
		EXPECT(!fs->is_warm(f, 0, LAST + 1));
		EXPECT(!fs->is_warm(f, MIDDLE, 1));
		fs->warm(f, 0, 1);
	}
	EXPECT_EQ(fs->read_cached(f, &byte, 1, MIDDLE, &got), ERR_PENDING);
	EXPECT(!fs->is_warm(f, MIDDLE, 1));
	EXPECT_OK(fs->read_cached(f, &byte, 1, LAST, &got));
	EXPECT(got == 1 && byte == 'x');
	file_put(f);
}

TEST(separate_buffers_beyond_one_system_call_keep_their_order)
{
	struct file *f = open_new("a");
	struct file_iov v[200];
	uint8_t bytes[200], got[200];
	size_t n = 0;
	for (int i = 0; i < 200; i++) {
		bytes[i] = (uint8_t)i;
		v[199 - i] = (struct file_iov){ bytes + i, 1 };
	}
	EXPECT_OK(fs->writev(f, v, 200, 0));
	EXPECT_OK(fs->read(f, got, sizeof(got), 0, &n));
	EXPECT_EQ(n, 200);
	for (int i = 0; i < 200; i++)
		EXPECT_EQ(got[i], 199 - i);
	file_put(f);
}

TEST(a_read_leaves_the_access_time)
{
	struct file *f = open_new("a");
	struct stat st;
	size_t n;
	char byte;
	EXPECT_OK(fs->writev(f, &(struct file_iov){ "x", 1 }, 1, 0));
	EXPECT_EQ(futimens(f->fd, (struct timespec[]){ { 1, 0 }, { 0, UTIME_OMIT } }), 0);
	EXPECT_OK(fs->read(f, &byte, 1, 0, &n));
	EXPECT_EQ(fstat(f->fd, &st), 0);
	EXPECT_EQ(st.st_atime, 1);
	file_put(f);
}

/* /dev/null belongs to root, and so refuses O_NOATIME to others. */
TEST(flags_that_a_file_refuses_do_not_keep_it_from_opening)
{
	enum { NOBODY = 65534 };
	bool has_left_root = geteuid() == 0 && seteuid(NOBODY) == 0;
	struct file *f = NULL;
	if (EXPECT_OK(fs->open(NULL, "/dev/null", FILE_WRITE, &f)))
		EXPECT_OK(fs->writev(f, &(struct file_iov){ "x", 1 }, 1, 0));
	file_put(f);
	EXPECT(!has_left_root || seteuid(0) == 0);
}

TEST(references_keep_a_file_open)
{
	struct file *f = open_new("a");
	struct file *again = file_get(f);
	file_put(f);
	EXPECT_EQ(size_of(again), 0);
	EXPECT_OK(fs->unlink(NULL, in_tmp("a")));
	EXPECT_OK(fs->writev(again, &(struct file_iov){ "x", 1 }, 1, 0));
	EXPECT_EQ(size_of(again), 1);
	file_put(again);
	file_put(NULL);
}

TEST(what_is_missing_or_there_already_is_told_apart)
{
	struct file *f = NULL;
	EXPECT_EQ(fs->open(NULL, in_tmp("none"), FILE_READ, &f), ERR_NOT_FOUND);
	EXPECT_EQ(fs->unlink(NULL, in_tmp("none")), ERR_NOT_FOUND);
	EXPECT_EQ(fs->rename(NULL, in_tmp("none"), in_tmp("b")), ERR_NOT_FOUND);
	EXPECT_EQ(fs->rmdir(NULL, in_tmp("none")), ERR_NOT_FOUND);
	EXPECT_EQ(fs->list(NULL, in_tmp("none"), NULL, NULL), ERR_NOT_FOUND);
	file_put(open_new("a"));
	unsigned make = FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE;
	EXPECT_EQ(fs->open(NULL, in_tmp("a"), make, &f), ERR_EXISTS);
	EXPECT_OK(fs->rename(NULL, in_tmp("a"), in_tmp("b")));
	EXPECT_OK(fs->open(NULL, in_tmp("b"), FILE_WRITE | FILE_TRUNCATE, &f));
	file_put(f);
	EXPECT_EQ(fs->mkdir(NULL, in_tmp("b")), ERR_IO);
}

TEST(a_second_lock_is_refused)
{
	struct file *a = open_new("lock"), *b = open_new("lock"), *c;
	EXPECT_OK(fs->lock(a));
	EXPECT_OK(fs->lock(a));
	EXPECT_EQ(fs->lock(b), ERR_LOCKED);
	c = open_new("lock"); /* closing some other descriptor does not drop the lock */
	file_put(c);
	EXPECT_EQ(fs->lock(b), ERR_LOCKED);
	file_put(a);
	EXPECT_OK(fs->lock(b));
	file_put(b);
}

struct seen {
	int files, dirs, with_room;
	int64_t bytes;
};

static void see(void *arg, const struct file_name *f)
{
	struct seen *s = arg;
	s->files += !f->is_dir;
	s->dirs += f->is_dir;
	s->with_room += f->has_room;
	s->bytes += f->is_dir ? 0 : f->size_bytes;
}

/* A file system that reserves nothing is fine, too. */
TEST(reserved_room_is_not_size_and_goes_back)
{
	struct seen before = { 0 }, after = { 0 };
	struct stat st;
	struct file *f;

	EXPECT_OK(fs->mkdir(NULL, in_tmp("room")));
	f = open_new("room/log");
	EXPECT_OK(fs->writev(f, &(struct file_iov){ "12345", 5 }, 1, 0));
	EXPECT_OK(fs->reserve(f, 5, 1 << 20));
	EXPECT_OK(fs->list(NULL, in_tmp("room"), see, &before));
	EXPECT_EQ(before.bytes, 5);
	EXPECT_EQ(fstat(f->fd, &st), 0);
	EXPECT_EQ(before.with_room, st.st_blocks * 512 > 1 << 20);
	EXPECT_OK(fs->truncate(f, 5));
	EXPECT_OK(fs->list(NULL, in_tmp("room"), see, &after));
	EXPECT_EQ(after.bytes, 5);
	EXPECT_EQ(after.with_room, 0);
	file_put(f);
}

TEST(trees_are_made_listed_and_removed_without_following_links)
{
	struct seen s = { 0 };
	EXPECT_OK(files_make_home(&env, in_tmp("tree/x/y/z")));
	EXPECT_OK(files_make_home(&env, in_tmp("tree/x/y/z")));
	EXPECT_OK(fs->mkdir(NULL, in_tmp("outside")));
	file_put(open_new("outside/precious"));
	struct file *f = open_new("tree/x/data");
	EXPECT_OK(fs->writev(f, &(struct file_iov){ "12345", 5 }, 1, 0));
	file_put(f);
	file_put(open_new("tree/x/y/z/deep"));
	EXPECT_EQ(symlink(in_tmp("outside"), in_tmp("tree/x/link")), 0);
	EXPECT_OK(fs->sync_dir(NULL, in_tmp("tree/x")));
	EXPECT_OK(fs->list(NULL, in_tmp("tree/x"), see, &s));
	EXPECT_EQ(s.files, 1);
	EXPECT_EQ(s.dirs, 2);
	EXPECT_EQ(s.bytes, 5);
	EXPECT_OK(fs->rmdir(NULL, in_tmp("tree")));
	EXPECT_EQ(fs->rmdir(NULL, in_tmp("tree")), ERR_NOT_FOUND);
	EXPECT_OK(fs->open(NULL, in_tmp("outside/precious"), FILE_READ, &f));
	file_put(f);
}

TEST(space_is_told_and_a_full_device_is_no_space)
{
	int64_t free_bytes = 0, total = 0;
	struct file *full = NULL;
	EXPECT_OK(fs->space(NULL, test_tmpdir(), &free_bytes, &total));
	EXPECT(free_bytes > 0 && total >= free_bytes);
	if (access("/dev/full", W_OK) != 0) {
		test_skip("/dev/full is not writable");
		return;
	}
	EXPECT_OK(fs->open(NULL, "/dev/full", FILE_WRITE, &full));
	EXPECT_EQ(fs->writev(full, &(struct file_iov){ "x", 1 }, 1, 0), ERR_NOSPACE);
	file_put(full);
}

TEST(descriptors_do_not_leak_into_children)
{
	struct file *f = open_new("a");
	char path[64], target[64];
	snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", f->fd);
	FILE *info = fopen(path, "r");
	bool cloexec = false;
	unsigned flags;
	while (info && fgets(target, sizeof(target), info)) {
		if (sscanf(target, "flags: %o", &flags) == 1)
			cloexec = flags & 02000000;
	}
	if (info)
		fclose(info);
	EXPECT(cloexec);
	file_put(f);
}

static struct job *submitted;

static void keep_job(struct env *e, struct job *j)
{
	j->home = e;
	submitted = j;
}

static int find_disk(const char *path)
{
	return strstr(path, "deleted") ? 3 : DISK_NONE;
}

TEST(an_actor_closes_a_deleted_file_in_a_job_of_its_disk)
{
	struct env actor = { .ops = &(struct env_ops){ .submit = keep_job } };
	struct deferred_closes closes = { &actor, find_disk };
	struct file *kept = open_new("kept"), *deleted = open_new("deleted");
	int fd = deleted->fd;

	EXPECT_OK(fs->unlink(NULL, in_tmp("deleted")));
	files_defer_closes(&closes);
	file_put(kept);
	EXPECT(!submitted);
	file_put(deleted);
	files_defer_closes(NULL);
	ASSERT(submitted);
	EXPECT(submitted->disk == 3 && fcntl(fd, F_GETFD) >= 0);
	submitted->work(submitted);
	submitted->done(submitted);
	EXPECT(fcntl(fd, F_GETFD) < 0);
}
