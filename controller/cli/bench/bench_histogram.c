/* bench_histogram.c - see bench_histogram.h. */
#include "controller/cli/bench/bench_histogram.h"

#define STEP_BITS BENCH_HISTOGRAM_STEP_BITS

static int find_bucket(int64_t us)
{
	int shift = i32_max(0, 63 - __builtin_clzll((uint64_t)us | 1) - STEP_BITS);

	return (shift << STEP_BITS) + (int)(us >> shift);
}

static int64_t get_bucket_end(int bucket)
{
	int shift = i32_max(0, (bucket >> STEP_BITS) - 1);
	int step = bucket - (shift << STEP_BITS);

	return (((int64_t)step + 1) << shift) - 1;
}

void bench_histogram_add(struct bench_histogram *h, int64_t us, int64_t count)
{
	us = i64_min(i64_max(us, 0), (INT64_C(1) << BENCH_HISTOGRAM_BITS) - 1);
	if (count <= 0)
		return;
	h->buckets[find_bucket(us)] += count;
	h->count += count;
	h->max_us = i64_max(h->max_us, us);
}

int64_t bench_histogram_get_quantile(const struct bench_histogram *h, double share)
{
	int64_t rank = (int64_t)((double)h->count * share), seen = 0;

	for (int i = 0; i < BENCH_HISTOGRAM_BUCKETS; i++) {
		seen += h->buckets[i];
		if (seen > rank)
			return i64_min(get_bucket_end(i), h->max_us);
	}
	return h->max_us;
}
