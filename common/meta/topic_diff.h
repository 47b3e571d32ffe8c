/* topic_diff.h - the topics that differ between two versions of an image.
 *
 * What the versions share is skipped, so a walk costs in proportion to the change. */
#pragma once
#include "common/meta/image.h"

struct topic_diff {
	const struct meta_rows *before, *after; /* set these to the topics of two images, or NULL */
	int32_t at_before, at_after;
	const struct image_topic *was, *is; /* the current change; NULL: created, or deleted */
};

/* Moves to the next change, by name; false: there is none.  A topic that was deleted and created
 * again is two changes.  Between versions that share nothing, every topic counts as changed. */
bool topic_diff_next(struct topic_diff *);
