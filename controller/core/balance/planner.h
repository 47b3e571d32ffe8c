/* planner.h - plans the moves that heal and balance a cluster.
 *
 * The goals are those of enum balance_goal, and none is pursued at the cost of an earlier one.
 * Planning is pure and deterministic, and reads only the model, so it can run on any thread.
 * A cluster that has carried out a plan gets an empty one, unless a replica has to be copied twice:
 * around nearly full disks or an unsettled broker, or back to a broker where it was offline or
 * out of sync. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/image.h"

enum balance_goal { /* numbered as BalanceGoal of records.proto */
	BALANCE_REPLICATION = 1, /* replace replicas on lost or drained brokers and failed disks */
	BALANCE_RACKS,
	BALANCE_CAPACITY, /* keep every disk below its limit, by the forecast */
	BALANCE_BYTES,    /* fill the brokers to equal shares of their capacities */
	BALANCE_DISKS,    /* the same for the disks of one broker */
	BALANCE_LEADERS,  /* even out leader traffic */
};

enum balance_broker_state {
	BALANCE_BROKER_UP,
	BALANCE_BROKER_AWAY,    /* expected back: it keeps its replicas and gets none */
	BALANCE_BROKER_LOST,    /* away for too long, or not registered: its replicas are rebuilt */
	BALANCE_BROKER_LEAVING, /* running, but drained: it gets nothing and its replicas move */
};

struct balance_disk { /* one log directory */
	struct str path;
	int64_t capacity_bytes; /* replicas may use so much: without other files and the reserve */
	bool is_failed;
};
struct balance_broker {
	int32_t id;
	struct str rack; /* null: none */
	enum balance_broker_state state;
	struct balance_disk *disks; /* a broker that is not running may have none */
	int32_t n_disks;
	bool is_avoided;   /* AWAY, but running: its replicas can be copied */
	bool is_unsettled; /* it restarted a moment ago: repairs prefer other brokers */
};

#define BALANCE_DISK_UNKNOWN (-1)
struct balance_replica {
	int32_t broker; /* id */
	int16_t disk;   /* index in the broker's disks */
	bool is_in_sync, is_offline; /* offline: its disk failed */
	bool is_stalled;             /* its copy makes no progress, so it is replaced */
};
enum balance_mobility {
	BALANCE_MOVABLE,
	BALANCE_REPAIR_ONLY, /* an operator placed it recently: only lost replicas are replaced */
	BALANCE_FIXED,       /* pinned, or already moving: it counts where `replicas` says */
};
struct balance_partition {
	struct uuid topic_id;
	struct str topic;
	int32_t number;
	struct balance_replica *replicas; /* the preferred leader first */
	int32_t n_replicas;
	int64_t bytes, forecast_bytes; /* of one replica: now; at the end of the forecast */
	int64_t leader_rate;           /* bytes a second that clients write and read */
	enum balance_mobility mobility;
	bool is_below_min_isr; /* by its replication factor: a copy would stop acks=all writes */
};

struct balance_limits {
	int32_t disk_percent;      /* of a disk's capacity, which its forecast should not exceed */
	int32_t tolerance_percent; /* of the mean: a smaller deviation is even */
	int64_t min_bytes, min_rate; /* smaller deviations than these are never worth a move */
};
struct balance_model {
	struct balance_broker *brokers; /* by id; every broker that a replica names is here */
	int32_t n_brokers;
	struct balance_partition *partitions; /* those of one topic follow each other */
	int32_t n_partitions;
	struct balance_limits limits;
	bool is_partial; /* load reports are missing, so replication is the only goal */
};

enum balance_move_kind {
	BALANCE_MOVE_REPLICA, /* `to` replaces `from`, in the same place of the assignment */
	BALANCE_MOVE_DISK,    /* within one broker */
	BALANCE_MOVE_LEADER,  /* `to`, a replica by then, becomes the preferred leader */
};
struct balance_move {
	enum balance_move_kind kind;
	enum balance_goal goal;
	int32_t partition; /* index in the model */
	int32_t from, to;  /* broker ids */
	int16_t from_disk, to_disk;
	int64_t bytes; /* to copy */
};
struct balance_load {
	int64_t bytes, capacity_bytes, leader_rate;
	int32_t n_replicas, n_leaders;
	int64_t *disk_bytes; /* as the broker's disks */
};
struct balance_obstacle { /* a goal that the plan does not reach */
	enum balance_goal goal;
	int32_t count; /* of partitions or disks */
	struct str why; /* a sentence about the first of them, with the way out */
};
struct balance_plan {
	/* The most urgent first.  Carried out in this order, no move overfills a disk or puts a
	 * partition into fewer racks.  A replica is copied at most once.  Only moves for
	 * replication and racks may pass a disk's limit, by half of the space above it. */
	struct balance_move *moves;
	int32_t n_moves;
	int64_t bytes;
	struct balance_load *before, *after; /* as the model's brokers */
	struct balance_obstacle *obstacles;
	int32_t n_obstacles;
};

/* All memory of the plan is the arena's; the model is not changed. */
void balance_plan_moves(const struct balance_model *, struct arena *, struct balance_plan *);
