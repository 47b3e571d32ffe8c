/* plan.h - reassignment plans: read from a file in the format of Kafka's tools, or computed from a
 * metadata image.
 *
 * Everything lies in cli->mem.  Making plans is deterministic: the same image, the same plan. */
#pragma once
#include "common/meta/image.h"
#include "controller/cli/base/cli.h"

struct plan_item {
	struct str topic;
	int32_t partition;
	struct image_ids old, replicas; /* old: as it is, or was before a move that is under way */
	struct image_ids planned_from;  /* the targets then; empty: the user listed the replicas */
	bool has_replicas;
	int at;           /* in the file's list */
	struct str *dirs; /* for each replica, null: any; NULL: any for all */
	bool is_under_way; /* just this was asked for before */
};
enum plan_kind {
	PLAN_COMPUTED,
	PLAN_LISTED, /* the user has named the brokers */
	PLAN_DRAIN,
	PLAN_UNDRAIN,
};
struct plan {
	enum plan_kind kind;
	int32_t broker; /* of PLAN_DRAIN */
	struct plan_item *v; /* by topic and partition */
	int n, cap;
	int64_t rate; /* bytes/s between brokers; 0: no throttle */
	bool is_throttle_left; /* it does not end with the moves, the controller is too old */
};

/* {"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}; an exit code. */
must_check int plan_read(struct cli *, const char *path, struct plan *);
/* {"topics":[{"topic":"t"}]}: the names; an exit code. */
must_check int plan_read_topics(struct cli *, const char *path, const char ***names, int *n);
void plan_add(struct cli *, struct plan *, struct str topic, int32_t partition,
	      const struct image_partition *now, const struct image_ids *replicas);
/* Puts beside the item what is now. */
void plan_compare(struct plan_item *, const struct image_partition *now);
void plan_sort(struct plan *);
const struct plan_item *plan_find_sorted(const struct plan *, struct str topic, int32_t partition);
must_check bool plan_has(const struct plan *, struct str topic, int32_t partition);

/* Onto the listed brokers: what lies there already stays.  False: fewer brokers than replicas. */
must_check bool plan_onto(struct cli *, const struct image *, const char *const *topics, int n,
			  const struct image_ids *brokers, struct plan *);
/* Off the broker: each of its replicas to the least loaded other one, in another rack if it can.
 * False: some partition has nowhere to go. */
must_check bool plan_drain(struct cli *, const struct image *, int32_t broker, struct plan *);
/* `factor` replicas for each partition of the topic; those out of sync go first. */
must_check bool plan_factor(struct cli *, const struct image *, const struct image_topic *,
			    int32_t factor, struct plan *);
/* Replicas and first replicas spread evenly over the brokers in service, with few moves. */
void plan_rebalance(struct cli *, const struct image *, struct plan *);
/* The broker gets its share of replicas and first replicas, from those who have most. */
void plan_fill(struct cli *, const struct image *, int32_t broker, struct plan *);
/* Partitions that the broker leads, or is preferred for, get another replica in front. */
void plan_demote(struct cli *, const struct image *, int32_t broker, struct plan *);
bool plan_adds_replica(const struct plan_item *); /* whose copy is not under way yet */
