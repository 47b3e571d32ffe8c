/* known_metadata.h - this broker's image as records, for `weir quorum recover --from-brokers`. */
#pragma once
#include "broker/api/forward.h"

/* One piece, as a packed Response in the request's arena; there must be an image.  Like a
 * controller's it has no keys of users, and nothing that the caller may not see. */
struct str known_metadata_chunk(struct req *, const Weir__ReadSnapshot *);
