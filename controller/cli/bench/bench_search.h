/* bench_search.h - finds the highest rate that passes a test.  Pure.
 *
 * The rate doubles or halves until one step has passed and one has failed; bisection then narrows
 * the gap to 5%. */
#pragma once
#include "common/base/base.h"

#define BENCH_RATE_MAX 1000000000
#define BENCH_SEARCH_STEPS_MAX 40 /* 30 doublings reach BENCH_RATE_MAX */

struct bench_step {
	int64_t rate; /* the target, in records per second */
	double achieved_rate;
	int64_t p50_us, p99_us;
	bool has_passed;
};

/* A zeroed one has no steps. */
struct bench_search {
	struct bench_step steps[BENCH_SEARCH_STEPS_MAX];
	int n_steps;
	int64_t highest_passed, lowest_failed; /* 0: none */
	bool is_complete;
};

/* Returns the rate of the next step, or 0 if the search is complete. */
int64_t bench_search_add_step(struct bench_search *, struct bench_step);
