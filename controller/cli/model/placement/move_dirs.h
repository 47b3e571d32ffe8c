/* move_dirs.h - the log directories that a plan names for its replicas (KIP-113). */
#pragma once
#include "controller/cli/model/placement/plan.h"

/* Is each of them a directory of its broker?  An exit code; asks nothing when none is named. */
must_check int move_dirs_check(struct cli *, const struct image *, const struct plan *);
/* Sends the replicas there, once they exist; they are copied while they serve.  An exit code. */
must_check int move_dirs_begin(struct cli *, const struct image *, const struct plan *);
