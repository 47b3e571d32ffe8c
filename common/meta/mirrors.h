/* mirrors.h - the mirrors of an image, sorted by name.
 *
 * A mirror copies topics from another cluster, the source.  The leader of each partition fetches
 * the records.  One broker, the mirror's manager, copies everything else. */
#pragma once
#include "common/meta/image.h"
#include "common/meta/topic_pattern.h"

#define MIRRORS_MAX 32
#define MIRROR_NAME_MAX 100
#define MIRROR_BOOTSTRAP_MAX 64
#define MIRROR_PATTERN_MAX TOPIC_PATTERN_MAX
#define MIRROR_OPTIONS_MAX (512 << 10) /* bytes: enough for a system's bundle of CAs */
/* As a partition's gap_end: the copy must have every offset from 0 on.  With a gap_end of 0, an
 * empty copy begins wherever the source's log does. */
#define MIRROR_NO_GAP (-1)
/* The leader epoch grows by this when a copy ends: beyond the old source's own elections. */
#define MIRROR_EPOCH_JUMP 1000
/* Two exceptions to mirror_copies_config.  A copy gets the source's flush.ack=fsync, but the config
 * can also be set here.  The delete delay would shorten the trash here, so it is kept unset. */
#define MIRROR_FLUSH_ACK "flush.ack"
#define MIRROR_DELETE_DELAY "file.delete.delay.ms"

must_check enum err mirrors_apply(struct meta_rows **, const Weir__MirrorRecord *);
/* Both stay the image's.  Two images have the same pointer while the mirror is unchanged. */
const Weir__MirrorRecord *mirror_at(const struct image *, int32_t i);
const Weir__MirrorRecord *mirror_find(const struct image *, struct str name); /* or NULL */
/* Whether a node that does not know mirrors would misread this metadata. */
bool mirrors_are_in_use(const struct image *);

/* An active broker, the same on every node with this image; -1: there is none. */
int32_t mirror_find_manager(const struct image *, struct str name);
/* Whether its source options were hidden: from a tool, or from a quorum recovery. */
bool mirror_lacks_options(const Weir__MirrorRecord *);
/* Whether the topic was deleted here, so that the mirror does not create it again. */
bool mirror_has_deleted(const Weir__MirrorRecord *, struct str topic);
/* Whether the topic belongs to a cluster's own workings, so that no mirror copies it. */
bool mirror_skips_topic(struct str topic);
/* Whether a copy takes this topic config from its source.  The others are this cluster's business,
 * or unknown to it. */
bool mirror_copies_config(struct str name);
/* Compiles a pattern for group ids, which may contain any byte.  NULL as for topic_pattern_new. */
struct topic_pattern *mirror_compile_groups(struct str text, char *why, size_t cap);

bool mirror_topic_is_read_only(const struct image_topic *);
bool mirror_topic_is_promoted(const struct image_topic *);
const char *mirror_state_name(Weir__MirrorTopicState); /* "failing-over" */
/* For a client: why it may not change the topic, and the way out. */
void mirror_explain_read_only(const struct image_topic *, char *out, size_t cap);
#define MIRROR_REFUSAL_BYTES 1024
/* False: the topic is a copy that its mirror works on, and `why` has the way out. */
bool mirror_allows_deletion(const struct image *, const struct image_topic *, char *why,
			    size_t cap);

/* The image's rows as messages, which borrow their memory. */
Weir__MirrorTopicRecord mirror_topic_record(const struct image_topic *);
Weir__PartitionMirroring mirroring_record(const struct image_mirroring *);

/* The end of the offsets that the last truncation has left without records. */
int64_t mirroring_get_vacated_end(const struct image_mirroring *);
/* log_cuts_lower for the position of a group.  It does not end among those offsets: a consumer
 * would find it out of range, and by default skip to the end of the log. */
int64_t mirror_lower_position(const struct image_partition *, int32_t epoch, int64_t offset);
