/* move_dirs.h - the log directories that a plan names for its replicas (KIP-113). */
#pragma once
#include "controller/cli/model/placement/replica_places.h"

bool move_dirs_are_planned(const struct plan *);
/* Is each of them a directory of its broker?  An exit code; asks nothing when none is named. */
must_check int move_dirs_check(struct cli *, const struct image *, const struct plan *);
/* Sends the replicas there, once they exist; they are copied while they serve.  An exit code. */
must_check int move_dirs_begin(struct cli *, const struct image *, const struct plan *);
/* Waits until the replicas are there.  An exit code, which is not CLI_OK if a broker has given
 * up. */
must_check int move_dirs_wait(struct cli *, const struct plan *, int64_t deadline_ms);
/* Keeps the replicas in their present directories.  An exit code. */
must_check int move_dirs_cancel(struct cli *, const struct image *, const struct replica_places *);
