/* image.h - the cluster as its metadata log tells it: brokers, topics, partitions, configs.
 *
 * An image is the fold of metadata records (proto/cluster/records.proto); the controller decides
 * on one, every broker serves from one, the CLI prints one.  Mutable only while exclusively owned
 * (refs == 1): image_clone shares every row with its source, and image_apply copies a row
 * before changing it, so a new version copies only what changes.  A published image is
 * immutable and may be read and released on any thread.
 *
 * Applying a record that makes no sense here (unknown topic, unknown kind) changes nothing and
 * answers ERR_NOT_FOUND, or ERR_INVALID for one that is malformed (an id that is not 16 bytes, more
 * than IMAGE_REPLICAS_MAX replicas): a newer log must not stop an older node. */
#pragma once
#include "common/base/base.h"
#include "common/meta/security/acls.h"
#include "common/meta/security/delegations.h"
#include "common/meta/history.h"
#include "common/meta/log_cuts.h"
#include "common/meta/security/quotas.h"
#include "common/meta/config/retention_values.h"
#include "common/meta/security/users.h"

#define IMAGE_REPLICAS_MAX 16
#define IMAGE_ANSWERS_MAX 32             /* of one broker; the oldest is forgotten */
/* Kafka's config resource types */
enum { IMAGE_TOPIC = 2, IMAGE_BROKER = 4, IMAGE_CLIENT_METRICS = 16, IMAGE_GROUP = 32 };

struct image_endpoint {
	struct str name, host, protocol;
	int32_t port;
};
struct image_config {
	struct str name, value;
	struct str after_moves;          /* see records.proto; null: it stays */
};
struct image_answer {                    /* to a request that may be asked again */
	int64_t number;
	struct str response;             /* packed */
};
struct image_broker {
	_Atomic uint32_t refs;           /* shared between versions like a topic */
	int32_t id;
	int64_t epoch;                   /* broker epoch: offset of its registration */
	struct uuid incarnation;
	struct image_endpoint *endpoints;
	int32_t n_endpoints;
	struct str rack;                 /* null: none */
	struct uuid *log_dirs;
	int32_t n_log_dirs;
	uint32_t demoted_dirs, hung_dirs, full_dirs; /* see demotion.h */
	bool is_fenced, in_controlled_shutdown;
	bool is_held;                    /* fenced by an operator, until one lets it in again */
	bool is_drained;                 /* gets no replicas until an operator wants it back */
	bool lacks_dirs;                 /* see records.proto; false once it has been unfenced */
	struct uuid lacked_dir;          /* the same; zero: none, or several */
	bool assigns_dirs;               /* see records.proto */
	bool knows_mirrors, has_store;
	int64_t vouched_epoch;           /* see records.proto; -1 once it has been unfenced */
	uint32_t outdated_dirs;          /* the same; 0 once it has been unfenced */
	struct retention_conf retention; /* of its options file */
	struct image_config *configs;    /* dynamic configs of this broker alone, by name */
	int32_t n_configs;
	/* To what this process asked the controller, by number; only those it may not have. */
	struct image_answer *answers;
	int32_t n_answers;
};
struct image_ids {                       /* a small set or list of broker ids, in order */
	int32_t v[IMAGE_REPLICAS_MAX];
	int32_t n;
};
struct image_mirroring { /* PartitionMirroring of records.proto; zeroed: never a copy */
	bool is_copy, has_truncation;
	bool was_copy; /* now or earlier */
	int32_t order_epoch;
	int64_t copied_end, truncate_offset, gap_end, began_ms, source_start;
};
struct image_partition {
	struct image_ids replicas, isr, adding, removing, elr, last_known_elr;
	struct image_ids offline; /* in a directory that failed, of a broker that runs */
	struct uuid directories[IMAGE_REPLICAS_MAX];    /* as `replicas`; see replica_dirs.h */
	int32_t leader, leader_epoch, partition_epoch;  /* leader -1: none */
	int32_t loss_epoch, unverified_epoch;           /* see records.proto; 0: there was none */
	int32_t conflict;                               /* likewise; only with has_conflict */
	int32_t adoption_epoch;                         /* see history_find_adoption_epoch */
	bool is_recovering, has_conflict;
	uint8_t move_goal; /* BalanceGoal of the balancer's reassignment in progress; 0: none */
	int64_t placed_ms; /* when an operator last chose its replicas; 0: never */
	struct log_cuts cuts;
	struct image_mirroring mirroring;
};
struct image_feature {
	struct str name;
	int32_t level;
};
struct image_voter {                     /* a controller that votes */
	int32_t id;
	struct uuid directory;
	char host[256];
	int32_t port;
};
struct image_mirror_topic { /* MirrorTopicRecord of records.proto */
	struct str mirror, reason;
	Weir__MirrorTopicState state;
	int64_t generation, since_ms, deadline_ms;
	struct uuid source_topic_id; /* zero: the source has no topic ids */
};
struct image_topic {
	struct meta_row row;
	struct uuid id;
	struct str name;
	struct meta_rows *partitions;    /* see image_partition */
	int32_t n_partitions;
	struct image_config *configs;    /* overrides only, by name */
	int32_t n_configs;
	/* What the cluster gives a topic that says nothing, where that is not the same for all. */
	struct image_config *defaults;
	int32_t n_defaults;
	struct image_mirror_topic *mirror; /* NULL: an ordinary topic */
};
struct image_group { /* the configs of a consumer group, or of a client metrics subscription */
	struct meta_row row;
	struct str name;
	struct image_config *configs;
	int32_t n_configs;
};
struct image {
	_Atomic uint32_t refs;
	int64_t offset;                  /* the next record to apply */
	int32_t controller;              /* of the newest LeaderRecord; -1 none */
	int64_t controller_epoch;
	struct history history;
	int32_t highest_epoch;           /* no leader or partition epoch so far was higher */
	/* On a broker, and not part of the state: how often a snapshot replaced the metadata
	 * without proof that it continues the same history. */
	int32_t n_breaks;
	struct image_broker **brokers;   /* by id */
	int32_t n_brokers;
	struct meta_rows *topics;        /* by name; see image_topic_at */
	struct meta_rows *topics_by_id;  /* the same rows */
	int32_t n_topics;
	struct image_config *broker_configs;     /* cluster-wide defaults: resource "" */
	int32_t n_broker_configs;
	struct meta_rows *groups;        /* by name; those without configs are not here */
	int32_t n_groups;
	struct meta_rows *subscriptions; /* to client metrics; likewise */
	int32_t n_subscriptions;
	struct image_feature *features;  /* finalised levels, by name */
	int32_t n_features;
	struct image_voter *voters;      /* as in their record; none: not written yet */
	int32_t n_voters;
	int64_t next_producer_id;
	bool is_balancer_paused, is_balancer_applying;
	struct meta_rows *deleted_cuts;  /* see deleted_cuts.h */
	struct meta_rows *remote_logs;   /* see remote_log.h */
	struct meta_rows *users;         /* NULL: none */
	struct meta_rows *acls, *quotas, *delegations, *mirrors;
	struct meta_rows *hosts, *join_tokens; /* see security/hosts.h */
};

