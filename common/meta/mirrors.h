/* mirrors.h - the mirrors of an image, sorted by name.
 *
 * A mirror copies topics from another cluster, the source.  The leader of each partition fetches
 * the records.  One broker, the mirror's manager, copies everything else. */
#pragma once
#include "common/meta/image.h"

#define MIRRORS_MAX 32
#define MIRROR_NAME_MAX 100

must_check enum err mirrors_apply(struct meta_rows **, const Weir__MirrorRecord *);
bool mirrors_equal(const struct meta_rows *, const struct meta_rows *);
/* Both stay the image's.  Two images have the same pointer while the mirror is unchanged. */
const Weir__MirrorRecord *mirror_at(const struct image *, int32_t i);
const Weir__MirrorRecord *mirror_find(const struct image *, struct str name); /* or NULL */

/* An active broker, the same on every node with this image; -1: there is none. */
int32_t mirror_find_manager(const struct image *, struct str name);
bool mirror_topic_is_read_only(const struct image_topic *);
const char *mirror_state_name(Weir__MirrorTopicState); /* "failing-over" */
/* For a client: why it may not change the topic, and the way out. */
void mirror_explain_read_only(const struct image_topic *, char *out, size_t cap);
