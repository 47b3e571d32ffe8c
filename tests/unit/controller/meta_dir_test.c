/* A new controller adopts the id of its cluster on a disk that fails for a moment. */
#include "controller/server/mlog/meta_dir.h"

#include "tests/lib/fakefiles.h"
#include "tests/lib/test.h"

#define DIR "/meta"

enum { NODE_ID = 101, CALLS_MAX = 100 };

/* Returns the result of the first attempt, which fails after so many calls. */
static enum err adopt_with_retry(int64_t calls, struct str retried_id)
{
	struct meta_dir dir;
	struct fakefs fs;
	char why[512] = "";
	enum err e;

	fakefs_init(&fs, 1);
	EXPECT_OK(meta_dir_open(&fs.env, DIR, NODE_ID, STR("own"), &dir, why, sizeof(why)));
	fs.fail_after = calls;
	e = meta_dir_adopt(&fs.env, DIR, NODE_ID, STR("theirs"), &dir);
	fs.fail_after = -1;
	EXPECT(strcmp(dir.cluster_id, e ? "own" : "theirs") == 0);
	EXPECT_OK(meta_dir_adopt(&fs.env, DIR, NODE_ID, retried_id, &dir));
	meta_dir_close(&dir);
	if (meta_dir_open(&fs.env, DIR, NODE_ID, retried_id, &dir, why, sizeof(why)))
		FAIL("after a failure at call %lld: %s", (long long)calls, why);
	meta_dir_close(&dir);
	fakefs_fini(&fs);
	return e;
}

TEST(a_retry_after_a_failure_at_any_call_writes_its_id)
{
	enum err e = ERR_IO;

	for (int64_t calls = 0; e && calls < CALLS_MAX; calls++) {
		e = adopt_with_retry(calls, STR("theirs"));
		EXPECT_EQ(adopt_with_retry(calls, STR("own")), e);
	}
	EXPECT_OK(e);
}
