/* A closed segment in which any one bit has flipped: it is found, and what rotted is taken from
 * another replica, or stays and is named. */
#include "broker/log/log.h"
#include "broker/log/check/scrub.h"
#include "broker/log/read_check.h"
#include "common/wire/segment_check.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#include <stdio.h>

struct story {
	struct kit kit;
	uint8_t *replica; /* everything, as another one has it */
	int64_t n_replica;
	bool is_alone;
	int64_t clean_to, required_to, n_uncommitted;
};

static void begin_with(struct story *s, uint64_t seed, int64_t segment_bytes)
{
	*s = (struct story){ 0 };
	kit_init(&s->kit, seed);
	s->kit.o.config.segment_bytes = segment_bytes;
	EXPECT_OK(kit_open(&s->kit));
	while (plog_segments(s->kit.l) < 4) {
		s->kit.epoch = plog_segments(s->kit.l) / 2;
		EXPECT_OK(kit_append(&s->kit, 3));
	}
	kit_flush(&s->kit);
	s->replica = kit_read_all(&s->kit, &s->n_replica);
}

static void begin(struct story *s, uint64_t seed)
{
	begin_with(s, seed, kit_config().segment_bytes);
}

static void end(struct story *s)
{
	mem_free(s->replica);
	kit_fini(&s->kit);
}

/* What the partition would know: where each epoch began. */
static struct scrub *next(struct story *s, int64_t from)
{
	struct scrub_order o = { .from = from,
				 .bound = plog_end(s->kit.l) - s->n_uncommitted,
				 .required_to = s->required_to,
				 .clean_to = s->clean_to,
				 .epochs = mem_alloc(8 * sizeof(struct epoch_entry)) };

	for (int i = 0; i < s->kit.n; i++) {
		const struct batch *b = &s->kit.v[i].view;

		if (o.n_epochs == 0 || o.epochs[o.n_epochs - 1].epoch != b->leader_epoch)
			o.epochs[o.n_epochs++] =
				(struct epoch_entry){ b->leader_epoch, b->base_offset };
	}
	return scrub_new(s->kit.l, &s->kit.fs.env, &o);
}

/* From the batch that has the offset on, and not all at once. */
static void ask(struct story *s, struct scrub *scrub)
{
	const uint8_t *at = s->replica, *all = s->replica + s->n_replica;
	struct batch b;

	if (s->is_alone) {
		scrub_give_up(scrub);
		return;
	}
	while (at < all && batch_view(&b, at, all - at) == BATCH_OK &&
	       batch_last_offset(&b) < scrub->from)
		at += b.size;
	EXPECT(scrub_give(scrub, at, (size_t)i64_min(700, all - at), false));
}

/* The state it ends in, once the new segment is in place. */
static enum scrub_state run(struct story *s, struct scrub *scrub)
{
	struct plog_exchange *x = scrub_exchange(scrub);
	enum scrub_state state;

	for (int i = 0; i < 1000 && scrub->state <= SCRUB_WANTS && scrub->state != SCRUB_SOUND; i++)
		if (scrub->state == SCRUB_WANTS)
			ask(s, scrub);
		else
			scrub_work(scrub, 300);
	state = scrub->state;
	if (state == SCRUB_READY) {
		EXPECT_OK(plog_exchange_begin(s->kit.l, x));
		plog_exchange_work(x);
		EXPECT_OK(plog_exchange_switch(s->kit.l, x));
		plog_exchange_work(x);
		EXPECT_OK(plog_exchange_end(s->kit.l, x));
		plog_exchange_clear(x);
	} else {
		scrub_clear(scrub);
	}
	scrub_free(scrub);
	return state;
}

static void path_of(char *out, size_t cap, int64_t base, const char *suffix)
{
	snprintf(out, cap, KIT_DIR "/%020lld%s", (long long)base, suffix);
}

TEST(a_sound_log_is_found_so_segment_by_segment)
{
	struct story s;
	struct scrub *scrub;
	int64_t from = 0;
	int n = 0;

	begin(&s, 1);
	while ((scrub = next(&s, from))) {
		from = scrub->end;
		EXPECT_EQ(run(&s, scrub), SCRUB_SOUND);
		n++;
	}
	EXPECT_EQ(n, plog_segments(s.kit.l));
	kit_check(&s.kit, 20);
	end(&s);
}

