/* heartbeat_pace.h - how often the members of consumer and share groups send heartbeats.
 *
 * A member would hear of a change with its next heartbeat.  So the response to the last one waits
 * for news, a little shorter than the interval: clients see nothing but a slow response, and a
 * change is known everywhere at once.  Whatever the client sends meanwhile ends the wait. */
#pragma once
#include "broker/coord/group/group.h"

#define PACE_RETURN_MS 10  /* the interval for a member that waits for partitions */
#define PACE_GRACE_MS 2000 /* beyond its interval, for a member whose connection closed */

/* Sets how many members of the group send heartbeats to this shard. */
void coord_pace_count_members(struct coord_group *, int32_t n);
/* Returns the shortest interval that the shard has time for, at most configured_ms. */
int32_t coord_pace_get_interval_ms(const struct coord *, int32_t configured_ms);
/* Whether the interval is long enough for a response to wait. */
bool coord_pace_allows_parking(int32_t interval_ms);
void coord_pace_park(struct coord_request *, struct list *parked, int32_t interval_ms);
