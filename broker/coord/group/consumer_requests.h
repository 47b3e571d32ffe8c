/* consumer_requests.h - the requests of consumer groups (KIP-848): `work` of a coord_request. */
#pragma once
#include "broker/coord/coord.h"

/* consumer_group_heartbeat_request, _response */
void coord_beat(struct coord *, struct coord_request *);
/* The connection that a member spoke on is gone; in: struct str, its id. */
void coord_member_lost(struct coord *, struct coord_request *);
/* out: consumer_group_describe_response_group */
void coord_describe_consumer(struct coord *, struct coord_request *);
