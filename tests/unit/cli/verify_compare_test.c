/* Both sides are made from one list of records, of which each has lost some. */
#include "common/base/prng.h"
#include "common/base/varint.h"
#include "common/wire/marker.h"
#include "controller/cli/mirror/verify_compare.h"
#include "tests/lib/test.h"

#define RECORDS 240
#define BATCH_RECORDS 4
#define KEYS 40

struct model_record {
	uint8_t key, value; /* value 0: a tombstone */
	bool is_removed, is_aborted;
};
struct fake_log {
	struct verify_log log;
	struct model_record records[RECORDS];
	int64_t start, end;
	int64_t markers_from;     /* batches from here on are abort markers */
	int64_t flipped, trim_at; /* offsets; -1: none */
	int32_t epoch;
	uint8_t bytes[256];
};

static struct fake_log source, copy;
static struct verify_rules rules;
static struct prng prng;

static bool load_bounds(struct verify_log *log)
{
	const struct fake_log *f = CONTAINER_OF(log, struct fake_log, log);

	log->start = f->start;
	log->stable_end = log->end = f->end;
	return true;
}

/* As compaction leaves it: with its first and last offset, whichever records are gone. */
static size_t write_batch(struct fake_log *f, int64_t base)
{
	uint8_t *body = f->bytes + BATCH_HEADER_BYTES, *at = body;
	struct batch head = { .base_offset = base,
			      .leader_epoch = f->epoch,
			      .magic = 2,
			      .last_offset_delta = BATCH_RECORDS - 1 };

	for (int i = 0; i < BATCH_RECORDS; i++) {
		const struct model_record *r = &f->records[base + i];

		if (r->is_removed)
			continue;
		at += varint_put(at, r->value ? 8 : 7);
		*at++ = 0;
		*at++ = 0;
		at += varint_put(at, i);
		at += varint_put(at, 1);
		*at++ = r->key;
		at += varint_put(at, r->value ? 1 : -1);
		if (r->value)
			*at++ = r->value;
		*at++ = 0;
		head.n_records++;
	}
	head.size = at - f->bytes;
	batch_seal(f->bytes, &head, body, (size_t)(at - body));
	if (f->flipped == base)
		at[-2] ^= 1;
	return head.n_records ? (size_t)head.size : 0;
}

static enum verify_read read_batch(struct verify_log *log)
{
	struct fake_log *f = CONTAINER_OF(log, struct fake_log, log);
	int64_t base = log->position / BATCH_RECORDS * BATCH_RECORDS;
	size_t n = 0;

	if (log->position == f->trim_at)
		log->start = f->start = f->trim_at + 50;
	if (log->position < f->start)
		return VERIFY_READ_TRIMMED;
	while (base < i64_min(log->read_end, f->markers_from) && !(n = write_batch(f, base)))
		base += BATCH_RECORDS;
	if (base >= f->markers_from) {
		base = i64_max(base, log->position);
		n = marker_write(f->bytes, &(struct marker){ 0 }, 1, 0, 0);
		batch_stamp(
			f->bytes,
			memcpy((uint8_t[BATCH_HEADER_BYTES]){ 0 }, f->bytes, BATCH_HEADER_BYTES),
			base, 1000);
	}
	if (base >= log->read_end)
		return VERIFY_READ_END;
	ASSERT(batch_view(&log->batch, f->bytes, (int64_t)n) == BATCH_OK);
	log->is_aborted = f->records[base].is_aborted;
	log->position = batch_last_offset(&log->batch) + 1;
	return VERIFY_READ_BATCH;
}

static void begin(uint64_t seed, bool is_compacted)
{
	prng_seed(&prng, seed);
	source = (struct fake_log){ .log = { .load_bounds = load_bounds, .read_batch = read_batch },
				    .end = RECORDS,
				    .markers_from = RECORDS,
				    .flipped = -1,
				    .trim_at = -1 };
	for (int i = 0; i < RECORDS; i++) {
		struct model_record *r = &source.records[i];

		*r = (struct model_record){ .key = (uint8_t)prng_below(&prng, KEYS) };
		r->value = (uint8_t)prng_below(&prng, 6);
		r->is_aborted = i % BATCH_RECORDS ? r[-1].is_aborted
						  : is_compacted && prng_chance(&prng, 1, 8);
	}
	copy = source;
	rules = (struct verify_rules){ .is_compacted = is_compacted,
				       .end = INT64_MAX,
				       .key_slots_max = seed % 2 ? 16 : 1024 };
}

static struct verify_result compare(void)
{
	return verify_compare(&source.log, &copy.log, &rules);
}

static void expect_difference(int64_t offset, const char *why)
{
	struct verify_result r = compare();

	if (r.verdict != VERIFY_DIFFERENT || r.offset != offset || !strstr(r.why, why))
		FAIL("at %lld, not %lld: %s", (long long)r.offset, (long long)offset,
		     r.why ? r.why : "no difference");
}

