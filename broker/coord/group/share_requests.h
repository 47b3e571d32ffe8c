/* share_requests.h - the requests of share groups (KIP-932): `work` of a coord_request. */
#pragma once
#include "broker/coord/coord.h"

/* in, out: a valid share_group_heartbeat_request, _response */
void coord_share_apply_heartbeat(struct coord *, struct coord_request *);
/* The connection of a member has closed; in: struct str, its id. */
void coord_share_lose_member(struct coord *, struct coord_request *);
/* out: share_group_describe_response_group */
void coord_share_describe_group(struct coord *, struct coord_request *);

/* ---- share_reset.c */
/* in, out: alter_share_group_offsets_request, _response */
void coord_share_alter_offsets(struct coord *, struct coord_request *);
/* in, out: delete_share_group_offsets_request, _response */
void coord_share_delete_offsets(struct coord *, struct coord_request *);
