#include "broker/mirror/core/topic_rules.h"

#include "common/wire/kerr.h"

bool mirror_state_follows(Weir__MirrorTopicState state)
{
	return state == WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE ||
	       state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DRAINING ||
	       state == WEIR__MIRROR_TOPIC_STATE__MIRROR_STOPPING;
}

enum mirror_sighting mirror_sight_topic(const struct image_topic *copy,
					const struct metadata_response_topic *seen)
{
	struct uuid id = copy->mirror->source_topic_id;

	if (!seen)
		return SIGHTING_UNKNOWN;
	if (seen->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return SIGHTING_DELETED;
	if (seen->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return SIGHTING_DENIED;
	if (seen->error_code != KERR_NONE || seen->n_partitions <= 0)
		return SIGHTING_UNKNOWN;
	if (!uuid_is_zero(id) && !uuid_is_zero(seen->topic_id))
		return uuid_eq(id, seen->topic_id) ? SIGHTING_SAME : SIGHTING_REPLACED;
	/* Without ids, only an id could show that a deleted topic is back. */
	if (copy->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED)
		return SIGHTING_REPLACED;
	return seen->n_partitions < copy->n_partitions ? SIGHTING_REPLACED : SIGHTING_SAME;
}

bool mirror_absence_is_deletion(struct mirror_absence a)
{
	return a.was_seen ? !a.has_disconnected : a.has_other_topics;
}

enum mirror_fate mirror_judge_topic(struct mirror_doubt *doubt, const struct image_topic *copy,
				    const int32_t n_sightings[SIGHTINGS], bool follows_deletions,
				    int64_t now_ms)
{
	const struct image_mirror_topic *role = copy->mirror;
	bool is_detached = role->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED;
	int32_t n_all = 0;
	int32_t n_agreeing =
		is_detached ? n_sightings[SIGHTING_SAME]
			    : n_sightings[SIGHTING_DELETED] + n_sightings[SIGHTING_REPLACED];

	for (int i = 0; i < SIGHTINGS; i++)
		n_all += n_sightings[i];
	if (n_all == 0 || n_agreeing < n_all) {
		*doubt = (struct mirror_doubt){ 0 };
		return FATE_UNCHANGED;
	}
	if (!doubt->is_open || doubt->generation != role->generation)
		*doubt = (struct mirror_doubt){ true, role->generation, now_ms };
	if (now_ms - doubt->since_ms < MIRROR_CONFIRM_MS)
		return FATE_UNCHANGED;
	if (is_detached)
		return FATE_REATTACH;
	/* An operator who has begun a promotion wants the records. */
	return follows_deletions && role->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE
		       ? FATE_DELETE
		       : FATE_DETACH;
}
