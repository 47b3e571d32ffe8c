/* group_step.h - for the files that load groups.  A step sends one request for each group that
 * needs it, and all of them together. */
#pragma once
#include "controller/cli/model/groups/groups.h"

enum { GROUP_LIST_VERSION = 5 };

struct group_step {
	/* The call needs no `out`. */
	struct kafka_call (*build)(struct cli *, const struct group_look *);
	struct group_failure (*read)(struct cli *, const struct view *, struct group_look *,
				     const void *response);
	int64_t timeout_ms;
};
#define GROUP_LOADED ((struct group_failure){ 0 })
#define GROUP_SILENT ((struct group_failure){ .error = KERR_NETWORK_EXCEPTION })

/* groups_consumer.c: describes a group of the consumer protocol in the terms of the classic one.
 * `next` stays NULL if the group cannot be described. */
extern const struct group_step group_step_consumer_members;
/* groups_share.c */
extern const struct group_step group_step_share_offsets, group_step_share_members;

/* Steps add committed and assigned partitions separately.  group_merge_partitions then sorts and
 * joins them, which group_find_partition needs. */
void group_add(struct cli *, struct group_look *, const struct group_partition *);
void group_add_assigned(struct cli *, const struct view *, struct group_look *,
			const struct describe_groups_response_member *, struct str topic,
			const int32_t *partitions, int32_t n);
void group_merge_partitions(struct group_look *);
struct group_partition *group_find_partition(const struct group_look *, struct str topic,
					     int32_t number);
/* A request's list of groups, with only this one. */
struct str *group_list_id(struct cli *, const struct group_look *);
