/* consumer_group.h - a consumer group (KIP-848).  Members report their subscriptions and
 * partitions in heartbeats; the group computes a target assignment and reconciles each member.
 *
 *   epoch         counts changes: who is there, what they read, how many partitions that has
 *   target_epoch  the one that the partitions were shared out for
 *   member's      the one that it has reached
 *
 * A partition is given to its next member only when the last one said that it has let go of it, or
 * is gone.  So `owner` has one place for each, and a group never waits for all of its members.
 *
 * What changed is written by consumer_save; replies leave when that is committed.  Replaying those
 * records is loading.  Members of the classic protocol may live here, too: consumer_classic.h.
 *
 * Owned by the shard of the group's coordinator.  Source: KIP-848, 1082, 1251. */
#pragma once
#include "broker/core/authz/authorizer.h"
#include "broker/core/group/partition_set.h"
#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/meta/image.h"
#include "common/wire/kerr.h"

enum consumer_policy { /* group.consumer.migration.policy */
	CONSUMER_BIDIRECTIONAL,
	CONSUMER_UPGRADE,
	CONSUMER_DOWNGRADE,
	CONSUMER_DISABLED,
};
struct consumer_conf { /* of the broker, with what this group has of its own */
	int32_t session_ms, heartbeat_ms;
	bool is_heartbeat_set; /* for this group: it holds as it is */
	int32_t assignment_ms; /* at least so long between two assignments */
	int32_t size_max;
	int32_t policy;       /* enum consumer_policy */
	struct str assignors; /* "uniform,range": the first serves who names none */
	bool enforces_acls;   /* a pattern then covers only topics that its member may describe */
	struct authz_rules authz;
};
/* The moment of an event: the clocks, and the topics as they are. */
struct consumer_now {
	int64_t ms, wall_ms;
	const struct image *image;
	uint64_t topics; /* another number when a topic came, went or grew, or an ACL changed */
	const struct consumer_conf *conf;
};

enum consumer_member_state { /* as stored */
	CONSUMER_STABLE = 0,
	CONSUMER_UNREVOKED = 1,  /* it is to let go of something */
	CONSUMER_UNRELEASED = 2, /* others have not let go of what it is to have */
};
struct consumer_classic;
struct consumer_member {
	struct list node, changed; /* of the group, in the order of joining; see consumer_save */
	struct str id, instance, rack, client_id, client_host;
	/* Of its last heartbeat.  It is not stored, so it is null until a new coordinator hears
	 * from the member.  Empty: ACLs do not apply to it. */
	struct str principal;
	struct str *names; /* topics, in order; with the pattern's it reads all of them */
	int32_t n_names;
	int64_t subscribed_bytes;     /* of `names` */
	struct str pattern, assignor; /* null: none */
	int32_t rebalance_ms;
	int32_t epoch, previous_epoch; /* -2: a static member that will be back */
	enum consumer_member_state state;
	struct partition_set assigned, revoking, target;
	int32_t settled_epoch; /* the last target_epoch that it had all of */
	int64_t session_ms, deadline_ms; /* when it must have been heard; monotonic */
	int64_t revoke_ms;  /* when it must have let go, or joined again; INT64_MAX */
	struct consumer_classic *classic; /* NULL: it uses the consumer protocol */
	uint8_t changes;
	/* The coordinator of before asked for partitions back, and may not have been heard. */
	bool is_unheard;
	bool is_lost; /* its connection is gone, and it was not heard since */
};
struct consumer_topic { /* that somebody reads or has; its place in the group is its number */
	struct uuid id;
	struct str name;
	int32_t n; /* partitions; 0: it is deleted */
	struct consumer_member **owner;
	int32_t n_owner, n_owned;
	bool is_free; /* its number is to be given to another one */
};
struct consumer_news { /* since it was last looked at; for the log */
	const char *cause; /* the group changed, and this is why; NULL */
	char who[128];
};
struct consumer_group {
	struct str id; /* the owner's text */
	int32_t epoch, target_epoch;
	int64_t target_wall_ms, target_ms; /* when it was shared out, or the last member left */
	struct str assignor;               /* that did it; a constant, or null */
	uint64_t hash, topics_seen;        /* of the topics that are read; consumer_now.topics */
	struct list members;
	struct strmap by_id, by_instance; /* struct consumer_member */
	struct consumer_topic **topics;
	int32_t n_topics, n_free, n_settled, n_classic;
	int64_t subscribed_bytes;   /* of all members */
	struct strmap topics_by_id; /* struct consumer_topic, number + 1 */
	struct list patterns;
	struct list changed, graves, buried; /* what is to be written; tombstones written */
	int64_t wake_ms; /* consumer_tick is due then, or later; INT64_MAX: never */
	uint8_t changes;
	bool is_loading; /* nobody owns anything yet */
	struct consumer_news news;
};

struct consumer_group *consumer_group_new(struct str id, uint64_t seed);
void consumer_group_free(struct consumer_group *);

/* ---- heartbeats: they join, report and leave --------------------------------------------- */
struct consumer_group_heartbeat_request;
struct consumer_group_heartbeat_response;
struct consumer_beat {
	const struct consumer_group_heartbeat_request *in;
	struct consumer_group_heartbeat_response *out; /* texts and arrays in the arena */
	struct arena *arena;
	int version;
	struct str client_id, client_host, principal;
	struct str new_id; /* for a member that has none */
	int32_t interval_ms; /* until the next heartbeat */
};
/* What can be refused without knowing the group; `why` is a constant. */
enum kerr consumer_refuse(const struct consumer_group_heartbeat_request *, int version,
			struct str assignors, const char **why);
void consumer_beat(struct consumer_group *, const struct consumer_now *, struct consumer_beat *);
void consumer_tick(struct consumer_group *, const struct consumer_now *);
/* Shares out what has changed; heartbeats do so, too. */
void consumer_refresh(struct consumer_group *, const struct consumer_now *);
/* Would a heartbeat tell this member of partitions to give back or to take?  Also when it is no
 * member any more. */
bool consumer_has_news(const struct consumer_group *, struct str member);
/* Whether the member is due partitions that others have not released yet. */
bool consumer_awaits_partitions(const struct consumer_group *, struct str member);
/* Its connection is gone: a dynamic member has grace_ms to come back on another one. */
void consumer_lost(struct consumer_group *, struct str member, int64_t now_ms, int32_t grace_ms);

/* May it commit, at that epoch?  Who is behind may for what nobody else had since. */
enum kerr consumer_may_commit(const struct consumer_group *, struct str member, int32_t epoch);
struct consumer_place {
	struct uuid topic;
	int32_t partition;
};
enum kerr consumer_may_commit_to(const struct consumer_group *, struct str member, int32_t epoch,
			       const struct consumer_place *, int32_t n);
bool consumer_has_since(const struct consumer_group *, struct str member, struct uuid topic,
		      int32_t partition, int32_t epoch);
/* False: it is no member, or one of the classic protocol. */
bool consumer_speaks_new(const struct consumer_group *, struct str member);
bool consumer_reads(const struct consumer_group *, struct str topic);
/* as after consumer_group_new: nobody would miss it */
bool consumer_is_blank(const struct consumer_group *);
bool consumer_is_settled(const struct consumer_group *);
/* "Reconciling", as Kafka calls it */
const char *consumer_state_name(const struct consumer_group *);
struct consumer_group_describe_response_group;
void consumer_describe(const struct consumer_group *, struct arena *,
		     struct consumer_group_describe_response_group *out);
