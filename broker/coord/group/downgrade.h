/* downgrade.h - writes the tombstones of a consumer group that has become a classic group.
 *
 * If they were lost with a failed write, the consumer group would return at the first failover
 * after the classic group's deletion.  So its state is kept until they are committed. */
#pragma once
#include "broker/coord/group/group.h"

struct consumer_group;
void coord_downgrade_write(struct coord_group *, struct consumer_group *); /* takes the state */
/* Repeats those that failed.  It must precede any other record of the group. */
void coord_downgrade_retry(struct coord_group *);
void coord_downgrade_close(struct coord_group *);
