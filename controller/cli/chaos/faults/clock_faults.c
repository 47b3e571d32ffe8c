/* clock_faults.c - shifts the wall clock that one node reads; the machine's clock never changes. */
#include "controller/cli/chaos/testbed/testbed_priv.h"

/* Past the cluster's tolerance, the limit for timestamps, and the default retention. */
static const struct {
	int32_t seconds;
	const char *name;
} shifts[] = { { 10 * 60, "10 minutes" }, { 3 * 3600, "3 hours" }, { 30 * 86400, "30 days" } };

static enum fault_result shift_clock(struct fault *f, int32_t sign)
{
	struct preload_node *node = testbed_find_preload(f);
	size_t i = f->seed % ARRAY_LEN(shifts);

	if (!node)
		return FAULT_SKIPPED;
	if (f->local->n_nodes < 3) {
		text_printf(f->detail, "two nodes cannot tell which clock is right; add a broker");
		return FAULT_SKIPPED;
	}
	node->clock_shift_s = sign * shifts[i].seconds;
	f->state = node;
	text_printf(f->detail, "the clock is %s %s", shifts[i].name, sign > 0 ? "ahead" : "behind");
	return FAULT_DONE;
}

static enum fault_result set_clock_ahead(struct fault *f)
{
	return shift_clock(f, 1);
}

static enum fault_result set_clock_behind(struct fault *f)
{
	return shift_clock(f, -1);
}

static enum fault_result restore_clock(struct fault *f)
{
	struct preload_node *node = f->state;

	node->clock_shift_s = 0;
	return FAULT_DONE;
}

const struct fault_type clock_faults[] = {
	{ "clock-ahead", "set a node's wall clock ahead by 10 minutes, 3 hours or 30 days",
	  FAULT_NEEDS_CLOCK, false, set_clock_ahead, restore_clock },
	{ "clock-behind", "set a node's wall clock back by 10 minutes, 3 hours or 30 days",
	  FAULT_NEEDS_CLOCK, false, set_clock_behind, restore_clock },
	{ 0 },
};
