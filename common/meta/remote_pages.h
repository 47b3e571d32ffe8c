/* remote_pages.h - the lists of a remote log: its segments, or its garbage.
 *
 * A list grows and shrinks at both ends in logarithmic time.  A change elsewhere also moves the
 * items on its shorter side. */
#pragma once
#include "common/meta/remote_log.h"

union remote_item {
	struct remote_segment segment;
	struct remote_garbage garbage;
};

const union remote_item *remote_pages_get(const struct remote_pages *, int32_t place);
void remote_pages_set_segment(struct remote_pages *, int32_t place, struct remote_segment);
void remote_pages_set_garbage(struct remote_pages *, int32_t place, struct remote_garbage);
/* The caller sets the new items.  Segments are inserted and removed only at the ends. */
void remote_pages_insert(struct remote_pages *, int32_t place, int32_t n);
void remote_pages_remove(struct remote_pages *, int32_t place, int32_t n);
