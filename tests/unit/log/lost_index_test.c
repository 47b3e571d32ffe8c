/* Lookups by time and retention rely on the newest timestamp of each segment. */
#include "broker/log/retention.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

static void remove_first_time_index(struct kit *k)
{
	kit_close(k);
	EXPECT_OK(k->fs.env.files->unlink(&k->fs.env, KIT_DIR "/00000000000000000000.timeindex"));
	EXPECT_OK(kit_open(k));
	EXPECT_OK(k->fs.env.files->sync_dir(&k->fs.env, KIT_DIR));
}

TEST(a_lost_time_index_never_makes_a_segment_look_older)
{
	for (uint64_t seed = 0; seed < 20; seed++) {
		bool is_active = seed == 0;
		struct plog_time found;
		struct kit k;

		kit_init(&k, seed);
		k.o.config.segment_bytes = is_active ? 100000 : 1500;
		EXPECT_OK(kit_open(&k));
		for (int i = 0; i < 12; i++)
			EXPECT_OK(kit_append_one(&k, i, 1, 400, i == 1 ? 900 : 100));
		remove_first_time_index(&k);
		if (!is_active) {
			kit_crash(&k);
			fakefs_power_loss(&k.fs);
			k.o.clean = false;
			k.o.recovery_point = 12;
			EXPECT_OK(kit_open(&k));
		}
		EXPECT_OK(plog_find_time(k.l, 500, INT64_MAX, &found));
		EXPECT_EQ(found.offset, 1);
		kit_fini(&k);
	}
}

#define FIRST_TIMES KIT_DIR "/00000000000000000000.timeindex"
#define BATCHES 6 /* of a segment */
#define ENTRY_BYTES 12

static int64_t get_time_ms(int64_t offset)
{
	return INT64_C(1800000000000) + offset * 1000;
}

static void write_segments(struct kit *k, int n)
{
	kit_init(k, 1);
	k->o.config.segment_bytes = BATCHES * 500;
	k->o.config.retention_ms = 60000;
	EXPECT_OK(kit_open(k));
	for (int i = 0; i < n * BATCHES; i++)
		EXPECT_OK(kit_append_one(k, i, 1, 400, get_time_ms(i)));
	EXPECT_EQ(plog_segments(k->l), n);
	kit_close(k);
}

/* A negative bit keeps only the first entries. */
static void open_with_damaged_times(struct kit *k, int bit)
{
	uint8_t damaged[(BATCHES - 1) * ENTRY_BYTES];
	const uint8_t *bytes;
	int64_t n;

	write_segments(k, 2);
	ASSERT(fakefs_get(&k->fs, FIRST_TIMES, &bytes, &n) && n == sizeof(damaged));
	memcpy(damaged, bytes, sizeof(damaged));
	if (bit >= 0)
		damaged[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
	fakefs_put(&k->fs, FIRST_TIMES, damaged, bit >= 0 ? n : n + bit * ENTRY_BYTES);
	EXPECT_OK(kit_open(k));
}

TEST(a_damaged_time_index_deletes_no_record_early)
{
	for (int bit = 1 - BATCHES; bit < (BATCHES - 1) * ENTRY_BYTES * 8 && !test_failed();
	     bit++) {
		struct kit k;
		int32_t n;

		open_with_damaged_times(&k, bit);
		EXPECT_OK(kit_retain(k.l, INT64_MAX, get_time_ms(BATCHES - 1) + 60000, &n));
		EXPECT_EQ(plog_start(k.l), 0);
		kit_fini(&k);
	}
}

static void damage_batch_header(struct kit *k, int offset)
{
	const char *path = KIT_DIR "/00000000000000000000.log";
	uint8_t damaged[BATCHES * 500];
	const uint8_t *bytes;
	int64_t n;

	ASSERT(fakefs_get(&k->fs, path, &bytes, &n) && n <= (int64_t)sizeof(damaged));
	memcpy(damaged, bytes, (size_t)n);
	memset(damaged + n / BATCHES * offset, 0, BATCH_HEADER_BYTES);
	fakefs_put(&k->fs, path, damaged, n);
}

TEST(a_segment_whose_age_cannot_be_read_expires_with_the_next)
{
	for (int offset = 0; offset < BATCHES; offset++) {
		struct kit k;
		int32_t n;

		open_with_damaged_times(&k, 2 - BATCHES);
		kit_close(&k);
		damage_batch_header(&k, offset);
		EXPECT_OK(kit_open(&k));
		EXPECT_OK(kit_retain(k.l, INT64_MAX, get_time_ms(BATCHES - 1) + 60000, &n));
		EXPECT_EQ(plog_start(k.l), 0);
		EXPECT_OK(kit_retain(k.l, INT64_MAX, get_time_ms(2 * BATCHES) + 60000, &n));
		EXPECT_EQ(plog_start(k.l), 2 * BATCHES);
		kit_fini(&k);
	}
}

/* Of the last entry only the high bits: a search does not read the segments that it passes. */
TEST(a_damaged_time_entry_makes_a_search_skip_no_record)
{
	for (int bit = 0; bit < ((BATCHES - 2) * ENTRY_BYTES + 6) * 8 && !test_failed(); bit++) {
		struct plog_time found;
		struct kit k;

		open_with_damaged_times(&k, bit);
		for (int offset = 0; offset < BATCHES; offset++) {
			EXPECT_OK(plog_find_time(k.l, get_time_ms(offset), INT64_MAX, &found));
			EXPECT_EQ(found.offset, offset);
		}
		kit_fini(&k);
	}
}

TEST(retention_confirms_many_segments_in_steps)
{
	struct kit k;
	int32_t n;

	write_segments(&k, 150);
	EXPECT_OK(kit_open(&k));
	EXPECT_OK(kit_retain(k.l, INT64_MAX, get_time_ms(150 * BATCHES) + 60000, &n));
	EXPECT(n < 150);
	EXPECT_EQ(plog_start(k.l), 150 * BATCHES);
	kit_fini(&k);
}
