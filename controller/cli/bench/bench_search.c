/* bench_search.c - see bench_search.h. */
#include "controller/cli/bench/bench_search.h"

#define GAP_PARTS 20
#define FAILED_STEPS_MAX 8 /* without any that passed: the load is not what causes the latency */

static int64_t choose_rate(const struct bench_search *s)
{
	int64_t low = s->highest_passed, high = s->lowest_failed;

	if (!high)
		return low < BENCH_RATE_MAX ? i64_min(2 * low, BENCH_RATE_MAX) : 0;
	if (!low)
		return s->n_steps < FAILED_STEPS_MAX ? high / 2 : 0;
	return high - low > i64_max(1, low / GAP_PARTS) ? (low + high) / 2 : 0;
}

int64_t bench_search_add_step(struct bench_search *s, struct bench_step step)
{
	int64_t next;

	ASSERT(step.rate > 0 && s->n_steps < BENCH_SEARCH_STEPS_MAX);
	s->steps[s->n_steps++] = step;
	if (step.has_passed)
		s->highest_passed = step.rate;
	else
		s->lowest_failed = step.rate;
	next = choose_rate(s);
	s->is_complete = next == 0;
	return next;
}
