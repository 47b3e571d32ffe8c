/* recheck.h - a confirmation holds only for the objects that existed at the prompt.
 *
 * A prompt can wait for hours.  Each function reads the state again, and returns CLI_UNSAFE if it
 * differs, or another exit code; it has then printed the error.  With --yes it does nothing. */
#pragma once
#include "controller/cli/model/groups/offset_plan.h"

/* No name may mean another topic than in `shown`. */
must_check int recheck_topics(struct cli *, enum metadata_need, const struct view *shown,
			      const char *const *names, int n);
/* The plan's topics must be the same, and so must the group's offsets for its partitions. */
must_check int recheck_offsets(struct cli *, const struct view *shown, const struct group_look *,
			       const struct offset_plan *);
