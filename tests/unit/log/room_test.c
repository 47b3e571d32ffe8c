/* Blocks ahead of the records: who asks for them, and that what is not used goes back. */
#include "broker/log/log.h"
#include "broker/log/prealloc.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#include <stdio.h>

/* On the disk, and in no file. */
static int64_t spare(const struct kit *k)
{
	int64_t bytes = k->fs.bytes;

	for (int i = 0; i < k->fs.names.n; i++) {
		const uint8_t *at;
		int64_t n;

		if (k->fs.names.v[i].inode &&
		    fakefs_get((struct fakefs *)(uintptr_t)&k->fs, k->fs.names.v[i].path, &at, &n))
			bytes -= n;
	}
	return bytes;
}

static enum err append_fast(struct kit *k)
{
	k->now_ms = 1000000;
	return kit_append(k, 8);
}

static void open_fast(struct kit *k)
{
	kit_init(k, 5);
	k->o.config.segment_bytes = 200000;
	EXPECT_OK(kit_open(k));
	for (int i = 0; i < 60; i++)
		EXPECT_OK(append_fast(k));
	while (spare(k) == 0 && !test_failed())
		EXPECT_OK(append_fast(k));
}

TEST(a_log_that_grows_fast_has_room_for_half_of_what_it_holds)
{
	struct kit k;

	open_fast(&k);
	EXPECT(spare(&k) > 0 && spare(&k) <= plog_bytes(k.l) / 2 + 30000);
	EXPECT(k.fs.reserves < 8);
	kit_check(&k, 50);
	kit_fini(&k);
}

TEST(what_a_fast_log_has_written_is_sent_once_in_whole_pieces)
{
	const int64_t piece_bytes = 200000 / 8 * 2;
	struct writeback_chunk piece;
	int64_t sent = 0;
	struct kit k;

	open_fast(&k);
	while (sent < 3 * piece_bytes && !test_failed()) {
		if (plog_take_chunk(k.l, 0, &piece)) {
			EXPECT_EQ(piece.at, sent);
			sent += piece.n;
			file_put(piece.file);
		}
		EXPECT_EQ(sent, plog_bytes(k.l) / piece_bytes * piece_bytes);
		EXPECT(!plog_take_chunk(k.l, 0, &piece));
		EXPECT_OK(append_fast(&k));
	}
	kit_fini(&k);
}

/* Appends 6 MiB, and returns the most bytes that ever waited for their write-back. */
static int64_t measure_unsent(struct kit *k, int64_t step_ms, int64_t piece_bytes)
{
	struct writeback_chunk piece;
	int64_t sent = 0, most = 0;

	k->o.config.segment_bytes = 1 << 30;
	EXPECT_OK(kit_open(k));
	for (int64_t i = 0; plog_bytes(k->l) < 6 << 20 && !test_failed(); i++) {
		k->now_ms += step_ms;
		EXPECT_OK(kit_append_one(k, k->end, 20, 100, k->now_ms));
		if (plog_take_chunk(k->l, i * step_ms, &piece)) {
			EXPECT_EQ(piece.at, sent);
			EXPECT_EQ(piece.n, piece_bytes);
			sent += piece.n;
			file_put(piece.file);
		}
		EXPECT(sent <= plog_bytes(k->l));
		most = i64_max(most, plog_bytes(k->l) - sent);
	}
	return most;
}

TEST(the_size_of_pieces_follows_the_rate_and_limits_dirty_pages)
{
	static const struct {
		bool preallocates;
		int64_t step_ms, piece_bytes;
	} cases[] = { { false, 10, 256 << 10 }, { true, 10, 256 << 10 }, { false, 0, 2 << 20 } };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct kit k;

		kit_init(&k, 5);
		k.o.config.preallocate = cases[i].preallocates;
		EXPECT(measure_unsent(&k, cases[i].step_ms, cases[i].piece_bytes) <
		       2 * cases[i].piece_bytes);
		kit_fini(&k);
	}
}

TEST(logs_that_grow_alike_start_their_write_back_at_different_times)
{
	int n_by_quarter[4] = { 0 };

	for (int i = 0; i < 16; i++) {
		char dir[64];
		struct kit k;

		kit_init(&k, 5);
		snprintf(dir, sizeof(dir), KIT_DIR "%d", i);
		k.o.dir = dir;
		n_by_quarter[measure_unsent(&k, 10, 256 << 10) / (64 << 10) % 4]++;
		kit_fini(&k);
	}
	for (size_t i = 0; i < ARRAY_LEN(n_by_quarter); i++)
		EXPECT(n_by_quarter[i] > 0);
}

