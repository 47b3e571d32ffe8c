/* consumer_priv.h - what the files of the new group protocol share.
 *
 *   consumer_group.c          members and their time     consumer_heartbeat.c     a heartbeat, step by step
 *   consumer_pattern.c  topics by their names      consumer_topic.c    and who has their partitions
 *   consumer_target.c   who is to have what        consumer_reconcile.c   each member on its way there
 *   consumer_record.c   to the log and back        consumer_classic.c  members of the old protocol
 *   consumer_describe.c     what others ask */
#pragma once
#include "broker/core/group/consumer_group.h"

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

struct cgroup_pattern { /* that members subscribe with */
	struct list node;
	struct str text;
	struct str *names; /* in order: the matching topics that some subscriber may describe */
	int32_t n_names, n_members;
	int64_t version, wall_ms;
	bool is_changed;
};
struct cgroup_grave { /* a member or pattern that is gone: its tombstones are owed */
	struct list node;
	struct str id;
	bool is_pattern;
	char text[];
};
struct cgroup_protocol {
	struct str name, metadata;
};
struct cgroup_classic { /* what a member of the classic protocol said with JoinGroup */
	int32_t session_ms;
	struct cgroup_protocol *protocols;
	int32_t n_protocols;
};

void cgroup_set_text(struct str *to, struct str from); /* an owned copy; the old one is freed */
void cgroup_set_names(struct str **v, int32_t *n, const struct str *from, int32_t n_from);
bool cgroup_has_name(const struct str *v, int32_t n, struct str name);
void cgroup_free_names(struct str **v, int32_t *n);

struct cgroup_member *cgroup_add(struct cgroup *, struct str id, struct str instance);
/* Its partitions are free at once, and its tombstones owed. */
void cgroup_remove(struct cgroup *, struct cgroup_member *);
/* The same, and the group's epoch moves on. */
void cgroup_fence(struct cgroup *, struct cgroup_member *, const char *cause);
/* Records when the group became empty: the retention of its offsets counts from then. */
void cgroup_note_empty(struct cgroup *, const struct cgroup_now *);
void cgroup_rename(struct cgroup *, struct cgroup_member *, struct str id);
/* A tombstone, for a member or a pattern that is gone. */
void cgroup_owe(struct cgroup *, struct str id, bool is_pattern);
void cgroup_free_classic(struct cgroup_member *);
void cgroup_changed(struct cgroup *, struct cgroup_member *, int changes);
void cgroup_next_epoch(struct cgroup *, const char *cause, const struct cgroup_member *);
void cgroup_touch(struct cgroup *, struct cgroup_member *, int64_t now_ms);
void cgroup_wake_at(struct cgroup *, int64_t ms);

/* ---- consumer_topic.c */
int32_t cgroup_topic_number(struct cgroup *, struct uuid id); /* made when it is new */
int32_t cgroup_find_topic(const struct cgroup *, struct uuid id); /* -1 */
struct cgroup_member *cgroup_owner(const struct cgroup *, struct part);
void cgroup_own(struct cgroup *, struct cgroup_member *, const struct parts *);
void cgroup_disown(struct cgroup *, struct cgroup_member *, const struct parts *);

/* ---- consumer_pattern.c */
struct cgroup_pattern *cgroup_pattern(const struct cgroup *, struct str text); /* NULL */
struct cgroup_pattern *cgroup_pattern_make(struct cgroup *, struct str text);
void cgroup_pattern_unused(struct cgroup *, struct str text); /* by one member more */
/* Sets the member's pattern; an empty one removes it.  Returns whether it changed. */
bool cgroup_pattern_set(struct cgroup *, struct cgroup_member *, struct str text);
/* Returns whether the text is a valid pattern or empty; otherwise `why` has the reason. */
bool cgroup_pattern_is_valid(struct str text, char *why, size_t cap);
/* Brings the pattern's names up to date with the topics and ACLs. */
void cgroup_pattern_resolve(const struct cgroup *, struct cgroup_pattern *,
			    const struct cgroup_now *);
bool cgroup_may_describe(const struct cgroup_member *, const struct cgroup_now *, struct str topic);
/* Whether some ACL on topics names a host. */
bool cgroup_hosts_matter(const struct cgroup_now *);
/* Whether both members certainly get the same topics from their patterns. */
bool cgroup_patterns_agree(const struct cgroup_member *, const struct cgroup_member *,
			   const struct cgroup_now *, bool hosts_matter);

/* ---- consumer_target.c */
/* Topics may have changed: the patterns and the epoch follow. */
void cgroup_look_at_topics(struct cgroup *, const struct cgroup_now *);
/* Shares the partitions out, if the epoch has moved on and it is time. */
void cgroup_share_out(struct cgroup *, const struct cgroup_now *);

/* ---- consumer_reconcile.c */
/* What a member says that it has; NULL: it did not say. */
struct cgroup_said {
	struct parts parts;
	bool is_told;
};
/* Brings the member closer to its target.  True: it has other partitions than before. */
bool cgroup_settle(struct cgroup *, struct cgroup_member *, const struct cgroup_said *,
		   const struct cgroup_now *);
bool cgroup_can_go_on(const struct cgroup *, const struct cgroup_member *); /* is there news? */
