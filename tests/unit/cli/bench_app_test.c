/* bench_app_test.c - the pure parts of weir bench app: search, delivery check and records. */
#include "common/base/endian.h"
#include "controller/cli/bench/app_records.h"
#include "controller/cli/bench/bench_report.h"
#include "tests/lib/test.h"

static struct bench_search run_search(int64_t rate, int64_t capacity)
{
	struct bench_search s = { 0 };

	for (int i = 0; rate && i < BENCH_SEARCH_STEPS_MAX; i++) {
		EXPECT(!s.is_complete && rate <= BENCH_RATE_MAX);
		rate = bench_search_add_step(
			&s, (struct bench_step){ .rate = rate, .has_passed = rate <= capacity });
	}
	EXPECT(s.is_complete);
	return s;
}

TEST(the_search_ends_within_five_percent_below_the_capacity)
{
	for (int64_t start = 1; start <= BENCH_RATE_MAX; start *= 10) {
		for (int64_t limit = 1 + start / 100; limit < BENCH_RATE_MAX;
		     limit += 1 + limit / 7) {
			int64_t found = run_search(start, limit).highest_passed;

			EXPECT(found <= limit && found * 105 >= limit * 100);
		}
	}
}

TEST(the_search_ends_if_every_step_passes_or_fails)
{
	EXPECT_EQ(run_search(1, INT64_MAX).highest_passed, BENCH_RATE_MAX);
	EXPECT_EQ(run_search(10000, 0).highest_passed, 0);
	EXPECT_EQ(run_search(10000, 0).n_steps, 8);
	EXPECT_EQ(run_search(1, 0).n_steps, 1);
}

/* Four records from `first` on were acknowledged; the digits say which arrive. */
static struct bench_delivery deliver_records(uint32_t first, const char *digits)
{
	struct bench_delivery d = { 0 };
	uint32_t expected = first;

	for (; *digits; digits++)
		bench_delivery_add_record(&d, &expected, first + (uint32_t)(*digits - '0'));
	bench_delivery_add_unread(&d, expected, first + 4);
	return d;
}

TEST(lost_repeated_and_reordered_records_fail_the_check)
{
	static const uint32_t starts[] = { 0, INT32_MAX - 1, UINT32_MAX - 1 };
	static const struct {
		const char *digits;
		int64_t missing, duplicated, unread;
	} cases[] = { { "0123", 0, 0, 0 },  { "01234", 0, 0, 0 }, { "03", 2, 0, 0 },
		      { "01123", 0, 1, 0 }, { "0113", 1, 1, 0 },  { "0213", 1, 1, 0 },
		      { "012", 0, 0, 1 },   { "", 0, 0, 4 } };

	for (size_t s = 0; s < ARRAY_LEN(starts); s++) {
		for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
			struct bench_delivery d = deliver_records(starts[s], cases[i].digits);

			EXPECT_EQ(d.missing, cases[i].missing);
			EXPECT_EQ(d.duplicated, cases[i].duplicated);
			EXPECT_EQ(d.unread, cases[i].unread);
			EXPECT(bench_delivery_is_ok(&d) == !(d.missing + d.duplicated + d.unread));
		}
	}
}

TEST(a_rate_is_not_kept_if_records_queue_up_or_stay_unsent)
{
	static struct bench_result r = { .elapsed_us = 10000000, .records = 9950 };
	struct bench_options o = { .rate = 1000, .linger_ms = 1 };

	EXPECT(bench_report_is_rate_kept(&o, &r));
	r.unsent = 1;
	EXPECT(!bench_report_is_rate_kept(&o, &r));
	r.unsent = 0;
	r.records = 9800;
	EXPECT(!bench_report_is_rate_kept(&o, &r));
}

static void check_records(const struct batch *b, const struct app_batch_spec *spec)
{
	struct bench_stamp_reader reader;
	struct record_walk walk;
	struct app_stamp stamp;
	struct record record;
	struct str plain;

	bench_stamp_reader_init(&reader, 0);
	ASSERT(bench_unpack_records(&reader, b, &plain));
	record_walk_init(&walk, b, (const uint8_t *)plain.at, plain.n);
	for (int32_t i = 0; i < spec->n_records; i++) {
		ASSERT(record_walk_next(&walk, &record) && app_read_stamp(&record, &stamp));
		EXPECT_EQ(stamp.source, spec->source);
		EXPECT_EQ(stamp.number, spec->first_number + (uint32_t)i);
		EXPECT_EQ(stamp.due_us, spec->due_us[i]);
		EXPECT_EQ((int64_t)load_be64((const uint8_t *)record.key.at) % spec->n_partitions,
			  spec->partition);
	}
	bench_stamp_reader_fini(&reader);
}

TEST(batches_of_every_codec_carry_keys_stamps_and_sequences)
{
	static const int64_t due_us[] = { 5, 70, INT64_C(1) << 40 };
	static const struct app_batch_spec spec = { .producer_id = 9,
						    .source = 77,
						    .first_number = 0x80000002,
						    .partition = 6,
						    .n_partitions = 100,
						    .n_records = ARRAY_LEN(due_us),
						    .due_us = due_us };
	struct prng prng;

	prng_seed(&prng, 1);
	for (int codec = 0; codec < CODECS; codec++) {
		struct app_encoder e;
		struct batch b;
		int32_t first_bytes, bytes;

		app_encoder_init(&e, &prng, 1024, (enum codec)codec);
		first_bytes = app_encoder_add_batch(&e, &spec);
		bytes = app_encoder_add_batch(&e, &spec);
		EXPECT(codec ? bytes > 1536 && bytes < 2048 : bytes > 3072);
		EXPECT(!bench_view_batch(&b, e.out.at, (int64_t)e.out.n - 1, first_bytes));
		ASSERT(bench_view_batch(&b, e.out.at, (int64_t)e.out.n, first_bytes));
		EXPECT(batch_crc_ok(&b) && b.size == bytes);
		EXPECT(b.producer_id == 9 && b.base_sequence == 2);
		check_records(&b, &spec);
		app_encoder_fini(&e);
	}
}
