/* store_faults.c - takes the directory store of a tiered cluster away from all brokers. */
#include "controller/cli/chaos/faults/fault.h"

#include <errno.h>
#include <stdio.h>

static enum fault_result move_store(struct fault *f, bool is_return)
{
	const char *home = local_get_store_dir(f->local);
	const char *away = arena_printf(&f->local->cli->mem, "%s.away", home).at;

	if (rename(is_return ? away : home, is_return ? home : away) == 0)
		return FAULT_DONE;
	text_printf(f->detail, "cannot rename the store %s: %s", home, strerror(errno));
	return FAULT_FAILED;
}

static enum fault_result remove_store(struct fault *f)
{
	return move_store(f, false);
}

static enum fault_result return_store(struct fault *f)
{
	return move_store(f, true);
}

const struct fault_type store_faults[] = {
	{ "store-outage", "make every request to the object store fail; needs tiered=true",
	  FAULT_NEEDS_STORE, true, remove_store, return_store },
	{ 0 },
};
