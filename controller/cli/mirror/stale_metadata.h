/* stale_metadata.h - checks a Metadata response against the other bootstrap addresses.
 *
 * A broker that was alone when it lost its controllers keeps serving, and lists only itself.  Its
 * logs and topics look complete and quiet, while a successor takes new records. */
#pragma once
#include "controller/cli/client/cluster.h"

/* Takes a Metadata request that has succeeded.  If the response omits a replica's broker, the other
 * addresses get the same request, and one that knows later leaders replaces the part's response and
 * address, and serves the next requests.  Returns whether the response was in doubt. */
bool stale_metadata_replace(struct cli *, struct cluster_part *);
