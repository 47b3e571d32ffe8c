/* The cluster's secret as a file: what is one, and what becomes of it when the file changes. */
#include <stdio.h>
#include <sys/stat.h>

#include "common/base/log.h"
#include "common/env/files_posix.h"
#include "common/env/secret.h"
#include "tests/lib/test.h"

static int64_t now_us = 1;
static int64_t clock_us(struct env *env)
{
	(void)env;
	return now_us;
}
static const struct env_ops ops = { .mono_us = clock_us };
static struct env env = { .ops = &ops, .files = &files_posix };

static struct str write_file(const char *text)
{
	static char path[512];
	FILE *f;

	snprintf(path, sizeof(path), "%s/secret", test_tmpdir());
	f = fopen(path, "w");
	EXPECT(f && fputs(text, f) >= 0 && fclose(f) == 0);
	return str_of(path);
}

static const char *refusal_of(const char *text)
{
	static char why[300];
	struct secret s;

	EXPECT(!secret_parse(str_of(text), &s, why, sizeof(why)));
	return why;
}

TEST(a_secret_is_one_line_or_two_and_long_enough)
{
	struct secret s;
	char why[200];

	EXPECT(secret_parse(STR("\n  0123456789abcdef \r\n\n"), &s, why, sizeof(why)));
	EXPECT_EQ(s.n, 1);
	EXPECT_STR(secret_line(&s, 0), "0123456789abcdef");
	EXPECT(secret_parse(STR("\xef\xbb\xbf# of the cluster in Rome\n0123456789abcdef"), &s, why,
			    sizeof(why)));
	EXPECT_EQ(s.n, 1);
	EXPECT_STR(secret_line(&s, 0), "0123456789abcdef");
	EXPECT(strstr(refusal_of("0123456789abcde"), "15 characters: use at least 16"));
	EXPECT(strstr(refusal_of(" \n"), "is empty"));
	EXPECT(strstr(refusal_of("0123456789abcdef\n0123456789abcdeg\n0123456789abcdeh"),
		      "more than two lines"));
}

TEST(without_a_file_there_is_none_and_a_missing_file_is_refused)
{
	char why[400] = "";
	struct secret s;

	EXPECT_OK(secret_open(&env, STR(""), true, &s, why, sizeof(why)));
	EXPECT_EQ(s.n, 0);
	EXPECT_EQ(secret_open(&env, STR("/nowhere/secret"), true, &s, why, sizeof(why)),
		  ERR_NOT_FOUND);
	EXPECT(strstr(why, "cluster.secret.file: /nowhere/secret does not exist: copy it from"));
}

TEST(a_changed_file_counts_a_second_later_and_a_broken_one_never)
{
	struct str path = write_file("first secret of the cluster");
	char why[400] = "";
	struct secret s;

	EXPECT_OK(secret_open(&env, path, true, &s, why, sizeof(why)));
	(void)write_file("second secret of the cluster");
	secret_renew(&env, &s);
	EXPECT_STR(secret_line(&s, 0), "first secret of the cluster");
	now_us += 1000000;
	secret_renew(&env, &s);
	EXPECT_STR(secret_line(&s, 0), "second secret of the cluster");
	(void)write_file("short");
	now_us += 1000000;
	secret_renew(&env, &s);
	EXPECT_STR(secret_line(&s, 0), "second secret of the cluster");
	EXPECT(s.is_required);
}

static void keep_line(void *arg, const char *line, size_t n)
{
	*(bool *)arg |= memmem(line, n, "every user of this machine can read", 35) != NULL;
}

TEST(a_file_that_all_can_read_is_warned_of)
{
	struct str path = write_file("first secret of the cluster");
	char why[400] = "";
	struct secret s;

	for (int mode = 0600; mode <= 0644; mode += 044) {
		bool is_warned = false;

		EXPECT_OK(chmod(path.at, (mode_t)mode));
		log_set_sink(keep_line, &is_warned);
		EXPECT_OK(secret_open(&env, path, true, &s, why, sizeof(why)));
		log_set_sink(NULL, NULL);
		EXPECT_EQ(is_warned, mode == 0644);
	}
}
