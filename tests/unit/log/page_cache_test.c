/* Which pages of a log are released: none of the window, and none that a reader still needs. */
#include "broker/log/page_cache.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#define MIB (INT64_C(1) << 20)
#define WINDOW (2 * MIB)
#define SEGMENT (6 * MIB)

static void open_log(struct kit *k, int64_t segment_bytes)
{
	kit_init(k, 1);
	k->o.config.segment_bytes = segment_bytes;
	EXPECT_OK(kit_open(k));
}

/* Each batch has one record of a quarter MiB. */
static void append_mib(struct kit *k, int n)
{
	for (int i = 0; i < 4 * n; i++)
		EXPECT_OK(kit_append_one(k, k->end, 1, MIB / 4, 1000));
}

/* Returns the length of the next range, which starts at the beginning of a segment; 0: none. */
static int64_t take_stale(struct kit *k, int64_t now_ms)
{
	struct writeback_chunk range;

	if (!plog_take_stale(k->l, WINDOW, now_ms, &range))
		return 0;
	EXPECT_EQ(range.at, 0);
	file_put(range.file);
	return range.n;
}

/* Returns the position of the batch. */
static int64_t read_batch(struct kit *k, int64_t offset)
{
	struct plog_read span;

	EXPECT_OK(plog_read(k->l, offset, k->end, 1, true, &span));
	file_put(span.file);
	return span.at;
}

TEST(pages_behind_the_window_are_released_in_steps)
{
	struct kit k;

	open_log(&k, 100 * MIB);
	append_mib(&k, 5);
	EXPECT_EQ(take_stale(&k, 0), 0);
	append_mib(&k, 2);
	EXPECT_EQ(take_stale(&k, 0), plog_bytes(k.l) - WINDOW);
	EXPECT_EQ(take_stale(&k, 0), 0);
	kit_fini(&k);
}

TEST(closed_segments_are_released_whole_and_once)
{
	struct kit k;
	int n_ranges = 0;

	open_log(&k, SEGMENT);
	append_mib(&k, 21);
	for (int64_t n; n_ranges < 10 && (n = take_stale(&k, 0)) > 0; n_ranges++)
		EXPECT(n > SEGMENT - MIB / 2 && n <= SEGMENT);
	EXPECT_EQ(n_ranges, 3);
	kit_fini(&k);
}

TEST(pages_are_released_behind_the_slowest_reader_until_it_stops)
{
	struct kit k;
	int64_t at = 0;

	open_log(&k, 100 * MIB);
	append_mib(&k, 16);
	EXPECT(take_stale(&k, 0) > 0);
	(void)read_batch(&k, 0);
	for (int64_t offset = 30; offset < 50; offset += 2) /* more readers than are remembered */
		(void)read_batch(&k, offset);
	append_mib(&k, 8);
	EXPECT_EQ(take_stale(&k, 1000), 0);
	for (int64_t offset = 1; offset < 20; offset++)
		at = read_batch(&k, offset);
	EXPECT_EQ(take_stale(&k, 2000), at);
	EXPECT_EQ(take_stale(&k, 60000), plog_bytes(k.l) - WINDOW);
	kit_fini(&k);
}

TEST(pages_that_an_earlier_process_wrote_are_left_alone)
{
	struct kit k;

	open_log(&k, SEGMENT);
	append_mib(&k, 14);
	kit_close(&k);
	EXPECT_OK(kit_open(&k));
	EXPECT_EQ(take_stale(&k, 0), 0);
	EXPECT_EQ(take_stale(&k, 1000), 0);
	kit_fini(&k);
}