static bool is_superseded(const struct fake_log *f, int64_t offset, int64_t end)
{
	for (int64_t i = offset + 1; i < end; i++)
		if (f->records[i].key == f->records[offset].key && !f->records[i].is_aborted)
			return true;
	return false;
}

/* Cleans up to a random offset, and removes the tombstones below another one. */
static void compact(struct fake_log *f)
{
	int64_t clean_end = (int64_t)prng_below(&prng, (uint64_t)f->end + 1);
	int64_t horizon = (int64_t)prng_below(&prng, (uint64_t)i64_min(clean_end, copy.end) + 1);

	for (int64_t i = 0; i < clean_end; i++)
		f->records[i].is_removed = f->records[i].is_aborted ||
					   is_superseded(f, i, clean_end) ||
					   (!f->records[i].value && i < horizon);
}

TEST(only_the_common_range_is_compared)
{
	struct verify_result r;

	begin(1, false);
	source.start = 10;
	copy.end = 200;
	copy.records[7].value = copy.records[200].value = 99;
	r = compare();
	EXPECT_EQ(r.verdict, VERIFY_SAME);
	EXPECT_EQ(r.start, 10);
	EXPECT_EQ(r.end, 200);
	EXPECT_EQ(r.lag, 40);
	source.trim_at = 100;
	r = compare();
	EXPECT_EQ(r.verdict, VERIFY_SAME);
	EXPECT_EQ(r.start, 150);
}

TEST(each_kind_of_damage_is_named_with_its_first_offset)
{
	begin(1, false);
	source.end = 232;
	expect_difference(232, "the source ends here");
	copy.records[200].is_aborted = true;
	expect_difference(200, "aborted in the copy");
	copy.records[150].value = 99;
	expect_difference(150, "value differs");
	copy.records[121].key = 99;
	expect_difference(121, "key differs");
	copy.flipped = 100;
	expect_difference(100, "the copy's batch is damaged");
	source.records[83].is_removed = true;
	expect_difference(83, "a record that the source lacks");
	for (int i = 40; i < 44; i++)
		copy.records[i].is_removed = true;
	expect_difference(40, "the copy lacks a record");
	copy.epoch = 1;
	expect_difference(0, "leader epoch");
}

TEST(a_switch_ends_the_comparison_before_the_copys_own_markers)
{
	begin(1, false);
	copy.markers_from = 200;
	rules.end = 200;
	EXPECT_EQ(compare().verdict, VERIFY_SAME);
	rules.end = 203;
	EXPECT_EQ(compare().verdict, VERIFY_DIFFERENT);
	rules.has_failed_over = true;
	EXPECT_EQ(compare().verdict, VERIFY_SAME);
	EXPECT_EQ(compare().end, 200);
	copy.records[199].value = 99;
	expect_difference(199, "value differs");
}

TEST(independent_compaction_raises_no_alarm)
{
	for (uint64_t seed = 0; seed < 300; seed++) {
		struct verify_result r;

		begin(seed, true);
		copy.end -= BATCH_RECORDS * (int64_t)prng_below(&prng, 20);
		source.start = (int64_t)prng_below(&prng, 3) * 13;
		source.trim_at = seed % 5 ? -1 : 60;
		compact(&source);
		compact(&copy);
		r = compare();
		if (r.verdict != VERIFY_SAME)
			FAIL("seed %d: %lld: %s", (int)seed, (long long)r.offset, r.why);
	}
}

TEST(compaction_hides_no_lost_value_and_no_missed_tombstone)
{
	for (uint64_t seed = 0; seed < 300; seed++) {
		int64_t at;

		begin(seed, true);
		do
			at = (int64_t)prng_below(&prng, RECORDS);
		while (source.records[at].is_aborted || !source.records[at].value ||
		       is_superseded(&source, at, RECORDS));
		compact(&source);
		compact(&copy);
		copy.records[at].is_removed = true;
		expect_difference(at, "the copy lacks the latest value");
		copy.records[at].is_removed = false;
		for (int i = 0; i < RECORDS; i++)
			source.records[i].is_removed |=
				source.records[i].key == copy.records[at].key;
		expect_difference(at, "a key that has none at the source");
	}
}

TEST(compaction_under_an_earlier_policy_excuses_only_obsolete_records)
{
	for (uint64_t seed = 0; seed < 50; seed++) {
		begin(seed, true);
		rules.is_compacted = false;
		rules.allows_former_compaction = true;
		rules.copy_compacted_to = RECORDS;
		compact(&source);
		compact(&copy);
		EXPECT_EQ(compare().verdict, VERIFY_SAME);
	}
	begin(1, false);
	rules.allows_former_compaction = true;
	rules.copy_compacted_to = 3;
	source.records[200] = copy.records[200] = (struct model_record){ .key = 99, .value = 1 };
	source.records[200].is_removed = true;
	expect_difference(200, "a key that has none at the source");
	EXPECT(is_superseded(&copy, 3, RECORDS));
	copy.records[3].is_removed = true;
	expect_difference(3, "the copy lacks a record");
}
