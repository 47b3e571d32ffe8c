/* ahead.h - detects a broker whose metadata is newer than the state that would replace it. */
#pragma once
#include "common/meta/image.h"

/* Would a broker that hears of `state` delete or cut off records of this topic?  `t` is what it
 * knows now: a topic that is not there, a partition that moved, or that elected a leader since. */
must_check bool topic_is_ahead(const struct image_topic *t, const struct image *state);
/* Would `state` forget an upload or a trim of this topic? */
must_check bool remote_logs_are_ahead(const struct image *known, struct uuid topic_id,
				      const struct image *state);
