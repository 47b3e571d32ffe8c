/* constraints.h - which replicas may move, and where to.  Every goal decides through these rules,
 * which is why a later goal cannot undo an earlier one. */
#pragma once
#include "controller/core/balance/layout.h"

/* The forecast that a disk should not exceed. */
int64_t constraint_disk_limit(const struct layout *, const struct layout_disk *);
/* The forecast up to which a move for this goal may fill a disk.  Replication and racks outrank
 * the limit, and may use half of the space above it. */
int64_t constraint_disk_ceiling(const struct layout *, const struct layout_disk *,
				enum balance_goal);
/* No larger replica fits on the broker, except for replication or racks. */
int64_t constraint_measure_room(const struct layout *, const struct layout_broker *);
/* The forecast of that disk with one more replica of the partition. */
int64_t constraint_forecast_with(const struct layout_partition *, struct layout_place);

/* It is on a lost or drained broker, or on a failed disk. */
bool constraint_needs_repair(const struct layout_replica *);
/* The in-sync replicas on running brokers, from which a new one can be copied. */
int32_t constraint_count_sources(const struct layout_partition *);
/* The other replicas of r's partition that are in this rack and need no repair. */
int32_t constraint_count_rack_peers(const struct layout_replica *r, int32_t rack);
/* The least such count among the racks that can receive replicas. */
int32_t constraint_count_fewest_peers(const struct layout *, const struct layout_replica *);
/* With r in this rack, its partition is spread at least as evenly over the racks. */
bool constraint_keeps_racks(const struct layout_replica *r, int32_t rack);
/* All replicas are in sync, on brokers that are up. */
bool constraint_is_healthy(const struct layout_partition *);

bool constraint_may_move( const struct layout_replica *, enum balance_goal);
bool constraint_has_room(const struct layout *, const struct layout_replica *, struct layout_place,
			 enum balance_goal);
/* The best disk of `broker`, which may be the replica's own.  False: the broker cannot take it. */
bool constraint_find_place(const struct layout *, const struct layout_replica *,
			   struct layout_broker *broker, enum balance_goal, struct layout_place *);
/* Not a rule but a preference: the replica would take the disk past its share, or leave a broker
 * with partitions so idle that it could not lead its share of the traffic. */
bool constraint_hinders_evenness(const struct layout *, const struct layout_replica *,
				 struct layout_place);
