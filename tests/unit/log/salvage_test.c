/* A segment that is cut short or damaged at any byte: the log that opens is a valid prefix. */
#include "broker/log/log.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"
#include <stdio.h>

#define SEGMENT0 KIT_DIR "/00000000000000000000.log"

/* The names of `from` in a new kit, at the point of being opened. */
static void copy_kit(struct kit *to, const struct kit *from, uint64_t seed)
{
	kit_init(to, seed);
	to->o = from->o;
	to->now_ms = from->now_ms;
	fakefs_copy(&from->fs, &to->fs);
}

/* Does the log hold exactly the first batches of `from`, as many as fit in n bytes? */
static void expect_prefix(struct kit *k, const struct kit *from, int64_t n)
{
	int64_t want = 0, got;
	uint8_t *all = kit_read_all(k, &got);
	int i = 0;

	for (; i < from->n && want + from->v[i].view.size <= n; want += from->v[i++].view.size)
		;
	if (EXPECT_EQ(got, want))
		for (int64_t at = 0, j = 0; j < i; at += from->v[j++].view.size)
			EXPECT_MEM(all + at, from->v[j].bytes, (size_t)from->v[j].view.size);
	EXPECT_EQ(plog_end(k->l), i > 0 ? batch_last_offset(&from->v[i - 1].view) + 1 : 0);
	mem_free(all);
}

TEST(a_log_cut_at_any_byte_is_its_valid_prefix)
{
	const uint8_t *at;
	struct kit whole;
	int64_t n;

	kit_init(&whole, 1);
	whole.o.config.segment_bytes = 1 << 20;
	EXPECT_OK(kit_open(&whole));
	for (int i = 0; i < 6; i++)
		EXPECT_OK(kit_append(&whole, 3));
	kit_crash(&whole);
	whole.o.recovery_point = 0;
	EXPECT(fakefs_get(&whole.fs, SEGMENT0, &at, &n));
	for (int64_t cut = 0; cut <= n && !test_failed(); cut++) {
		struct kit k;

		copy_kit(&k, &whole, 2);
		fakefs_put(&k.fs, SEGMENT0, at, cut);
		EXPECT_OK(kit_open(&k));
		expect_prefix(&k, &whole, cut);
		EXPECT_EQ(k.rec.corrupt_offset, -1);
		EXPECT_EQ(k.rec.bytes_cut + plog_bytes(k.l), cut);
		k.end = plog_end(k.l);
		if (cut % 16 == 0) { /* and it goes on from there */
			EXPECT_OK(kit_append(&k, 3));
			EXPECT_EQ(plog_end(k.l), k.end);
			kit_close(&k);
			EXPECT_OK(kit_open(&k));
			EXPECT_EQ(plog_end(k.l), k.end);
		}
		kit_fini(&k);
	}
	kit_fini(&whole);
}

/* The leader epoch lies outside the CRC; only its order is checked. */
static bool is_epoch_byte(const struct kit *k, int64_t at)
{
	for (int i = 0; i < k->n && at >= 0; at -= k->v[i++].view.size)
		if (at >= 12 && at < 16)
			return true;
	return false;
}

TEST(a_flipped_byte_in_the_middle_is_corruption_and_nothing_is_thrown_away)
{
	const uint8_t *at;
	struct kit whole;
	int64_t n;

	kit_init(&whole, 3);
	whole.o.config.segment_bytes = 1200;
	EXPECT_OK(kit_open(&whole));
	for (int i = 0; i < 6; i++)
		EXPECT_OK(kit_append(&whole, 3));
	kit_crash(&whole);
	whole.o.recovery_point = 0;
	EXPECT(fakefs_get(&whole.fs, SEGMENT0, &at, &n));
	for (int64_t bad = 0; bad < n && !test_failed(); bad++) {
		const uint8_t *kept;
		char path[64];
		int64_t n_kept;
		uint8_t *copy = mem_alloc((size_t)n);
		struct kit k;

		if (is_epoch_byte(&whole, bad)) {
			mem_free(copy);
			continue;
		}
		copy_kit(&k, &whole, 4);
		memcpy(copy, at, (size_t)n);
		copy[bad] ^= 0x5a;
		fakefs_put(&k.fs, SEGMENT0, copy, n);
		EXPECT_OK(kit_open(&k));
		if (k.rec.corrupt_offset >= 0) {
			expect_prefix(&k, &whole, bad);
			EXPECT_EQ(k.rec.corrupt_offset, plog_end(k.l));
			snprintf(path, sizeof(path), KIT_DIR "/%020lld.log.corrupt",
				 (long long)plog_end(k.l));
			EXPECT(fakefs_get(&k.fs, path, &kept, &n_kept));
			EXPECT_EQ(n_kept + plog_bytes(k.l), n);
			EXPECT_MEM(kept, copy + n - n_kept, (size_t)n_kept);
			EXPECT(kit_count_names(&k, ".log.corrupt") >=
			       kit_count_names(&whole, ".log"));
		} else {
			EXPECT_EQ(plog_end(k.l), whole.end);
		}
		mem_free(copy);
		kit_fini(&k);
	}
	kit_fini(&whole);
}

/* Damage that leaves the headers consistent is the scrubber's to find. */
TEST(a_damaged_header_near_the_recovery_point_never_decides_where_the_log_ends)
{
	static const struct {
		int n_synced;
		bool is_clean;
	} stops[] = { { 4, false }, { 5, false }, { 6, false }, { 6, true } };
	const uint8_t *at;
	struct kit whole;
	int64_t n;

	kit_init(&whole, 3);
	whole.o.config.segment_bytes = 1 << 20;
	EXPECT_OK(kit_open(&whole));
	for (int i = 0; i < 6; i++)
		EXPECT_OK(kit_append(&whole, 1));
	kit_close(&whole);
	EXPECT(fakefs_get(&whole.fs, SEGMENT0, &at, &n));
	for (size_t i = 0; i < ARRAY_LEN(stops); i++) {
		whole.o.clean = stops[i].is_clean;
		whole.o.is_vouched = stops[i].is_clean;
		whole.o.recovery_point =
			batch_last_offset(&whole.v[stops[i].n_synced - 1].view) + 1;
		for (int64_t bit = 0; bit < 8 * n && !test_failed(); bit += 3) {
			uint8_t *copy = memcpy(mem_alloc((size_t)n), at, (size_t)n);
			struct kit k;

			copy[bit / 8] ^= (uint8_t)(!is_epoch_byte(&whole, bit / 8) << bit % 8);
			copy_kit(&k, &whole, 4);
			fakefs_put(&k.fs, SEGMENT0, copy, n);
			EXPECT_OK(kit_open(&k));
			if (plog_bytes(k.l) < n || plog_end(k.l) != whole.end)
				expect_prefix(&k, &whole, bit / 8);
			if (plog_end(k.l) < whole.o.recovery_point)
				EXPECT_EQ(k.rec.corrupt_offset, plog_end(k.l));
			mem_free(copy);
			kit_fini(&k);
		}
	}
	kit_fini(&whole);
}
