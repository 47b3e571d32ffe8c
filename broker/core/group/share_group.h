/* share_group.h - the membership of a share group (KIP-932), and the partitions for which it has
 * state at the share coordinators.
 *
 *   epoch           counts changes of members, subscriptions and partitions; also the state epoch
 *   target_epoch    the epoch for which the target assignment was computed
 *   member's epoch  the target epoch that the member was last told
 *
 * Members may share a partition, so nothing is revoked: a heartbeat makes the target the member's
 * assignment.  A partition is assigned only when its state is initialized.  The owner initializes
 * and deletes that state, and writes the group's records (share_record.h). */
#pragma once
#include "broker/core/group/partition_set.h"
#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/meta/image.h"
#include "common/wire/kerr.h"

struct share_group_now { /* the clocks, the topics and the settings at an event */
	int64_t ms, wall_ms;
	const struct image *image;
	uint64_t topics; /* changes when a topic is created, deleted or grown; never 0 */
	int32_t session_ms, assignment_ms, size_max;
};

enum share_stage { SHARE_STAGE_UNUSED, SHARE_STAGE_INITIALIZING, SHARE_STAGE_INITIALIZED };
struct share_group_entry { /* a topic that has state, or is subscribed to or assigned */
	struct uuid id;
	struct str name;
	int32_t number;  /* in share_group.topics, and in a partition_set */
	uint8_t *stages; /* enum share_stage, by partition */
	int32_t n_stages, n_initializing, n_initialized;
	int32_t n_partitions; /* in the metadata; 0: the topic is deleted */
	int32_t n_assigned;   /* partitions that the target assignment covers */
	int64_t missing_ms;   /* since when it is known to be deleted; INT64_MAX */
	bool is_deleting;     /* its state is to be deleted; all stages are UNUSED */
	bool is_referenced;   /* only while unused entries are freed */
};
struct share_group_subscription { /* shared by the members that name the same topics */
	struct list node;
	struct str *names; /* sorted */
	int32_t *topics;   /* the numbers of those that exist, ascending */
	int32_t n_names, n_topics, n_members;
	int64_t bytes;
	bool is_resolved; /* `topics` is current */
};
struct share_group_member {
	struct list node, changed; /* in share_group.members and .changed */
	struct str id, rack, client_id, client_host;
	struct share_group_subscription *subscription;
	int32_t epoch, previous_epoch;
	struct partition_set target, assigned;
	int64_t deadline_ms;
	uint8_t changes;
	bool awaits_target; /* no assignment was computed since it subscribed */
	bool is_lost;       /* its connection closed, and it was not heard since */
};
struct share_group {
	struct str id; /* the owner's text */
	int32_t epoch, target_epoch;
	int64_t target_wall_ms;
	int64_t next_assignment_ms; /* the earliest time */
	bool is_stale;              /* the target assignment must be computed again */
	struct list members, subscriptions;
	struct strmap by_id; /* struct share_group_member */
	int64_t subscribed_bytes;
	bool is_resolved;                  /* all subscriptions are */
	struct share_group_entry **topics; /* NULL: a free number */
	int32_t n_topics, first_free;
	struct strmap topics_by_id;
	uint64_t topics_seen; /* share_group_now.topics */
	int64_t review_ms;    /* when the topics are compared with the metadata at the latest */
	bool has_state_work;  /* some state may have to be initialized or deleted */
	struct list changed, removed; /* members whose records, or tombstones, must be written */
	uint8_t changes;
	int64_t wake_ms; /* share_group_tick is due then, or later */
};

struct share_group *share_group_new(struct str id, uint64_t seed);
void share_group_free(struct share_group *);
/* Follows the metadata, and computes the target assignment if it is stale and the time has come. */
void share_group_refresh(struct share_group *, const struct share_group_now *);
void share_group_tick(struct share_group *, const struct share_group_now *); /* expires members */
/* The member's connection closed: it is removed at deadline_ms, unless it sends a heartbeat. */
void share_group_shorten_session(struct share_group *, struct str member, int64_t deadline_ms);

/* ---- heartbeats */
struct share_group_heartbeat_request;
struct share_group_heartbeat_response;
struct share_group_beat {
	const struct share_group_heartbeat_request *in;
	struct share_group_heartbeat_response *out; /* its texts and arrays are in the arena */
	struct arena *arena;
	struct str client_id, client_host;
};
/* Returns why the request is invalid in any group, or NULL. */
const char *share_group_check_heartbeat(const struct share_group_heartbeat_request *);
/* Fills the response except for its interval.  After an error the group is unchanged. */
void share_group_apply_heartbeat(struct share_group *, const struct share_group_now *,
				 const struct share_group_beat *);
/* Updates a response that was not sent yet. */
void share_group_update_response(struct share_group *, const struct share_group_beat *);
/* Whether the member has been removed, or its target differs from its assignment. */
bool share_group_has_news(const struct share_group *, struct str member);
/* Whether the target assignment still lacks the member, or partitions of its topics. */
bool share_group_awaits_assignment(const struct share_group *, struct str member);

/* ---- state at the share coordinators */
struct share_group_entry *share_group_find_topic(const struct share_group *, struct uuid id);
/* Makes an unused partition an initializing one, unless its topic is being deleted. */
void share_group_request_state(struct share_group *, const struct image_topic *, int32_t partition);
/* Makes an initializing partition an initialized one, unless its topic is deleted. */
void share_group_confirm_state(struct share_group *, struct uuid topic, int32_t partition);
void share_group_begin_deletion(struct share_group *, struct share_group_entry *);
void share_group_end_deletion(struct share_group *, struct uuid topic);
/* Returns a new epoch, which is also above `highest`. */
int32_t share_group_raise_epoch(struct share_group *, int32_t highest);
static inline bool share_group_has_state(const struct share_group_entry *t)
{
	return t && (t->is_deleting || t->n_initializing + t->n_initialized > 0);
}

/* ---- reports */
const char *share_group_get_state_name(const struct share_group *);
bool share_group_subscribes_to(const struct share_group *, struct str topic);
struct share_group_describe_response_group;
void share_group_describe(const struct share_group *, struct arena *,
			  struct share_group_describe_response_group *out);
