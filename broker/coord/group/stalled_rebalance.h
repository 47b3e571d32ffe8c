/* stalled_rebalance.h - for whom a rebalance waits: members that were asked to join again and have not, the one
 * that is to assign, or, in the new protocol, those that have not let go of partitions. */
#pragma once
#include "broker/coord/coord_priv.h"

struct awaited { /* the group's texts; instance is null for a dynamic member */
	struct str id, instance, client_id, client_host;
};
/* How many they are; at most `cap` of them are told. */
int32_t coord_awaited(const struct coord_group *, struct awaited *, int32_t cap);
/* A rebalance began: who still holds it up a moment later is named in the log. */
void coord_held_watch(struct coord_group *);
void coord_held_look(void *group); /* what its timer `held` runs */