TEST(slow_and_small_logs_ask_for_nothing)
{
	struct kit k;

	kit_init(&k, 5);
	k.o.config.segment_bytes = 200000;
	EXPECT_OK(kit_open(&k));
	for (int i = 0; i < 200; i++) {
		EXPECT_OK(kit_append(&k, 2));
		k.now_ms += 1000;
	}
	k.o.config.segment_bytes = 1 << 30;
	plog_set_config(k.l, &k.o.config);
	for (int i = 0; i < 200; i++)
		EXPECT_OK(append_fast(&k));
	EXPECT_EQ(k.fs.reserves, 0);
	EXPECT(!plog_take_chunk(k.l, 0, &(struct writeback_chunk){ 0 }));
	kit_fini(&k);
}

TEST(what_was_not_used_goes_back)
{
	struct kit k;

	open_fast(&k);
	kit_close(&k);
	EXPECT_EQ(spare(&k), 0);
	kit_check_files(&k);
	kit_fini(&k);

	open_fast(&k);
	kit_flush(&k);
	EXPECT(plog_sleep(k.l)); /* nobody wrote for a while */
	EXPECT_EQ(spare(&k), 0);
	kit_fini(&k);

	open_fast(&k);
	EXPECT_OK(plog_truncate(k.l, k.end - 1));
	EXPECT_EQ(spare(&k), 0);
	kit_forget_from(&k, k.end - 1);
	kit_check(&k, 50);
	kit_fini(&k);
}

TEST(a_roll_gives_back_what_the_old_segment_had)
{
	struct kit k;
	int64_t had;

	open_fast(&k);
	had = plog_segment_base(k.l, k.end);
	k.o.config.segment_ms = 0;
	plog_set_config(k.l, &k.o.config);
	k.now_ms += 100000;
	EXPECT_OK(kit_append(&k, 1));
	EXPECT(plog_segment_base(k.l, k.end) > had);
	EXPECT_EQ(spare(&k), 0);
	kit_fini(&k);
}

TEST(after_a_kill_the_log_is_whole_and_at_its_size)
{
	struct kit k;

	open_fast(&k);
	kit_crash(&k);
	EXPECT(spare(&k) > 0);
	EXPECT_OK(kit_open(&k));
	EXPECT_EQ(spare(&k), 0);
	EXPECT_EQ(k.rec.bytes_cut, 0);
	kit_check(&k, 50);
	kit_fini(&k);
}

/* The same records fit as without any room. */
TEST(a_disk_that_is_nearly_full_is_not_filled_by_room)
{
	int64_t fit[2];

	for (int with_room = 0; with_room < 2; with_room++) {
		struct kit k;

		kit_init(&k, 11);
		k.fs.bytes_max = 300000;
		k.o.config.segment_bytes = with_room ? 200000 : 1 << 30;
		EXPECT_OK(kit_open(&k));
		while (append_fast(&k) == ERR_OK)
			;
		EXPECT_EQ(k.fs.reserves > 0, with_room);
		fit[with_room] = k.end;
		kit_check(&k, 50);
		kit_fini(&k);
	}
	EXPECT(fit[1] >= fit[0] * 9 / 10);
}

TEST(preallocate_is_the_whole_segment_where_the_disk_can_spare_it)
{
	static const struct {
		int64_t disk, spare_bytes;
		bool is_given;
	} cases[] = { { 90000, 0, false },
		      { 110000, 0, false },
		      { 500000, 0, true },
		      { 500000, 200000, false },
		      { 500000, 600000, false } };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct kit k;

		kit_init(&k, 3);
		k.o.config.preallocate = true;
		k.o.config.segment_bytes = 100000;
		k.o.config.spare_bytes = cases[i].spare_bytes;
		k.fs.bytes_max = cases[i].disk;
		EXPECT_OK(kit_open(&k));
		EXPECT_OK(kit_append(&k, 1));
		EXPECT_EQ(spare(&k), cases[i].is_given ? 100000 - plog_bytes(k.l) : 0);
		kit_close(&k);
		EXPECT_EQ(spare(&k), 0);
		kit_fini(&k);
	}
}