static void flip(struct story *s, const char *path, int64_t at, int bit)
{
	const uint8_t *bytes;
	int64_t n;

	if (EXPECT(fakefs_get(&s->kit.fs, path, &bytes, &n) && at < n))
		((uint8_t *)(uintptr_t)bytes)[at] ^= (uint8_t)(1 << bit);
}

/* Returns the end of the last segment that is checked; `rotten` gets the base of a damaged one. */
static int64_t check_batches(struct story *s, int64_t *rotten)
{
	struct scrub *scrub;
	int64_t from = 0;

	*rotten = -1;
	for (; (scrub = next(s, from)); scrub_free(scrub)) {
		for (int i = 0; i < 1000 && scrub->state == SCRUB_ON; i++)
			scrub_work(scrub, 300);
		if (scrub->state != SCRUB_SOUND &&
		    EXPECT(scrub->state == SCRUB_ROTTEN && scrub->is_active))
			*rotten = scrub->base;
		from = scrub->end;
	}
	return from;
}

TEST(segments_that_are_uncommitted_or_unflushed_are_checked_only_if_required)
{
	for (int is_flushed = 0; is_flushed < 2; is_flushed++) {
		int64_t first, rotten;
		char path[128];
		struct story s;

		begin(&s, 1);
		first = plog_segment_base(s.kit.l, plog_end(s.kit.l));
		while (plog_segments(s.kit.l) < 6)
			EXPECT_OK(kit_append(&s.kit, 3));
		if (is_flushed) {
			kit_flush(&s.kit);
			s.n_uncommitted = plog_end(s.kit.l) - first;
		}
		EXPECT_EQ(check_batches(&s, &rotten), first);
		s.required_to = plog_end(s.kit.l);
		EXPECT_EQ(check_batches(&s, &rotten), plog_end(s.kit.l));
		EXPECT_EQ(rotten, -1);
		path_of(path, sizeof(path), first, ".log");
		flip(&s, path, 62, 1);
		check_batches(&s, &rotten);
		EXPECT_EQ(rotten, first);
		end(&s);
	}
}

static void flip_and_mend(struct story *s, const char *path, int64_t at, int bit)
{
	struct scrub *scrub;
	enum scrub_state state;

	flip(s, path, at, bit);
	scrub = next(s, 0);
	state = run(s, scrub);
	if (state != SCRUB_READY)
		FAIL("%s: bit %d of byte %lld: state %d", path, bit, (long long)at, (int)state);
}

/* Two bits of each byte; the batches are then what they were, and the indexes fit. */
TEST(a_bit_flipped_anywhere_is_found_and_mended)
{
	static const char *const suffixes[] = { ".log", ".index", ".timeindex" };
	struct story s;

	begin(&s, 2);
	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
		const uint8_t *bytes;
		char path[128];
		int64_t n = 0;

		path_of(path, sizeof(path), 0, suffixes[i]);
		EXPECT(fakefs_get(&s.kit.fs, path, &bytes, &n) && n > 0);
		for (int64_t at = 0; at < n && !test_failed(); at++) {
			flip_and_mend(&s, path, at, (int)(at % 8));
			flip_and_mend(&s, path, at, (int)((at + 3) % 8));
		}
	}
	kit_check(&s.kit, 50);
	end(&s);
}

/* Returns how many bytes a client gets from the start; they must be the original ones. */
static int64_t read_verified(struct story *s, int64_t max_bytes, int32_t epoch_max, enum err *e)
{
	unsigned flags = PLOG_READ_MIN_ONE | PLOG_READ_RECORDS;
	uint8_t *bytes = mem_alloc((size_t)s->n_replica);
	struct plog_read span = { 0 };
	int64_t n = 0;
	size_t got;

	while (!(*e = plog_read_verified(s->kit.l, span.next_offset, INT64_MAX, max_bytes, flags,
					 &(struct known_epochs){ .max = epoch_max }, &span)) &&
	       span.n > 0 && EXPECT(n + span.n <= s->n_replica)) {
		EXPECT_OK(
			span.file->ops->read(span.file, bytes + n, (size_t)span.n, span.at, &got));
		file_put(span.file);
		n += span.n;
	}
	EXPECT(memcmp(bytes, s->replica, (size_t)n) == 0);
	mem_free(bytes);
	return n;
}

