/* download.h - reads objects and checks them.  Both calls block.  A missing object is ERR_NOT_FOUND
 * and a damaged one ERR_CORRUPT; `why` names its key. */
#pragma once
#include "common/tier/object.h"

must_check enum err tier_download_index(struct store *, const struct tier_object *, struct arena *,
					Weir__TierIndex **out, struct text *why);
/* The sink's bytes count only after ERR_OK. */
must_check enum err tier_download_chunk(struct store *, const struct tier_object *,
					const struct tier_chunk *, struct store_sink,
					struct text *why);
