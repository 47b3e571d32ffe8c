/* hook.h - runs the user's commands that inject and undo a fault.
 *
 * A guard process in a session of its own runs both.  It runs the undo command when its pipe from
 * the runner closes, so the fault is undone even if the runner is killed. */
#pragma once
#include "controller/cli/chaos/chaos_plan.h"

struct hook_call {
	const struct plan_hook *hook;
	const char *const *variables; /* "NAME=value", added to the environment; ends with NULL */
	const char *log_path;         /* receives the output of the commands */
	int64_t timeout_ms;           /* of each command */
	int guard_fd;
	pid_t guard;
};

/* Both return when the command has ended; false: it failed, and `why` says how.  A failed injection
 * may have had an effect, so hook_undo must follow in any case. */
must_check bool hook_inject(struct hook_call *, struct text *why);
must_check bool hook_undo(struct hook_call *, struct text *why);
