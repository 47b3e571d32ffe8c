/* classic_type.h - classic groups as a group_type, and what other types need to convert them and
 * to serve members of the classic protocol. */
#pragma once
#include "broker/coord/group/group.h"

#define CLASSIC_RECORD_BYTES_MAX ((size_t)256 << 20) /* a group's record, decoded */

extern const struct group_type classic_group_type;

/* ---- classic_requests.c */
/* Feeds one event to the group and carries out its effects.  The group may be gone afterwards. */
enum kerr coord_classic_step(struct coord_group *, struct classic_event *);
/* Makes g->classic blank, and moves its waiting requests to the list, failed with `e`. */
void coord_classic_reset(struct coord_group *, enum kerr e, struct list *failed);
/* Returns a new member id, behind the prefix unless that is null. */
struct str coord_new_id(struct coord *, struct coord_request *, struct str prefix);
typedef enum kerr coord_remove_fn(struct coord_request *, struct str id, struct str instance);
void coord_remove_members(struct coord_request *, coord_remove_fn *); /* of a LeaveGroup */
