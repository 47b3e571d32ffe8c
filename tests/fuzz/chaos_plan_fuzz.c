/* chaos_plan_fuzz.c - arbitrary bytes as a chaos plan: it has a schedule, or a one-line error. */
#include "controller/cli/chaos/schedule.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct schedule_step step;
	struct chaos_plan plan;
	char reason[1024];
	struct arena mem;
	struct text why;

	arena_init(&mem, 1 << 26);
	text_init(&why, reason, sizeof(reason));
	if (chaos_plan_parse(&mem, (struct str){ (const char *)bytes, n }, &plan, &why)) {
		for (int32_t i = 0; i < 8 && schedule_get_step(&plan, n, i, &step); i++) {
			ASSERT(step.fault->type ||
			       (step.fault->hook->inject && step.fault->hook->undo));
			ASSERT(step.target != TARGET_UNSET && step.quiet_ms >= 0 &&
			       step.fault_ms >= 0);
		}
		for (const char **option = plan.node_options; *option; option++)
			ASSERT(strchr(*option, '=') && !strchr(*option, '\n'));
	} else {
		ASSERT(why.n > 0 && !strchr(reason, '\n'));
	}
	arena_fini(&mem);
	return 0;
}
