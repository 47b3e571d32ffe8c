/* topic_rules.h - decides whether the source still has the topic that a copy was made from.
 *
 * One Metadata response proves nothing: its broker may be behind, or may hide the topic for lack of
 * a permission.  A topic changes its state only after every broker of the source has named the same
 * fate for it, in every poll, for MIRROR_CONFIRM_MS. */
#pragma once
#include "common/meta/image.h"
#include "kafka/metadata.h"

#define MIRROR_CONFIRM_MS 4000

enum mirror_sighting {
	SIGHTING_UNKNOWN, /* no response, or an error that says nothing about the topic */
	SIGHTING_DENIED,
	SIGHTING_SAME,
	SIGHTING_DELETED,
	SIGHTING_REPLACED, /* another topic has the name */
	SIGHTINGS
};
struct mirror_doubt { /* zeroed: there is none */
	bool is_open;
	int64_t generation, since_ms;
};
enum mirror_fate { FATE_UNCHANGED, FATE_DETACH, FATE_DELETE, FATE_REATTACH };

/* Whether the manager copies the configs, partitions and offsets of a topic in this state. */
bool mirror_state_follows(Weir__MirrorTopicState);
/* `seen` is the entry for the copy's name in one response, or NULL. */
enum mirror_sighting mirror_sight_topic(const struct image_topic *copy,
					const struct metadata_response_topic *seen);
struct mirror_absence {
	bool was_seen;          /* by this manager */
	bool has_disconnected;  /* from a broker of the source since then */
	bool has_other_topics; /* the source still has the id of another mirrored topic */
};
/* Whether a topic that is gone was deleted, and not lost with the source's metadata. */
bool mirror_absence_is_deletion(struct mirror_absence);
/* Takes one poll of all brokers: how many of them gave each sighting. */
enum mirror_fate mirror_judge_topic(struct mirror_doubt *, const struct image_topic *copy,
				    const int32_t n_sightings[SIGHTINGS], bool follows_deletions,
				    int64_t now_ms);
