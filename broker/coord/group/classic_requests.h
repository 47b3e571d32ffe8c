/* classic_requests.h - the requests of the classic protocol: `work` of a coord_request whose `in`
 * and `out` are the request and response of that API. */
#pragma once
#include "broker/coord/coord.h"

void coord_join(struct coord *, struct coord_request *);
void coord_sync(struct coord *, struct coord_request *);
void coord_heartbeat(struct coord *, struct coord_request *);
void coord_leave(struct coord *, struct coord_request *);
