/* replica_places.h - the log directories in which replicas are, and to which they are moving.
 *
 * Only a broker knows its moves between directories.  Results are in cli->mem. */
#pragma once
#include "controller/cli/model/placement/plan.h"

struct replica_place {
	struct str topic;
	int32_t partition, broker;
	struct str planned; /* null without a plan */
	struct str dir;     /* null: the broker did not list the replica */
	struct str future;  /* the destination of a move in progress, or null */
	int64_t lag;        /* of that move, in offsets */
	bool is_unknown;    /* the broker did not respond, or refused the request */
	bool has_failed_dir; /* any directory of the broker */
};
struct replica_places {
	struct replica_place *v; /* by broker, topic and partition */
	int n, cap;
};

/* The replicas for which the plan names a directory. */
struct replica_places replica_places_find_planned(struct cli *, const struct image *,
						  const struct plan *);
/* All moves in progress.  Warns of the brokers that do not respond. */
struct replica_places replica_places_find_moving(struct cli *, const struct image *);
bool replica_place_is_as_planned(const struct replica_place *);
bool replica_place_is_moving_as_planned(const struct replica_place *);
void replica_places_add(struct cli *, struct replica_places *, const struct replica_place *);
