/* bench_test.c - the pure parts of weir bench: percentiles, batches and API versions. */
#include "controller/cli/bench/bench_batches.h"
#include "controller/cli/bench/bench_histogram.h"
#include "tests/lib/test.h"

#include <stdlib.h>

#define SAMPLES 2000

static int compare_i64(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

TEST(quantiles_are_never_low_and_at_most_a_thousandth_high)
{
	struct bench_histogram *h = mem_alloc(sizeof(*h));
	int64_t sorted[SAMPLES];
	struct prng prng;

	prng_seed(&prng, 1);
	EXPECT_EQ(bench_histogram_get_quantile(h, 0.5), 0);
	for (int i = 0; i < SAMPLES; i++) {
		uint64_t limit = UINT64_C(2) << prng_below(&prng, BENCH_HISTOGRAM_BITS);

		sorted[i] = (int64_t)prng_below(&prng, limit);
		bench_histogram_add(h, sorted[i], 1);
	}
	qsort(sorted, SAMPLES, sizeof(*sorted), compare_i64);
	for (int i = 0; i < SAMPLES; i += 7) {
		int64_t got = bench_histogram_get_quantile(h, (i + 0.5) / SAMPLES);

		EXPECT(got >= sorted[i] && got <= sorted[i] + sorted[i] / 1000);
	}
	EXPECT_EQ(bench_histogram_get_quantile(h, 1), sorted[SAMPLES - 1]);
	bench_histogram_add(h, INT64_MAX, 10 * (int64_t)SAMPLES);
	EXPECT_EQ(bench_histogram_get_quantile(h, 0.5), (INT64_C(1) << BENCH_HISTOGRAM_BITS) - 1);
	mem_free(h);
}

static void check_batch(const struct bench_batch *b, int32_t n_records, int64_t wall_ms)
{
	uint8_t *copy = mem_alloc(b->buf->len);
	struct bench_stamp_reader reader;
	struct batch view;
	int64_t due_us = 0;

	memcpy(copy, b->buf->at, b->buf->len);
	memcpy(copy, b->header, BATCH_HEADER_BYTES);
	EXPECT(batch_view(&view, copy, b->buf->len) == BATCH_OK && batch_crc_ok(&view));
	EXPECT_EQ(view.n_records, n_records);
	EXPECT_EQ(view.max_timestamp_ms, wall_ms);
	bench_stamp_reader_init(&reader, 7);
	EXPECT(!bench_read_stamp(&reader, &view, &due_us));
	bench_stamp_batch(copy, b->buf->len, 7, 12345);
	EXPECT(batch_view(&view, copy, b->buf->len) == BATCH_OK && batch_crc_ok(&view));
	EXPECT(bench_read_stamp(&reader, &view, &due_us));
	EXPECT_EQ(due_us, 12345);
	bench_stamp_reader_fini(&reader);
	mem_free(copy);
}

TEST(batches_are_valid_current_and_within_their_size)
{
	static const struct {
		int32_t record_bytes, batch_bytes, n_records;
	} cases[] = { { 1024, 65536, 63 }, { 1024, 16384, 15 }, { 1024, 1100, 1 },
		      { 100, 200, 1 },     { 16, 1, 1 },        { 300000, 65536, 1 } };
	struct bufpool *bufs = bufpool_new(0);
	struct prng prng;

	prng_seed(&prng, 1);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct bench_pool pool;

		bench_pool_init(&pool, bufs, &prng, cases[i].record_bytes, cases[i].batch_bytes);
		EXPECT(pool.n_records == 1 || pool.batch_bytes <= (uint32_t)cases[i].batch_bytes);
		for (int64_t ms = 1000; ms <= 3000; ms += 1000)
			check_batch(bench_pool_get_batch(&pool, ms / 3000, ms), cases[i].n_records,
				    ms);
		bench_pool_fini(&pool);
	}
	bufpool_free(bufs);
}
