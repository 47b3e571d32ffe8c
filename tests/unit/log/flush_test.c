/* One flush after the other, as with flush.ack=fsync. */
#include "broker/log/log.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

static bool is_marked(struct kit *k)
{
	const uint8_t *at;
	int64_t n;

	return fakefs_get(&k->fs, KIT_DIR "/sync-under-way", &at, &n);
}

TEST(what_comes_during_a_flush_is_the_next_ones)
{
	struct plog_flush *f;
	struct kit k;
	int64_t end;

	kit_init(&k, 20);
	EXPECT_OK(kit_open(&k));
	EXPECT_OK(kit_append(&k, 1));
	end = plog_end(k.l);
	f = plog_flush_begin(k.l);
	ASSERT(f);
	plog_flush_work(f);
	EXPECT_OK(kit_append(&k, 1));
	EXPECT_OK(plog_flush_end(k.l, f));
	EXPECT_EQ(plog_recovery_point(k.l), end);
	kit_fini(&k);
}

TEST(the_mark_of_a_sync_stays_while_one_follows_the_other)
{
	struct kit k;

	kit_init(&k, 20);
	k.o.config.flushes_always = true;
	EXPECT_OK(kit_open(&k));
	for (int closes = 0; closes < 2; closes++) {
		EXPECT_OK(kit_append(&k, 3));
		kit_flush(&k);
		EXPECT(is_marked(&k));
		if (closes)
			kit_close(&k);
		else
			EXPECT(plog_sleep(k.l));
		EXPECT(!is_marked(&k));
	}
	kit_fini(&k);
}
