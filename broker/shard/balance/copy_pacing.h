/* copy_pacing.h - applies the adaptive limit (copy_rate.h) to the balancer's copies.
 *
 * Shard 0 measures the signals and adapts the broker's limit.  All shards share it, separately for
 * each direction.  An operator's throttle is checked by the callers, and applies as well. */
#pragma once
#include "broker/shard/partition/partition.h"

struct broker;
struct copy_pacing;

enum copy_direction { COPY_TO_FOLLOWER, COPY_FROM_LEADER, COPY_BETWEEN_DISKS, COPY_DIRECTIONS };

struct copy_pacing *copy_pacing_new(struct broker *);
void copy_pacing_free(struct copy_pacing *);
void copy_pacing_start(struct copy_pacing *);
void copy_pacing_stop(struct copy_pacing *);
int64_t copy_pacing_get_limit(const struct copy_pacing *); /* bytes a second; any thread */

/* The rest runs on the partition's shard. */
void copy_pacing_adopt(struct partition *, const struct image_partition *);
bool copy_pacing_limits_replica(const struct partition *, int32_t broker);
/* `backlog`: the records that the copy lacks. */
int64_t copy_pacing_get_wait_us(const struct partition *, enum copy_direction, int64_t backlog);
int32_t copy_pacing_limit_piece(const struct partition *, int32_t max_bytes);
void copy_pacing_charge(struct partition *, enum copy_direction, int64_t backlog, int64_t records,
			int64_t bytes);
/* Leader: before the replica is told of a follower's fetch. */
void copy_pacing_note_fetch(const struct partition *, int32_t follower, int64_t offset,
			    int64_t now_ms);
void copy_pacing_note_lag(const struct shard *, int64_t lag_ms); /* of an in-sync follower */
