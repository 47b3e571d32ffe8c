/* consumer_type.h - consumer groups (KIP-848) as a group_type. */
#pragma once
#include "broker/coord/group/classic_type.h"
#include "broker/core/group/consumer_group.h"

extern const struct group_type consumer_group_type;

/* Returns NULL if there is no group, or one of another type. */
static inline struct consumer_group *consumer_of(const struct coord_group *g)
{
	return g && g->type == &consumer_group_type ? g->state : NULL;
}

typedef void coord_consumer_answer(struct coord_request *, enum kerr);
/* Writes what a step has changed, sets the group's timer, and then answers the request, if any.
 * The group may be gone afterwards, or a classic group. */
void coord_consumer_save(struct coord_group *, struct coord_request *, coord_consumer_answer *);
void coord_consumer_end(struct coord_group *); /* an empty group becomes a classic group */

/* ---- consumer_requests.c */
/* Moves the parked heartbeats to the list, failed with `e`. */
void coord_consumer_dismiss(struct coord_group *, enum kerr e, struct list *failed);
/* Answers the parked heartbeats for which something has changed; the group may be gone then. */
void coord_consumer_wake(struct coord_group *);

/* ---- consumer_migration.c */
void coord_consumer_join(struct coord_group *, struct coord_request *, struct classic_join *);
void coord_consumer_sync(struct coord_group *, struct coord_request *, struct classic_sync *);
void coord_consumer_heartbeat(struct coord_group *, struct coord_request *);
void coord_consumer_leave(struct coord_group *, struct coord_request *);
