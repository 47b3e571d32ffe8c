/* copied_position.h - decides whether a group's position at a mirror's source replaces its position
 * here.  A position is a committed offset, or the start offset of a share partition. */
#pragma once
#include "common/base/base.h"

struct copied_position {
	int64_t offset;   /* at the source, clamped to the copy */
	bool has_moved;   /* the manager has just seen it change */
	bool is_promoted; /* the topic is writable here */
};
enum position_verdict {
	POSITION_REPLACED,
	POSITION_KEPT,
	POSITION_KEPT_AHEAD,  /* the group may skip records, so the operator is warned */
	POSITION_KEPT_BEHIND, /* the same, because it may read records again */
};

/* `here` is -1 if there is none.  is_local: it is the result of reading the copy. */
enum position_verdict copied_position_judge(struct copied_position, int64_t here, bool is_local);
