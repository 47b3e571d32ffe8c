/* offset_undo.h - restores the offsets that a group had before a reset in the audit log.
 * The functions return exit codes. */
#pragma once
#include "controller/cli/model/groups/offset_plan.h"

must_check int offset_undo_plan(struct cli *, const struct view *, const struct group_look *,
				const char *event_id, struct offset_plan *);
/* Carries out the plan's steps with is_removal, which offset_plan_commit leaves out. */
must_check int offset_undo_remove(struct cli *, const struct group_look *, struct offset_plan *);
