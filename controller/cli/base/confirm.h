/* confirm.h - asks for confirmation before a destructive operation. */
#pragma once
#include "controller/cli/base/cli.h"

/* CLI_OK when --yes was given or the person on the terminal typed the name; otherwise a sentence
 * was printed and the code is CLI_UNSAFE.  What it undoes is said for what can be undone; NULL:
 * nothing does. */
must_check int confirm(struct cli *, const char *what, const char *name, const char *undo);
/* True if a person would see the question and could reply, and --yes was not given.  For commands
 * that scripts may run without --yes. */
bool confirm_is_interactive(const struct cli *);
