/* kinds.c - the table of coordinator kinds, which the broker passes to coords_new. */
#include "broker/coord/kinds.h"

#include <stddef.h>

const struct coord_kind *const coord_kinds[] = { &group_coord_kind, &txn_coord_kind,
						 &share_coord_kind, NULL };
