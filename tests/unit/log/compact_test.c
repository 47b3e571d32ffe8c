/* Keys and tombstones at random, compacted again and again, against every record ever written. */
#include "tests/lib/test.h"
#include "tests/unit/log/compactkit.h"

TEST(the_last_value_of_each_key_stays)
{
	for (uint64_t seed = 1; seed <= 60 && !test_failed(); seed++) {
		struct ck c;

		ck_init(&c, seed);
		c.slice_bytes = 1 + (int64_t)prng_below(&c.kit.prng, 3000);
		EXPECT_OK(kit_open(&c.kit));
		for (int round = 0; round < 6 && !test_failed(); round++) {
			enum err e;

			EXPECT_OK(ck_fill(&c, 40));
			c.kit.now_ms += (int64_t)prng_below(&c.kit.prng, 3000);
			e = ck_compact(&c);
			EXPECT(e == ERR_OK || e == ERR_NOT_FOUND);
			ck_check(&c);
		}
		kit_close(&c.kit);
		kit_check_files(&c.kit);
		EXPECT_OK(kit_open(&c.kit));
		ck_check(&c);
		ck_fini(&c);
		if (test_failed())
			FAIL("seed %llu", (unsigned long long)seed);
	}
}

TEST(a_full_map_leaves_the_rest_to_the_next_round)
{
	for (uint64_t seed = 1; seed <= 30 && !test_failed(); seed++) {
		int64_t was = 0;
		struct ck c;
		enum err e;

		ck_init(&c, seed);
		c.map_bytes = 20 * COMPACT_SLOT_BYTES;
		EXPECT_OK(kit_open(&c.kit));
		EXPECT_OK(ck_fill(&c, 100));
		while ((e = ck_compact(&c)) == ERR_OK && !test_failed()) {
			EXPECT(c.cleaned > was);
			was = c.cleaned;
			ck_check(&c);
		}
		EXPECT_EQ(e, ERR_NOT_FOUND);
		EXPECT(ck_count(&c) < c.n / 2);
		ck_fini(&c);
	}
}

TEST(tombstones_live_for_their_time_and_not_longer)
{
	struct ck c;
	int n;

	ck_init(&c, 3);
	c.kit.o.config.segment_bytes = 600;
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_OK(ck_fill(&c, 60));
	EXPECT_OK(ck_compact(&c)); /* writes their horizon */
	ck_check(&c);
	n = ck_count(&c);
	c.cleaned = 0;
	c.kit.now_ms += c.retention_ms - 1;
	EXPECT_OK(ck_compact(&c));
	EXPECT_EQ(ck_count(&c), n);
	c.cleaned = 0;
	c.kit.now_ms += 1;
	EXPECT_OK(ck_compact(&c));
	EXPECT(ck_count(&c) < n);
	ck_check(&c);
	ck_fini(&c);
}

TEST(what_would_not_change_is_not_written)
{
	struct ck c;

	ck_init(&c, 5);
	c.retention_ms = 1 << 30;
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_OK(ck_fill(&c, 200));
	EXPECT_OK(ck_compact(&c));
	EXPECT(c.counts.written_bytes > 0);
	for (int i = 0; i < 4; i++) { /* few large segments are made first */
		c.cleaned = 0;
		EXPECT_OK(ck_compact(&c));
	}
	EXPECT_EQ(c.counts.written_bytes, 0);
	ck_check(&c);
	ck_fini(&c);
}

TEST(a_damaged_batch_is_named_and_everything_stays)
{
	uint8_t *bytes;
	struct ck c;
	int64_t n;

	ck_init(&c, 7);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_OK(ck_fill(&c, 60));
	EXPECT(fakefs_get(&c.kit.fs, KIT_DIR "/00000000000000000000.log",
			  (const uint8_t **)(void *)&bytes, &n));
	bytes[n / 2] ^= 1;
	EXPECT_EQ(ck_compact(&c), ERR_CORRUPT);
	bytes[n / 2] ^= 1;
	EXPECT_EQ(ck_count(&c), c.n);
	EXPECT_OK(ck_compact(&c));
	ck_check(&c);
	ck_fini(&c);
}

/* Merged with the next segment, its missing end would pass for a gap of compaction. */
TEST(a_segment_that_lacks_its_last_batches_is_not_compacted)
{
	const uint8_t *bytes;
	uint8_t *first;
	struct batch b;
	struct ck c;
	int64_t n;

	ck_init(&c, 7);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_OK(ck_fill(&c, 60));
	kit_close(&c.kit);
	EXPECT(fakefs_get(&c.kit.fs, KIT_DIR "/00000000000000000000.log", &bytes, &n));
	EXPECT(batch_view(&b, bytes, n) == BATCH_OK && b.size < n);
	first = memcpy(mem_alloc((size_t)b.size), bytes, (size_t)b.size);
	fakefs_put(&c.kit.fs, KIT_DIR "/00000000000000000000.log", first, b.size);
	mem_free(first);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_EQ(ck_compact(&c), ERR_CORRUPT);
	ck_fini(&c);
}

/* ---- dying at every step --------------------------------------------------------------------- */

/* True when the calls never ran out. */
static bool crash_after(uint64_t seed, int64_t calls, bool power)
{
	struct ck c;
	enum err e;
	int64_t was;

	ck_init(&c, seed);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_OK(ck_fill(&c, 60));
	EXPECT_OK(ck_compact(&c));
	EXPECT_OK(ck_fill(&c, 40));
	kit_flush(&c.kit);
	was = c.cleaned;
	c.kit.now_ms += 5000;
	c.kit.fs.fail_after = calls;
	c.kit.fs.fail_kinds = FAKE_OPEN | FAKE_WRITE | FAKE_SYNC | FAKE_TRUNCATE | FAKE_NAME;
	e = ck_compact(&c);
	c.kit.fs.fail_after = -1;
	kit_crash(&c.kit);
	if (power)
		fakefs_power_loss(&c.kit.fs);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT(c.kit.rec.corrupt_offset < 0);
	c.cleaned = e ? was : c.cleaned;
	ck_check(&c);
	c.cleaned = 0;
	EXPECT(ck_compact(&c) == ERR_OK);
	ck_check(&c);
	kit_close(&c.kit);
	kit_check_files(&c.kit);
	ck_fini(&c);
	return e == ERR_OK;
}

static void crash_everywhere(bool power)
{
	for (uint64_t seed = 1; seed <= 10 && !test_failed(); seed++)
		for (int64_t calls = 0; !test_failed(); calls++) {
			bool done = crash_after(seed, calls, power);

			if (test_failed())
				FAIL("seed %llu, call %lld", (unsigned long long)seed,
				     (long long)calls);
			if (done)
				break;
		}
}

TEST(dying_at_any_call_leaves_old_or_new)
{
	crash_everywhere(false);
}

TEST(losing_the_power_at_any_call_leaves_old_or_new)
{
	crash_everywhere(true);
}
