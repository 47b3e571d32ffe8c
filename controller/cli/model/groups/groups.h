/* groups.h - describes consumer and share groups: members, assignments, committed offsets. */
#pragma once
#include "common/meta/security/acls.h"
#include "controller/cli/client/view.h"
#include "controller/cli/client/dispatch.h"
#include "kafka/describe_groups.h"
#include "kafka/list_groups.h"

/* Every broker names the groups that it coordinates; by name. */
struct group_listed {
	struct list_groups_response_group said;
	int32_t coordinator;
};
struct group_listing {
	struct group_listed *v;
	int n;
	struct cluster_parts parts;
	const char *missing; /* "broker 2 does not respond", or NULL if the list is complete */
};
void group_list(struct cli *, const struct view *, struct group_listing *);
/* With such a text, prints that the list is incomplete and returns `code`; else CLI_OK. */
must_check int group_check_listing(struct cli *, const char *problem, enum cli_exit code);

/* One partition of a group: committed, assigned, or both. */
struct group_partition {
	const struct image_topic *topic;
	int32_t number;
	int64_t committed, start, end; /* -1: unknown, or nothing committed */
	const struct describe_groups_response_member *member; /* who reads it; NULL: nobody */
	int32_t leader_epoch;          /* of what is committed; -1: unknown */
	struct str metadata;           /* the client's words with it */
	const Weir__PartitionLag *lag; /* NULL: its coordinator does not tell */
	int32_t n_members;             /* in a share group `member` is one of several */
};
struct group_look {
	const char *id;
	struct coordinator *coordinator;
	const struct describe_groups_response_group *said;
	/* Of the consumer protocol alone, its members in the same order; NULL. */
	const struct consumer_group_describe_response_group *next;
	struct group_partition *v; /* by topic and number */
	int n;
	const Weir__GroupLag *lag; /* NULL: likewise */
	bool is_share;
	/* Of an existing share group, with its members in the same order; else NULL. */
	const struct share_group_describe_response_group *share;
	int n_unreadable; /* start offsets */
};

/* An exit code.  A group that does not exist is CLI_MISSING, unless it may be a new one. */
must_check int group_look(struct cli *, const struct view *, const char *id, bool may_be_new,
			  struct group_look *);
/* The same without lag and log ends, for which the partitions' leaders are asked. */
must_check int group_load_offsets(struct cli *, const struct view *, const char *id,
				  bool may_be_new, struct group_look *);
bool group_is_new(const struct group_look *);      /* the cluster knows nothing of it */
/* For --dry-run: whether the coordinator has said that ACLs refuse this to the caller. */
bool group_is_denied(const struct group_look *, enum acl_op);
/* Prints that `action` on the group failed, and for a refusal the ACL.  Returns an exit code. */
must_check int group_fail(struct cli *, const struct group_look *, int error, const char *action,
			  const char *operation);
/* Prints that the coordinator does not respond.  Returns an exit code. */
must_check int group_fail_silent(struct cli *, const struct group_look *);
/* Returns -1 if the group has no offset for the partition. */
int64_t group_find_committed(const struct group_look *, const struct image_topic *, int32_t number);
int64_t group_lag(const struct group_partition *); /* records; -1: unknown */
/* Adds partitions while a group is looked at. */
void group_add(struct cli *, struct group_look *, const struct group_partition *);
void group_add_assigned(struct cli *, const struct view *, struct group_look *,
			const struct describe_groups_response_member *, struct str topic,
			const int32_t *partitions, int32_t n);
/* groups_consumer.c: a group of the consumer protocol, in the words of the classic one.  Returns an
 * exit code; `next` stays NULL if the group cannot be described. */
must_check int group_describe_consumer(struct cli *, const struct view *, struct group_look *);
/* *error: Kafka's word about it. */
must_check int group_delete(struct cli *, const char *id, int *error);
#define GROUP_ASK_MS 10000
