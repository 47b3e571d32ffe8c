/* offset_delete.h - deletes committed offsets of a group. */
#pragma once
#include "controller/cli/model/groups/offset_plan.h"

/* Deletes the offsets of the plan's partitions, and sets the `code` of each step.  *error is the
 * code for the whole group; each step has it too then.  Returns an exit code. */
must_check int offset_delete_planned(struct cli *, const struct group_look *, struct offset_plan *,
				     int *error);