static void flip_each_byte_of_batch(struct story *s, const char *path, int index, int64_t start)
{
	int64_t intact = index > 0 ? start - s->kit.v[index - 1].view.size : 0;
	enum err e;

	for (int64_t at = 0; at < s->kit.v[index].view.size && !test_failed(); at++) {
		for (int bit = 0; bit < 8; bit++) {
			flip(s, path, start + at, bit);
			plog_distrust_all(s->kit.l);
			int64_t n = read_verified(s, bit % 2 ? 1 : 150 * bit + 1, 0, &e);

			if (e != ERR_CORRUPT || n < intact || n > start)
				FAIL("batch %d, byte %lld, bit %d: %s after %lld bytes", index,
				     (long long)at, bit, err_text(e), (long long)n);
			flip(s, path, start + at, bit);
		}
	}
}

TEST(a_verified_read_stops_before_any_flipped_bit)
{
	for (int is_compacted = 0; is_compacted < 2; is_compacted++) {
		int64_t start = 0;
		struct story s;
		char path[128];
		enum err e;

		begin(&s, 7);
		s.kit.o.config.compacted = is_compacted;
		plog_set_config(s.kit.l, &s.kit.o.config);
		path_of(path, sizeof(path), 0, ".log");
		for (int i = 0; plog_segment_base(s.kit.l, s.kit.v[i].view.base_offset) == 0; i++) {
			flip_each_byte_of_batch(&s, path, i, start);
			start += s.kit.v[i].view.size;
		}
		EXPECT_EQ(read_verified(&s, 1 << 20, 1, &e), s.n_replica);
		EXPECT_OK(e);
		end(&s);
	}
}

/* Returns the offset at which reads from the start end. */
static int64_t read_ordered(struct story *s, int64_t max_bytes, enum err *e)
{
	struct plog_read span = { 0 };

	while (!(*e = plog_read_with(s->kit.l, span.next_offset, INT64_MAX, max_bytes,
				     PLOG_READ_MIN_ONE | PLOG_READ_ORDERED, &span)) &&
	       span.n > 0)
		file_put(span.file);
	return span.next_offset;
}

TEST(an_unverified_read_stops_before_a_damaged_base_offset_in_a_compacted_log)
{
	int64_t start = 0;
	struct story s;
	char path[128];
	enum err e;

	begin(&s, 7);
	s.kit.o.config.compacted = true;
	plog_set_config(s.kit.l, &s.kit.o.config);
	path_of(path, sizeof(path), 0, ".log");
	for (int i = 0; plog_segment_base(s.kit.l, s.kit.v[i].view.base_offset) == 0; i++) {
		for (int bit = 0; bit < 64 && !test_failed(); bit++) {
			flip(&s, path, start + bit / 8, bit % 8);
			for (int64_t max_bytes = 1; max_bytes < 1 << 20; max_bytes *= 20) {
				plog_distrust_all(s.kit.l);
				int64_t reached = read_ordered(&s, max_bytes, &e);

				if (e != ERR_CORRUPT || reached > s.kit.v[i].view.base_offset)
					FAIL("batch %d, bit %d: %s at offset %lld", i, bit,
					     err_text(e), (long long)reached);
			}
			flip(&s, path, start + bit / 8, bit % 8);
		}
		start += s.kit.v[i].view.size;
	}
	EXPECT_EQ(read_ordered(&s, 1, &e), plog_end(s.kit.l));
	EXPECT_OK(e);
	end(&s);
}

