/* states.h - the share coordinator: it keeps the state of the share partitions whose keys hash to
 * its partition of __share_group_state.  Callers use it through state_client.h. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/coord/share/state_client.h"

struct share_state_call {
	struct coord_request request; /* `group` is the key from share_state_format_key */
	struct share_state_op op;     /* the coordinator sets its results */
	struct state_range *read;     /* the memory of a READ's ranges, which the caller frees */
};
/* The `work` of a share_state_call. */
void coord_serve_share_state(struct coord *, struct coord_request *);

#define SHARE_KEY_EXTRA_BYTES 40
/* Writes "group:topic id:partition" to `room`, which has group.n + SHARE_KEY_EXTRA_BYTES bytes. */
struct str share_state_format_key(char *room, struct str group, struct uuid topic_id,
				  int32_t partition);
