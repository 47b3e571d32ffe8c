#include "broker/core/group/copied_position.h"

enum position_verdict copied_position_judge(struct copied_position source, int64_t here,
					    bool is_local)
{
	if (source.is_promoted && here >= source.offset)
		return POSITION_KEPT;
	if (source.has_moved)
		return POSITION_REPLACED;
	/* An operator may have rewound or deleted the group here, to read the topic again. */
	if (source.is_promoted)
		return POSITION_KEPT_BEHIND;
	if (!is_local || here < source.offset)
		return POSITION_REPLACED;
	/* The group has moved here before its topic: the source has only its old position. */
	return here > source.offset ? POSITION_KEPT_AHEAD : POSITION_KEPT;
}