static int64_t count_reads(struct story *s, bool verifies)
{
	int64_t before = s->kit.fs.reads;
	struct plog_read span;

	EXPECT_OK(verifies ? plog_read_verified(s->kit.l, 0, INT64_MAX, 1 << 20, 0,
						&(struct known_epochs){ 0 }, &span)
			   : plog_read_with(s->kit.l, 0, INT64_MAX, 1 << 20, 0, &span));
	file_put(span.file);
	return s->kit.fs.reads - before;
}

TEST(only_bytes_from_the_disk_are_verified_and_only_once)
{
	struct story s;

	begin(&s, 8);
	(void)count_reads(&s, false);
	EXPECT_EQ(count_reads(&s, true), count_reads(&s, false));
	kit_close(&s.kit);
	EXPECT_OK(kit_open(&s.kit));
	for (int round = 0; round < 2; round++) {
		(void)count_reads(&s, false);
		EXPECT(count_reads(&s, true) > count_reads(&s, false));
		EXPECT_EQ(count_reads(&s, true), count_reads(&s, false));
		plog_distrust_segment(s.kit.l, 0);
	}
	end(&s);
}

/* Its place and length stay, so that what lies behind it can be read; later looks find it again. */
TEST(what_nobody_has_is_named_and_does_not_hide_the_rest)
{
	struct story s;
	struct scrub *scrub;
	struct plog_read out;
	int64_t bad, after;
	char path[128];

	begin(&s, 3);
	s.is_alone = true;
	path_of(path, sizeof(path), 0, ".log");
	bad = s.kit.v[2].view.base_offset;
	after = s.kit.v[3].view.base_offset;
	flip(&s, path, s.kit.v[0].view.size + s.kit.v[1].view.size + 70, 1);
	flip(&s, path, s.kit.v[0].view.size + s.kit.v[1].view.size + 9, 1);
	scrub = next(&s, 0);
	while (scrub->state != SCRUB_ROTTEN)
		scrub_work(scrub, 1 << 20);
	EXPECT_EQ(scrub->from, bad);
	EXPECT_EQ(scrub->to, after);
	scrub_work(scrub, 1 << 20);
	EXPECT_EQ(scrub->state, SCRUB_WANTS);
	EXPECT_EQ(run(&s, scrub), SCRUB_READY);
	EXPECT_OK(plog_read(s.kit.l, after, INT64_MAX, 1 << 20, true, &out));
	EXPECT_EQ(out.first_offset, after);
	file_put(out.file);
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_SOUND); /* no better than before */
	s.is_alone = false;
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_READY);
	kit_check(&s.kit, 50);
	end(&s);
}

static struct scrub *begin_trial(struct story *s)
{
	struct scrub *scrub = next(s, 0);

	scrub_work(scrub, 1 << 20);
	if (EXPECT_EQ(scrub->state, SCRUB_ROTTEN))
		scrub_begin_trial(scrub);
	return scrub;
}

TEST(a_trial_leads_to_a_rewrite_only_if_that_repairs_something)
{
	struct scrub *scrub;
	struct story s;
	char path[128];

	begin(&s, 3);
	path_of(path, sizeof(path), 0, ".log");
	for (int64_t at = 0; at < s.kit.v[1].view.size && !test_failed(); at++) {
		flip(&s, path, s.kit.v[0].view.size + at, 1);
		EXPECT_EQ(run(&s, begin_trial(&s)), SCRUB_READY);
	}
	flip(&s, path, s.kit.v[0].view.size + 70, 1);
	scrub = begin_trial(&s);
	scrub_work(scrub, 1 << 20);
	scrub_give_up(scrub);
	scrub_work(scrub, 1 << 20);
	EXPECT(scrub->state == SCRUB_SOUND && scrub->n_lost == 1 && scrub->written_bytes == 0);
	scrub_free(scrub);
	EXPECT_EQ(run(&s, begin_trial(&s)), SCRUB_READY);
	kit_check(&s.kit, 50);
	end(&s);
}

