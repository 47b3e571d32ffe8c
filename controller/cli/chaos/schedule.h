/* schedule.h - which fault comes when: a pure function of the plan and the seed.
 *
 * The faults come in rounds.  A round has every entry of the plan's list once, in random order. */
#pragma once
#include "controller/cli/chaos/chaos_plan.h"

struct schedule_step {
	const struct plan_fault *fault;
	enum target_kind target;    /* never TARGET_UNSET */
	int64_t quiet_ms, fault_ms; /* before the fault; until it is undone */
	uint64_t seed;              /* chooses among the targets, and the details of the fault */
};

/* False: the plan has no such step. */
bool schedule_get_step(const struct chaos_plan *, uint64_t seed, int32_t number,
		       struct schedule_step *);
