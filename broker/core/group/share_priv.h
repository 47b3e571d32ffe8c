/* share_priv.h - what the files of the share group have in common. */
#pragma once
#include "broker/core/group/member_text.h"
#include "broker/core/group/share_group.h"

#define SHARE_WORK_BYTES_MAX ((size_t)1 << 30) /* of an assignment, or of a save */

enum { /* records of a group that must be written */
	SHARE_CHANGED_EPOCH = 1,
	SHARE_CHANGED_TARGET_EPOCH = 2,
	SHARE_CHANGED_PARTITIONS = 4,
};
enum { /* of a member */
	SHARE_CHANGED_MEMBER = 1,
	SHARE_CHANGED_TARGET = 2,
	SHARE_CHANGED_CURRENT = 4,
	SHARE_CHANGED_ALL = 7, /* of either */
};

struct share_group_tombstone { /* of a removed member; kept until it is committed */
	struct list node;
	bool is_written;
	struct str id;
	char text[];
};
struct share_group_run { /* the partitions of one topic in a partition_set */
	const struct share_group_entry *topic;
	int32_t *partitions;
	int32_t n;
};

/* ---- share_group.c */
struct share_group_member *share_group_add_member(struct share_group *, struct str id);
void share_group_free_member(struct share_group *, struct share_group_member *);
/* Also raises the epoch, logs the event, and notes the tombstones. */
void share_group_remove_member(struct share_group *, struct share_group_member *,
			       const char *event);
void share_group_mark_member(struct share_group *, struct share_group_member *, int changes);
/* What a subscription counts towards the group's limit. */
int64_t share_group_measure_names(const struct str *names, int32_t n);
/* Returns whether the member's subscription has changed. */
bool share_group_subscribe(struct share_group *, struct share_group_member *,
			   const struct str *names, int32_t n);
void share_group_log_member(const struct share_group *, const struct share_group_member *,
			    const char *event);
/* Returns the number of runs, which lie in the arena. */
int32_t share_group_split_set(const struct share_group *, const struct partition_set *,
			      struct arena *, struct share_group_run **runs);

/* ---- share_topics.c */
/* Returns the existing entry, if there is one. */
struct share_group_entry *share_group_add_topic(struct share_group *, struct uuid id);
void share_group_free_topic(struct share_group *, struct share_group_entry *);
void share_group_reserve_stages(struct share_group_entry *, int32_t n); /* new ones are UNUSED */
void share_group_set_stage(struct share_group *, struct share_group_entry *, int32_t partition,
			   enum share_stage);
void share_group_forget_state(struct share_group *, struct share_group_entry *);
/* Compares the entries with the metadata, and resolves the subscriptions, where necessary. */
void share_group_follow_topics(struct share_group *, const struct share_group_now *);
void share_group_free_unused_topics(struct share_group *);
