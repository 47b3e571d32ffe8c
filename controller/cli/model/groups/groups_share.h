/* groups_share.h - the requests about share groups (KIP-932).  A share partition's start offset
 * takes the place of a committed offset, so that the commands treat all groups alike. */
#pragma once
#include "controller/cli/model/groups/offset_plan.h"

/* Both return an exit code. */
/* Sets the planned start offsets, and the `code` of each step.  A missing group is created. */
must_check int group_alter_share_offsets(struct cli *, const struct group_look *,
					 struct offset_plan *);
/* As offset_delete_planned, but for the whole topics of the plan. */
must_check int group_delete_share_offsets(struct cli *, const struct group_look *,
					  struct offset_plan *, int *error);
