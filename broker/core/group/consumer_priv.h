/* consumer_priv.h - what the files of the consumer group share. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/member_text.h"

enum { /* changes of a group */
	CHANGED_EPOCH = 1,
	CHANGED_TARGET_EPOCH = 2,
};
enum { /* of a member */
	CHANGED_MEMBER = 1,
	CHANGED_TARGET = 2,
	CHANGED_CURRENT = 4,
	CHANGED_ALL = 7,
};

struct consumer_pattern { /* that members subscribe with */
	struct list node;
	struct str text;
	struct str *names; /* in order: the matching topics that some subscriber may describe */
	int32_t n_names, n_members;
	int64_t version, wall_ms;
	bool is_changed;
};
struct consumer_grave { /* a member or pattern that is gone: its tombstones are owed */
	struct list node;
	struct str id;
	bool is_pattern;
	char text[];
};
struct consumer_protocol {
	struct str name, metadata;
};
struct consumer_classic { /* what a member of the classic protocol said with JoinGroup */
	int32_t session_ms;
	struct consumer_protocol *protocols;
	int32_t n_protocols;
};

struct consumer_member *consumer_add(struct consumer_group *, struct str id, struct str instance);
/* Its partitions are free at once, and its tombstones owed. */
/* Whether the group has room for these topics of the member, or of a new one for NULL. */
bool consumer_may_subscribe(const struct consumer_group *, const struct consumer_member *,
			    const struct str *names, int32_t n);
/* Returns whether the member's topics changed. */
bool consumer_set_names(struct consumer_group *, struct consumer_member *, const struct str *names,
			int32_t n);
void consumer_remove(struct consumer_group *, struct consumer_member *);
/* The same, and the group's epoch moves on. */
void consumer_fence(struct consumer_group *, struct consumer_member *, const char *cause);
/* Records when the group became empty: the retention of its offsets counts from then. */
void consumer_note_empty(struct consumer_group *, const struct consumer_now *);
void consumer_rename(struct consumer_group *, struct consumer_member *, struct str id);
/* A tombstone, for a member or a pattern that is gone. */
void consumer_owe(struct consumer_group *, struct str id, bool is_pattern);
void consumer_free_classic(struct consumer_member *);
void consumer_changed(struct consumer_group *, struct consumer_member *, int changes);
void consumer_next_epoch(struct consumer_group *, const char *cause,
			 const struct consumer_member *);
void consumer_touch(struct consumer_group *, struct consumer_member *, int64_t now_ms);
void consumer_wake_at(struct consumer_group *, int64_t ms);

/* ---- consumer_topic.c */
int32_t consumer_topic_number(struct consumer_group *, struct uuid id); /* made when it is new */
int32_t consumer_find_topic(const struct consumer_group *, struct uuid id); /* -1 */
struct consumer_member *consumer_owner(const struct consumer_group *, struct part);
void consumer_own(struct consumer_group *, struct consumer_member *, const struct partition_set *);
void consumer_disown(struct consumer_group *, struct consumer_member *,
		     const struct partition_set *);

/* ---- consumer_pattern.c */
/* NULL */
struct consumer_pattern *consumer_pattern(const struct consumer_group *, struct str text);
struct consumer_pattern *consumer_pattern_make(struct consumer_group *, struct str text);
void consumer_pattern_unused(struct consumer_group *, struct str text); /* by one member more */
/* Sets the member's pattern; an empty one removes it.  Returns whether it changed. */
bool consumer_pattern_set(struct consumer_group *, struct consumer_member *, struct str text);
/* Returns whether the text is a valid pattern or empty; otherwise `why` has the reason. */
bool consumer_pattern_is_valid(struct str text, char *why, size_t cap);
/* Brings the pattern's names up to date with the topics and ACLs. */
void consumer_pattern_resolve(const struct consumer_group *, struct consumer_pattern *,
			    const struct consumer_now *);
bool consumer_may_describe(const struct consumer_member *, const struct consumer_now *,
			   struct str topic);
/* Whether some ACL on topics names a host. */
bool consumer_hosts_matter(const struct consumer_now *);
/* Whether both members certainly get the same topics from their patterns. */
bool consumer_patterns_agree(const struct consumer_member *, const struct consumer_member *,
			   const struct consumer_now *, bool hosts_matter);

/* ---- consumer_target.c */
/* Topics may have changed: the patterns and the epoch follow. */
void consumer_look_at_topics(struct consumer_group *, const struct consumer_now *);
/* Shares the partitions out, if the epoch has moved on and it is time. */
void consumer_share_out(struct consumer_group *, const struct consumer_now *);

/* ---- consumer_reconcile.c */
/* What a member says that it has; NULL: it did not say. */
struct consumer_said {
	struct partition_set parts;
	bool is_told;
};
/* Brings the member closer to its target.  True: it has other partitions than before. */
bool consumer_settle(struct consumer_group *, struct consumer_member *,
		     const struct consumer_said *,
		   const struct consumer_now *);
/* is there news? */
bool consumer_can_go_on(const struct consumer_group *, const struct consumer_member *);
