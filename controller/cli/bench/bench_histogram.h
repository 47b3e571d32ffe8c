/* bench_histogram.h - latencies in fixed memory: exact up to 2 ms, and within 0.1% above.  Pure. */
#pragma once
#include "common/base/base.h"

#define BENCH_HISTOGRAM_STEP_BITS 10 /* each power of two has this many bits of buckets */
#define BENCH_HISTOGRAM_BITS 40      /* 12 days; longer times count as that long */
#define BENCH_HISTOGRAM_BUCKETS                                                                    \
	((BENCH_HISTOGRAM_BITS - BENCH_HISTOGRAM_STEP_BITS + 1) << BENCH_HISTOGRAM_STEP_BITS)

/* A zeroed one is empty. */
struct bench_histogram {
	int64_t count, max_us;
	int64_t buckets[BENCH_HISTOGRAM_BUCKETS];
};

void bench_histogram_add(struct bench_histogram *, int64_t us, int64_t count);
/* Returns the least time that more than `share` of the samples do not exceed, rounded up to the end
 * of its bucket; 0 if there are no samples. */
int64_t bench_histogram_get_quantile(const struct bench_histogram *, double share);
