/* mirrored_offsets.h - stores the offsets that a mirror's manager has read at the source. */
#pragma once
#include "broker/coord/coord.h"

/* The `work` of a coord_request: weir_mirror_offsets_request, _response. */
void coord_store_mirrored(struct coord *, struct coord_request *);
