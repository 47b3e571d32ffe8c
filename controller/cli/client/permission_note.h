/* permission_note.h - after an authorization error, names the missing ACL and how to grant it. */
#pragma once
#include "controller/cli/base/cli.h"

/* Prints a note on stderr.  `kind` is "topics" or "groups", as in the arguments of weir acls. */
void permission_note_print(struct cli *, const char *operation, const char *kind, const char *name);
