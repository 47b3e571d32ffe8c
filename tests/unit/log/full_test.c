/* A log on a full copy-on-write disk, which may refuse any change. */
#include "broker/log/log.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#define COPYING (FAKE_OPEN | FAKE_WRITE | FAKE_TRUNCATE)
#define FROZEN (COPYING | FAKE_NAME)

static void open_with_records(struct kit *k, uint64_t seed)
{
	kit_init(k, seed);
	EXPECT_OK(kit_open(k));
	for (int i = 0; i < 30; i++)
		EXPECT_OK(kit_append(k, 3));
}

static void expect_whole_after_a_power_loss(struct kit *k)
{
	k->fs.full_kinds = 0;
	EXPECT_OK(kit_append(k, 3));
	for (int i = 0; i < 10; i++) /* one flush covers a few segments */
		kit_flush(k);
	EXPECT_EQ(plog_recovery_point(k->l), k->end);
	kit_crash(k);
	fakefs_power_loss(&k->fs);
	EXPECT_OK(kit_open(k));
	EXPECT_EQ(k->rec.corrupt_offset, -1);
	EXPECT_EQ(plog_end(k->l), k->end);
	kit_check(k, 50);
}

TEST(a_log_is_served_after_a_kill_whatever_the_disk_refuses)
{
	for (uint64_t seed = 0; seed < 60 && !test_failed(); seed++) {
		struct kit k;

		open_with_records(&k, seed);
		k.fs.full_kinds = seed % 2 ? COPYING : FROZEN;
		EXPECT_EQ(kit_append_one(&k, k.end, 1, 10, k.now_ms), ERR_NOSPACE);
		EXPECT(!plog_failed(k.l));
		kit_crash(&k);
		k.o.recovery_point = 0;
		k.o.is_unsure = seed % 3 == 0;
		if (EXPECT_OK(kit_open(&k))) {
			EXPECT_EQ(plog_end(k.l), k.end);
			kit_check(&k, 50);
			if (k.o.is_unsure) /* nothing was written again, so nothing is durable */
				EXPECT(!plog_flush_begin(k.l) && plog_recovery_point(k.l) == 0);
			expect_whole_after_a_power_loss(&k);
		}
		kit_fini(&k);
	}
}

/* After a failed sync the kernel takes the bytes for written, so another sync alone saves none. */
TEST(a_rewrite_that_lacked_space_precedes_the_next_flush)
{
	struct plog_flush *flush;
	struct kit k;

	open_with_records(&k, 1);
	kit_crash(&k);
	k.fs.full_kinds = COPYING;
	k.o.recovery_point = 0;
	k.o.is_unsure = true;
	EXPECT_OK(kit_open(&k));
	k.fs.full_kinds = 0;
	k.fs.writes = k.fs.read_bytes = 0;
	flush = plog_flush_begin(k.l);
	ASSERT(flush);
	EXPECT(k.fs.read_bytes >= plog_bytes(k.l) && k.fs.writes >= plog_segments(k.l));
	plog_flush_work(flush);
	EXPECT_OK(plog_flush_end(k.l, flush));
	kit_fini(&k);
}

TEST(a_torn_append_that_cannot_be_truncated_is_truncated_later)
{
	for (uint64_t seed = 0; seed < 30 && !test_failed(); seed++) {
		struct kit k;

		open_with_records(&k, seed);
		k.fs.full_kinds = COPYING;
		EXPECT_EQ(kit_append_one(&k, k.end, 1, 200, k.now_ms), ERR_NOSPACE);
		k.fs.full_kinds = 0;
		kit_close(&k);
		EXPECT_OK(kit_open(&k));
		EXPECT_EQ(k.rec.bytes_cut, 0);
		kit_check(&k, 50);
		kit_fini(&k);
	}
}

TEST(a_refused_truncation_changes_nothing)
{
	for (uint64_t seed = 0; seed < 30 && !test_failed(); seed++) {
		struct kit k;

		open_with_records(&k, seed);
		k.fs.full_kinds = FROZEN;
		EXPECT_EQ(plog_truncate(k.l, k.end - 1 - (int64_t)seed), ERR_NOSPACE);
		EXPECT(!plog_failed(k.l));
		kit_check(&k, 50);
		expect_whole_after_a_power_loss(&k);
		kit_fini(&k);
	}
}

TEST(a_trim_frees_space_without_a_new_name_and_leaves_no_hole)
{
	struct kit k;
	int32_t n;
	int64_t bytes;

	open_with_records(&k, 1);
	EXPECT_OK(plog_advance_start(k.l, k.end));
	k.fs.full_kinds = FROZEN;
	bytes = plog_bytes(k.l);
	EXPECT_EQ(kit_retain(k.l, k.end, k.now_ms, &n), ERR_NOSPACE);
	EXPECT_EQ(plog_bytes(k.l), bytes);
	k.fs.full_kinds = COPYING;
	bytes = k.fs.bytes;
	EXPECT_OK(kit_retain(k.l, k.end, k.now_ms, &n));
	EXPECT(n > 0 && k.fs.bytes < bytes / 2);
	k.fs.full_kinds = 0;
	EXPECT_OK(kit_retain(k.l, k.end, k.now_ms, &n));
	EXPECT_EQ(plog_bytes(k.l), 0);
	kit_fini(&k);
}

TEST(a_sync_without_space_fails_its_log_and_not_the_device)
{
	struct plog_flush *f;
	struct kit k;

	open_with_records(&k, 2);
	k.fs.full_kinds = FAKE_SYNC;
	f = plog_flush_begin(k.l);
	plog_flush_work(f);
	EXPECT_EQ(plog_flush_end(k.l, f), ERR_IO);
	EXPECT(plog_failed(k.l) && plog_ran_out(k.l));
	k.fs.full_kinds = 0;
	kit_crash(&k);
	kit_fini(&k);
}
