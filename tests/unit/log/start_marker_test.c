/* The marker of a log start: when a log that is opened obeys it, and when it must not. */
#include "broker/log/start_marker.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

/* Returns the log start. */
static int64_t open_trimmed(struct kit *k)
{
	kit_init(k, 1);
	k->o.config.segment_bytes = 1 << 20;
	EXPECT_OK(kit_open(k));
	for (int i = 0; i < 2; i++) {
		EXPECT_OK(kit_append(k, 1));
		EXPECT_OK(plog_advance_start(k->l, k->end));
		EXPECT_OK(start_marker_put(&k->fs.env, KIT_DIR, k->end));
	}
	EXPECT_OK(kit_append(k, 1));
	return plog_start(k->l);
}

static int64_t reopen_log(struct kit *k, bool is_clean)
{
	EXPECT_OK(plog_close(k->l));
	k->l = NULL;
	k->o.clean = is_clean;
	return EXPECT_OK(kit_open(k)) ? plog_start(k->l) : -1;
}

TEST(a_marker_counts_after_a_crash_and_the_checkpoint_after_a_clean_stop)
{
	struct kit k;
	int64_t start = open_trimmed(&k);

	EXPECT_EQ(reopen_log(&k, false), start);
	EXPECT_EQ(reopen_log(&k, true), 0);
	EXPECT_EQ(reopen_log(&k, false), 0);
	kit_fini(&k);
}

TEST(a_marker_hides_no_records_of_a_log_that_begins_again)
{
	for (int restarts = 0; restarts < 2; restarts++) {
		struct kit k;

		EXPECT(open_trimmed(&k) > 0);
		EXPECT_OK(restarts ? plog_restart(k.l, 0) : plog_truncate(k.l, 0));
		EXPECT_EQ(reopen_log(&k, false), 0);
		kit_fini(&k);
	}
}
