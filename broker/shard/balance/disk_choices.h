/* disk_choices.h - the log directories that the balancer has chosen for replicas of this broker.
 *
 * A choice for an open replica starts a move (move.h), or cancels the balancer's move.  Any other
 * is kept for a minute, so that a replica that arrives is created in the right place.  A choice
 * may be dropped: the controller sees that in the load reports. */
#pragma once
#include "broker/shard/partition/partition.h"
#include "cluster/balancer.pb-c.h"

struct broker;
struct disk_choices;

struct disk_choices *disk_choices_new(struct broker *);
void disk_choices_free(struct disk_choices *);
void disk_choices_add(struct disk_choices *, const Weir__PlaceReplica *); /* on shard 0 */

/* AlterReplicaLogDirs for a replica that this broker does not have yet, perhaps of a topic that
 * does not exist yet.  Kept until it is used, or displaced by thousands of others.  Any shard. */
void disk_choices_prefer(struct disk_choices *, struct str topic, int32_t partition, int dir);

/* Returns the log directory for a new replica: chosen, preferred, or that of dirs_place. */
int disk_choices_place_replica(const struct partition *);
/* The partition has opened: carries out the choice that waited for it, if there is one. */
void disk_choices_apply(struct partition *);
