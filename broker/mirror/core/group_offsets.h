/* group_offsets.h - one group's committed offsets at the source, and how much of them is stored
 * here.  The manager keeps them to send only changes, and to see whether the group still moves. */
#pragma once
#include "broker/mirror/core/switch_rules.h"

/* A group with members must keep still for longer than the usual auto.commit.interval.ms. */
#define MIRROR_STILL_MS 1000
#define MIRROR_STILL_WITH_MEMBERS_MS 6000

struct mirror_offset {
	struct uuid topic_id; /* of the copy */
	int32_t partition, leader_epoch;
	int64_t offset; /* in a fetched entry, -1: it is unknown now, as in an open transaction */
	struct str metadata;
	int64_t moved_ms; /* when it was first seen, changed, or was unknown */
	bool has_moved;   /* it was seen to change, and the coordinator has not heard of that */
	bool is_diverged; /* it was last clamped in a partition that had diverged */
	int64_t stored;   /* the clamped offset that the coordinator has confirmed; or -1 */
	uint64_t stored_for; /* the version of the topic at that time; 0: it is sent again */
};
struct mirror_offsets {
	struct mirror_offset *v; /* by topic id and partition; one allocation with the metadata */
	int32_t n;
};
struct mirror_commit {
	int64_t offset;
	int32_t leader_epoch;
};

/* Replaces the entries by the fetched ones, which it sorts.  Only their first five fields count,
 * and has_moved if the entry is new. */
void mirror_offsets_update(struct mirror_offsets *, struct mirror_offset *fetched, int32_t n,
			   int64_t now_ms);
void mirror_offsets_fini(struct mirror_offsets *);
struct mirror_offset *mirror_offsets_find(const struct mirror_offsets *, struct uuid topic_id,
					  int32_t partition);

bool mirror_offset_is_moving(const struct mirror_offset *, bool has_members, int64_t now_ms);
/* Whether the coordinator lacks the source's offset, for instance because it was clamped. */
bool mirror_offset_is_due(const struct mirror_offset *, uint64_t topic_version);
/* What may be committed here for it now. */
struct mirror_commit mirror_offset_clamp(const struct mirror_offset *,
					 const struct switch_partition *);
