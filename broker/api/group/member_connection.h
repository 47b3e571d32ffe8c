/* member_connection.h - tracks the connection of a member of a consumer or share group.  When it
 * closes, the coordinator is notified long before the member's session times out. */
#pragma once
#include "broker/api/api.h"
#include "broker/coord/coord.h"

/* For a heartbeat.  `on_closed` is the `work` of that notification; its `in` is the member's id. */
void member_connection_track(struct req *, struct str group, struct str member,
			     void (*on_closed)(struct coord *, struct coord_request *));
