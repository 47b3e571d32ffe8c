/* What cannot be read is no empty directory, and what was taken away is not made anew.  The errors
 * of a sick device are made here: this readdir is called instead of the C library's. */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/env/descriptors.h"
#include "common/env/files_posix.h"
#include "tests/lib/test.h"

static struct env env = { .files = &files_posix };
static int names_until_error = -1;

struct dirent *readdir(DIR *d)
{
	static struct dirent *(*real)(DIR *);

	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "readdir");
	if (names_until_error == 0) {
		errno = EIO;
		return NULL;
	}
	names_until_error -= names_until_error > 0;
	return real(d);
}

static const char *in_tmp(const char *name)
{
	static char path[4][512];
	static int turn;
	char *p = path[turn++ % 4];

	snprintf(p, sizeof(path[0]), "%s/%s", test_tmpdir(), name);
	return p;
}

static void put(const char *name, size_t n)
{
	struct file *f = NULL;

	EXPECT_OK(env.files->open(&env, in_tmp(name), FILE_WRITE | FILE_CREATE, &f));
	EXPECT_OK(f->ops->writev(f, &(struct file_iov){ "12345678", n }, 1, 0));
	file_put(f);
}

static void count(void *arg, const struct file_name *f)
{
	(void)f;
	++*(int *)arg;
}

TEST(a_directory_that_cannot_be_read_is_not_empty)
{
	int n = 0;

	put("a", 1);
	put("b", 1);
	for (int after = 0; after < 4; after++) { /* ".", "..", a, b */
		names_until_error = after;
		EXPECT_EQ(env.files->list(&env, test_tmpdir(), count, &n), ERR_IO);
		names_until_error = after;
		EXPECT_EQ(env.files->rmdir(&env, test_tmpdir()), ERR_IO);
		put("a", 1);
		put("b", 1);
	}
	names_until_error = -1;
	n = 0;
	EXPECT_OK(env.files->list(&env, test_tmpdir(), count, &n));
	EXPECT_EQ(n, 2);
}

TEST(a_name_that_cannot_be_looked_at_is_not_missing)
{
	int n = 0;

	EXPECT_EQ(symlink("nowhere", in_tmp("a")), 0);
	EXPECT_OK(env.files->list(&env, test_tmpdir(), count, &n));
	EXPECT_EQ(n, 1);
	EXPECT_EQ(symlink("loop", in_tmp("loop")), 0);
	EXPECT_EQ(env.files->list(&env, test_tmpdir(), count, &n), ERR_IO);
}

TEST(a_file_begins_where_there_are_no_bytes)
{
	struct file *f = NULL;
	int64_t bytes = 0;

	put("full", 8);
	put("empty", 0);
	EXPECT_EQ(file_begin(&env, in_tmp("full"), 0, &f), ERR_IO);
	EXPECT(f == NULL);
	EXPECT_OK(env.files->open(&env, in_tmp("full"), FILE_READ, &f));
	EXPECT_OK(f->ops->size(f, &bytes));
	EXPECT_EQ(bytes, 8);
	file_put(f);
	EXPECT_OK(file_begin(&env, in_tmp("empty"), 0, &f));
	file_put(f);
	EXPECT_OK(file_begin(&env, in_tmp("new"), 0, &f));
	file_put(f);
	EXPECT_EQ(symlink("nowhere", in_tmp("link")), 0);
	EXPECT_EQ(file_begin(&env, in_tmp("link"), 0, &f), ERR_IO);
	EXPECT(access(in_tmp("nowhere"), F_OK) != 0);
}

TEST(a_file_that_stays_open_leaves_the_last_descriptors)
{
	struct rlimit before, tight;
	struct file *f = NULL;
	int lowest;

	put("unused", 0);
	close(lowest = dup(STDERR_FILENO));
	EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
	tight = (struct rlimit){ (rlim_t)lowest + RESERVE_AFTER_FILES, before.rlim_max };
	EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &tight), 0);
	EXPECT_EQ(file_begin(&env, in_tmp("refused"), FILE_KEPT, &f), ERR_NOFILES);
	EXPECT(access(in_tmp("refused"), F_OK) != 0);
	EXPECT_EQ(file_begin(&env, in_tmp("unused"), FILE_KEPT, &f), ERR_NOFILES);
	EXPECT_EQ(access(in_tmp("unused"), F_OK), 0);
	EXPECT_OK(file_begin(&env, in_tmp("brief"), 0, &f));
	file_put(f);
	EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

TEST(nothing_is_made_where_a_directory_was_taken_away)
{
	struct file *f = NULL;
	struct uuid dir, inner;

	EXPECT_OK(files_make_home(&env, in_tmp("disk/t-0")));
	put("disk/t-0/a", 1);
	dir = file_id(&env, in_tmp("disk"));
	inner = file_id(&env, in_tmp("disk/t-0"));
	EXPECT(file_is_still(&env, in_tmp("disk"), dir));
	EXPECT_OK(env.files->rename(&env, in_tmp("disk"), in_tmp("away")));
	EXPECT(!file_is_still(&env, in_tmp("disk"), dir));
	EXPECT(file_is_still(&env, in_tmp("away"), dir));
	EXPECT(file_is_still(&env, in_tmp("away/t-0"), inner));
	EXPECT_EQ(env.files->mkdir(&env, in_tmp("disk/t-1")), ERR_IO);
	EXPECT_EQ(env.files->open(&env, in_tmp("disk/b"), FILE_WRITE | FILE_CREATE, &f), ERR_IO);
	EXPECT(access(in_tmp("disk"), F_OK) != 0);
	EXPECT_OK(env.files->mkdir(&env, in_tmp("disk"))); /* an empty mount point */
	EXPECT(!file_is_still(&env, in_tmp("disk"), dir));
}
