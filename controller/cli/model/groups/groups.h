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
struct group_failure {
	int error;           /* Kafka's code; 0: the group is loaded */
	const char *subject; /* precedes the group's name; NULL: no response, or no coordinator */
	struct str message;
};
struct group_look {
	const char *id;
	struct coordinator *coordinator;
	struct group_failure failure; /* the rest is valid only without one */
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

enum group_detail {
	GROUP_OFFSETS, /* members, assignments and committed offsets */
	GROUP_LAG,     /* also lag and log ends, for which the partitions' leaders are asked */
};
/* Returns the groups in the order of their ids.  They share their round trips.  Errors are not
 * printed, so each group needs group_check_loaded. */
struct group_look *group_load_all(struct cli *, const struct view *, const char *const *ids, int n,
				  enum group_detail);
/* Returns an exit code.  A group that does not exist is CLI_MISSING, unless it may be new. */
must_check int group_check_loaded(struct cli *, const struct group_look *, bool may_be_new);
/* Both for one group, with GROUP_LAG. */
must_check int group_look(struct cli *, const struct view *, const char *id, bool may_be_new,
			  struct group_look *);
/* The same with GROUP_OFFSETS. */
must_check int group_load_offsets(struct cli *, const struct view *, const char *id,
				  bool may_be_new, struct group_look *);
bool group_is_new(const struct group_look *);      /* the cluster knows nothing of it */
/* For --dry-run: whether the coordinator has said that ACLs refuse this to the caller. */
bool group_is_denied(const struct group_look *, enum acl_op);
/* Prints that `action` on the group failed, and for a refusal the ACL.  Returns an exit code. */
must_check int group_fail(struct cli *, const struct group_look *, int error, const char *action,
			  const char *operation);
/* Returns -1 if the group has no offset for the partition. */
int64_t group_find_committed(const struct group_look *, const struct image_topic *, int32_t number);
int64_t group_lag(const struct group_partition *); /* records; -1: unknown */
#define GROUP_ASK_MS 10000