/* Offset, epoch and length are known: nobody is asked. */
TEST(a_header_outside_the_checksum_heals_by_itself)
{
	static const int places[] = { 3, 7, 10, 11, 14, 16 };
	struct story s;
	char path[128];

	begin(&s, 4);
	path_of(path, sizeof(path), 0, ".log");
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		struct scrub *scrub;

		flip(&s, path, s.kit.v[0].view.size + places[i], 1);
		scrub = next(&s, 0);
		while (scrub->state == SCRUB_ON || scrub->state == SCRUB_ROTTEN)
			scrub_work(scrub, 1 << 20);
		EXPECT_EQ(scrub->n_mended, 1);
		EXPECT_EQ(run(&s, scrub), SCRUB_READY);
	}
	kit_check(&s.kit, 50);
	end(&s);
}

TEST(a_replica_that_has_rotted_too_is_of_no_use)
{
	struct story s;
	struct scrub *scrub;
	char path[128];

	begin(&s, 5);
	path_of(path, sizeof(path), 0, ".log");
	flip(&s, path, 70, 1);
	s.replica[75] ^= 4;
	scrub = next(&s, 0);
	while (scrub->state != SCRUB_WANTS)
		scrub_work(scrub, 1 << 20);
	EXPECT(!scrub_give(scrub, s.replica, 2000, false));
	EXPECT_EQ(scrub->state, SCRUB_WANTS);
	s.replica[75] ^= 4;
	EXPECT_EQ(run(&s, scrub), SCRUB_READY);
	kit_check(&s.kit, 50);
	end(&s);
}

/* The other replica's compaction has dropped it.  Our segment must still end where the next one
 * begins, or it would be found short for ever. */
TEST(a_last_batch_that_was_superseded_leaves_a_header_in_its_place)
{
	struct story s;
	struct scrub *scrub;
	struct plog_read out;
	int64_t at = 0;
	char path[128];
	int last = 0;

	begin(&s, 8);
	s.kit.o.config.compacted = true;
	kit_close(&s.kit);
	EXPECT_OK(kit_open(&s.kit));
	s.clean_to = plog_end(s.kit.l);
	scrub = next(&s, 0);
	while (batch_last_offset(&s.kit.v[last].view) + 1 < scrub->end)
		at += s.kit.v[last++].view.size;
	path_of(path, sizeof(path), 0, ".log");
	flip(&s, path, at + 70, 1);
	while (scrub->state != SCRUB_WANTS && scrub->state != SCRUB_SOUND)
		scrub_work(scrub, 1 << 20);
	EXPECT(scrub_give(scrub, s.replica + at + s.kit.v[last].view.size, 1000, false));
	EXPECT_EQ(run(&s, scrub), SCRUB_READY);
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_SOUND);
	EXPECT_OK(plog_read(s.kit.l, 0, INT64_MAX, 1 << 20, true, &out));
	EXPECT_EQ(out.n, at + BATCH_HEADER_BYTES);
	file_put(out.file);
	end(&s);
}

/* Its checksum says nothing of offsets and epochs. */
/* The batch after a damaged one may have a wrong offset too, so it cannot just end the gap. */
TEST(damage_in_two_neighbouring_batches_is_repaired)
{
	static const int first_places[] = { 7, 70 }; /* a base offset, a record */

	for (int i = 0; i < 2 * 8 * 8 && !test_failed(); i++) {
		struct story s;
		char path[128];

		begin(&s, 10);
		path_of(path, sizeof(path), 0, ".log");
		flip(&s, path, s.kit.v[0].view.size + first_places[i % 2], i / 2 % 8);
		flip(&s, path, s.kit.v[0].view.size + s.kit.v[1].view.size + 7, i / 16);
		EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_READY);
		kit_check(&s.kit, 5);
		end(&s);
	}
}

/* Whether the second batch's offset is lowered or the first one's raised, the two overlap. */
TEST(both_batches_that_overlap_in_a_compacted_log_are_replaced)
{
	for (int damaged = 1; damaged <= 2; damaged++) {
		const uint8_t *bytes;
		struct story s;
		char path[128];
		int64_t at = 0, n;

		begin(&s, 9);
		s.kit.o.config.compacted = true;
		plog_set_config(s.kit.l, &s.kit.o.config);
		path_of(path, sizeof(path), 0, ".log");
		for (int i = 0; i < damaged; i++)
			at += s.kit.v[i].view.size;
		EXPECT(fakefs_get(&s.kit.fs, path, &bytes, &n));
		((uint8_t *)(uintptr_t)bytes)[at + 7] =
			(uint8_t)(bytes[at + 7] + (damaged == 1 ? 1 : -1));
		EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_READY);
		kit_check(&s.kit, 50);
		end(&s);
	}
}