struct image *image_new(void);
struct image *image_get(struct image *);
void image_put(struct image *);                          /* NULL is fine */
struct image *image_clone(struct image *);               /* a private version to apply records to */
must_check enum err image_apply(struct image *, const Weir__MetadataRecord *); /* but offset */
/* Without a record, for offline tools; the number after the last one adds a partition. */
void image_set_partition(struct image *, int32_t topic_place, int32_t number,
			 const struct image_partition *);
const struct image_broker *image_broker(const struct image *, int32_t id);
/* The place must exist; places are in the order of the names. */
const struct image_topic *image_topic_at(const struct image *, int32_t place);
const struct image_group *image_group_at(const struct image *, int32_t place);
const struct image_group *image_subscription_at(const struct image *, int32_t place);
/* True: it is there.  *place: where it is or would be, among the names or among the ids. */
bool image_locate_topic(const struct image *, struct str name, int32_t *place);
bool image_locate_topic_id(const struct image *, struct uuid id, int32_t *place);
const struct image_topic *image_topic_named(const struct image *, struct str name);
const struct image_topic *image_topic_by_id(const struct image *, struct uuid);
const struct image_group *image_group(const struct image *, struct str name);
const struct image_group *image_subscription(const struct image *, struct str name);
const struct image_partition *image_partition(const struct image_topic *, int32_t partition);
int32_t image_feature(const struct image *, struct str name);    /* finalised level; 0: not set */
/* Of these a null text is one that is not set. */
struct str image_group_config(const struct image *, struct str group, struct str name);
struct str image_subscription_config(const struct image *, struct str subscription,
				     struct str name);
struct str image_topic_config(const struct image_topic *, struct str name);
/* The same, but without the throttles that end with the current moves. */
struct str image_topic_lasting_config(const struct image_topic *, struct str name);
struct str image_topic_default(const struct image_topic *, struct str name);
/* What that broker was answered; null: not remembered. */
struct str image_answer(const struct image *, int32_t broker, int64_t epoch, int64_t number);
bool image_ids_has(const struct image_ids *, int32_t id);
void image_ids_drop(struct image_ids *, int32_t id);     /* the others keep their order */
struct image_ids image_ids_without(const struct image_ids *, const struct image_ids *drop);
struct arena;
Weir__BrokerIds *image_ids_make_message(struct arena *, const struct image_ids *);
uint32_t image_mask_adding(const struct image_partition *); /* bit i: a move adds replicas.v[i] */
/* The replicas that it is to have: less those that a move takes away once the others are there. */
struct image_ids image_targets(const struct image_partition *);
bool image_is_moving(const struct image_partition *);
int32_t image_factor(const struct image_topic *); /* replicas that each partition is to have */
/* Unfenced and not in controlled shutdown. */
bool image_broker_active(const struct image *, int32_t id);
/* The state as records, in an order that image_apply accepts; each() gets borrowed memory. */
void image_dump(const struct image *, void (*each)(void *arg, const Weir__MetadataRecord *),
		void *arg);
/* Removes what only brokers and controllers may have from the record's body, which is changed. */
void record_hide_secrets(const Weir__MetadataRecord *);
void image_check(const struct image *);                  /* asserts the invariants of one state */
