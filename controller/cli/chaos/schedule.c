/* schedule.c - see schedule.h. */
#include "controller/cli/chaos/schedule.h"

#include "common/base/prng.h"

static int64_t draw_time(struct prng *random, struct time_range range)
{
	return range.min_ms +
	       (int64_t)prng_below(random, (uint64_t)(range.max_ms - range.min_ms + 1));
}

static void draw_step(const struct chaos_plan *plan, const struct plan_fault *fault,
		      struct prng *random, struct schedule_step *step)
{
	enum target_kind drawn = plan->targets[prng_below(random, (uint64_t)plan->n_targets)];
	enum target_kind target = fault->target == TARGET_UNSET ? drawn : fault->target;
	bool needs_broker = fault->type && fault->type->is_for_brokers_only;

	step->fault = fault;
	step->target = needs_broker && target != TARGET_LEADER ? TARGET_BROKER : target;
	step->quiet_ms = draw_time(random, plan->quiet_duration);
	step->fault_ms = draw_time(random, plan->fault_duration);
	step->seed = prng_u64(random);
}

bool schedule_get_step(const struct chaos_plan *plan, uint64_t seed, int32_t number,
		       struct schedule_step *step)
{
	const struct plan_fault *left[PLAN_LIST_MAX];
	int n = plan->n_faults;
	struct prng random;

	if (n == 0 || (plan->rounds && number / n >= plan->rounds))
		return false;
	prng_seed(&random, seed);
	prng_seed(&random, prng_u64(&random) + (uint64_t)(number / n));
	for (int i = 0; i < n; i++)
		left[i] = &plan->faults[i];
	for (int i = 0; i <= number % n; i++) {
		uint64_t drawn = prng_below(&random, (uint64_t)(n - i));

		draw_step(plan, left[drawn], &random, step);
		left[drawn] = left[n - i - 1];
	}
	return true;
}