TEST(a_copy_that_lacks_records_or_is_of_another_history_is_of_no_use)
{
	struct story s;
	struct scrub *scrub;
	char path[128];

	begin(&s, 7);
	path_of(path, sizeof(path), 0, ".log");
	flip(&s, path, 70, 1);
	flip(&s, path, s.kit.v[0].view.size + 70, 1);
	scrub = next(&s, 0);
	while (scrub->state != SCRUB_WANTS)
		scrub_work(scrub, 1 << 20);
	EXPECT(!scrub_give(scrub, s.replica + s.kit.v[0].view.size, 1000, false));
	s.replica[15] ^= 1;
	EXPECT(!scrub_give(scrub, s.replica, 2000, false));
	s.replica[15] ^= 1;
	EXPECT_EQ(scrub->from, 0);
	EXPECT_EQ(run(&s, scrub), SCRUB_READY);
	kit_check(&s.kit, 50);
	end(&s);
}

TEST(a_sector_that_cannot_be_read_is_mended_too)
{
	struct story s;
	char path[128];

	begin_with(&s, 8, 40000);
	path_of(path, sizeof(path), 0, ".log");
	fakefs_spoil(&s.kit.fs, path, 17000);
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_READY);
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_SOUND);
	kit_check(&s.kit, 50);
	end(&s);
}

TEST(a_sector_that_cannot_be_read_counts_only_against_its_batch)
{
	const struct kit_batch *bad;
	struct scrub *scrub;
	struct story s;
	char path[128];
	int64_t at = 0;

	begin_with(&s, 8, 40000);
	for (bad = s.kit.v; at + bad->view.size <= 17000; bad++)
		at += bad->view.size;
	path_of(path, sizeof(path), 0, ".log");
	fakefs_spoil(&s.kit.fs, path, 17000);
	scrub = next(&s, 0);
	scrub_work(scrub, INT64_MAX);
	EXPECT_EQ(scrub->state, SCRUB_ROTTEN);
	EXPECT_EQ(scrub->from, bad->view.base_offset);
	scrub_free(scrub);
	end(&s);
}

TEST(small_batches_and_index_entries_cost_no_read_each)
{
	struct story s;
	int64_t before;

	begin_with(&s, 8, 40000);
	before = s.kit.fs.reads;
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_SOUND);
	EXPECT(s.kit.fs.reads - before <= 2 * SEGMENT_FILES);
	end(&s);
}

/* The device may read it tomorrow, or the other replica be back: no new segment without it. */
TEST(what_cannot_be_read_and_nobody_has_stays_on_the_device)
{
	struct story s;
	char path[128];
	const uint8_t *now;
	uint8_t *before;
	int64_t n, n_before;

	begin_with(&s, 8, 40000);
	path_of(path, sizeof(path), 0, ".log");
	EXPECT(fakefs_get(&s.kit.fs, path, &now, &n_before));
	before = mem_alloc((size_t)n_before);
	memcpy(before, now, (size_t)n_before);
	fakefs_spoil(&s.kit.fs, path, 17000);
	s.is_alone = true;
	EXPECT_EQ(run(&s, next(&s, 0)), SCRUB_SOUND);
	EXPECT(fakefs_get(&s.kit.fs, path, &now, &n) && n == n_before);
	EXPECT(memcmp(now, before, (size_t)n) == 0);
	mem_free(before);
	end(&s);
}

TEST(a_segment_that_goes_meanwhile_is_no_damage)
{
	struct story s;
	struct scrub *scrub;

	begin(&s, 6);
	scrub = next(&s, 0);
	EXPECT_OK(plog_restart(s.kit.l, 1000));
	EXPECT_EQ(run(&s, scrub), SCRUB_FAILED);
	end(&s);
}
