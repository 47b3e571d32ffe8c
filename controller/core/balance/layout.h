/* layout.h - the planner's working copy of a model: where each replica is, and the resulting loads.
 *
 * The goals move replicas in the layout, some more than once.  The plan is the difference between
 * the last layout and the model (schedule.c). */
#pragma once
#include "controller/core/balance/planner.h"

struct layout_disk {
	int64_t capacity; /* 0 if it failed */
	int64_t bytes, forecast;
	bool is_failed;
};
struct layout_broker {
	const struct balance_broker *model;
	struct layout_disk *disks;
	int32_t rack;
	int64_t capacity, bytes;
	int64_t hosted_rate;        /* the leader traffic if it led all its partitions */
	int64_t unlocated_forecast; /* of replicas on unknown disks */
	int32_t n_replicas;
	bool is_up;
	bool is_changed; /* a replica came, left or changed its disk */
};
struct layout_place {
	struct layout_broker *broker;
	int16_t disk;
};
struct layout_replica { /* one position of an assignment */
	struct layout_partition *partition;
	struct layout_place origin, at;
	bool was_in_sync;
	bool was_offline;       /* on a failed disk */
	enum balance_goal goal; /* the earliest that moved it */
	int64_t step;           /* when it left its origin */
};
struct layout_partition {
	const struct balance_partition *model;
	struct layout_replica *replicas;
	int32_t n_replicas;
	bool is_final;                 /* a replica that has moved may not move again */
	int32_t leader;                /* index in replicas */
	int64_t bytes, forecast, rate; /* clamped, so that no sum overflows */
};
struct layout {
	const struct balance_model *model;
	struct arena *arena;
	struct balance_limits limits;  /* clamped */
	struct layout_broker *brokers; /* as the model's, and so are the partitions */
	struct layout_partition *partitions;
	struct layout_replica *replicas;
	int32_t n_brokers, n_partitions, n_replicas;
	int32_t *open_racks; /* those with a broker that is up */
	int32_t n_open_racks;
	const struct layout_broker *rackless; /* one without a rack, if others have one; or NULL */
	int64_t mean_replica_bytes;
	double mean_fill;     /* of the brokers that are up; see layout_update_mean_fill */
	double rate_per_byte; /* of all replicas */
	int64_t n_steps;
	bool has_transfers; /* a replica has changed its broker */
};

/* For sorting: by key, then by index. */
struct layout_item {
	int64_t key;
	int32_t index;
};

void layout_init(struct layout *, const struct balance_model *, struct arena *);
void *layout_alloc(struct layout *, int64_t n, size_t size);
void layout_sort_items(struct layout_item *, int32_t n);
/* Changes the place and the loads, and nothing else. */
void layout_place_replica(struct layout_replica *, struct layout_place);
/* One step of a goal.  It may exchange places among the partition's replicas that have moved. */
void layout_move_replica(struct layout *, struct layout_replica *, struct layout_place,
			 enum balance_goal);

/* Counts the bytes that are yet to be repaired only if `expects_repairs`. */
void layout_update_mean_fill(struct layout *, bool expects_repairs);

static inline bool layout_has_moved(const struct layout_replica *r)
{
	return r->at.broker != r->origin.broker || r->at.disk != r->origin.disk;
}
static inline bool layout_is_in_sync(const struct layout_replica *r)
{
	return r->at.broker != r->origin.broker || (r->was_in_sync && !r->was_offline);
}
static inline double layout_fill(int64_t bytes, int64_t capacity)
{
	return (double)bytes / (double)i64_max(capacity, 1);
}
