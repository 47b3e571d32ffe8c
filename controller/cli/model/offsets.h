/* offsets.h - reads the high watermark and log end offset of replicas from their brokers.
 *
 * A leader is asked as a consumer for the high watermark and the start; every replica is asked as
 * a debugging consumer (replica id -2) for its own log end.  -1: no answer. */
#pragma once
#include "common/wire/leader_epoch.h"
#include "controller/cli/client/view.h"
#include "controller/cli/client/dispatch.h"

#define OFFSETS_DISPLAY_MS 2000 /* a paused broker must not hold up the display of the others */

struct replica_offsets {
	int64_t hw, start;               /* as the leader says */
	int64_t end[IMAGE_REPLICAS_MAX]; /* by place in image_partition.replicas */
};
struct offsets {
	struct partition_offsets {
		const struct image_topic *topic;
		int32_t number;
		struct replica_offsets at;
	} * v; /* by topic and number, topics by name */
	int n;
};

/* For the partitions of the named topics (all when none is named); in the walk's order. */
void offsets_load(struct cli *, const struct view *, const char *const *names, int n_names,
		  struct offsets *);
/* Topics in any order, which may repeat. */
struct topic_selection {
	const struct image_topic **v;
	int n;
};
void offsets_add_topic(struct cli *, struct topic_selection *, const struct image_topic *);
/* Loads only `hw` and `start`, so no follower is asked.  An empty selection loads nothing. */
void offsets_load_bounds(struct cli *, const struct view *, struct topic_selection *,
			 int64_t timeout_ms, struct offsets *);
const struct replica_offsets *offsets_find_partition(const struct offsets *,
						     const struct image_topic *, int32_t number);

struct epoch_query { /* an OffsetForLeaderEpoch request for one partition */
	struct topic_partition partition;
	int32_t broker, replica_id, current_epoch, epoch;
};
/* An error: the broker does not respond.  *end has EPOCH_NONE then, and after a refusal. */
enum err offsets_query_epoch_end(struct cli *, const struct epoch_query *, struct epoch_entry *end);
/* The first offset that a leader of this epoch wrote, or would have written; -1: unknown. */
int64_t offsets_find_epoch_start(struct cli *, const struct image_topic *, int32_t number,
				 int32_t leader_epoch);

/* Chooses the partitions of "orders" or "orders-2".  Returns an exit code. */
must_check int offsets_select(struct cli *, const struct view *, const char *text,
			      struct offsets *);
/* As offsets_load, for partitions that the caller has chosen. */
void offsets_fill(struct cli *, const struct view *, struct offsets *);
/* Returns other offsets in order: one task per partition, or with UP_TO_LOG_END per replica. */
const struct partition_task *offsets_query(struct cli *, const struct view *,
					   const struct offsets *, int64_t time_ms,
					   enum read_limit);

struct out;
/* Two columns of the replica in place i: its log end, and what it lacks of the leader's. */
void offsets_end_and_lag(struct out *, const struct image_partition *,
			 const struct replica_offsets *, int32_t i);
