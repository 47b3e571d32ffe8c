/* metadata_hold.h - delays a Metadata response briefly when a leader change is imminent.
 *
 * A client whose leader was killed requests metadata at once, on an established connection; this
 * broker's own connection to that leader may close a moment later.  So a request on a connection
 * that was used before waits HOLD_MS, unless it has been queued for that long.  Every request waits
 * while a broker is lost (lost_peers.h), at most LOST_PEERS_MS.  The client's later requests wait
 * behind it. */
#pragma once
#include "broker/api/api.h"

/* True: go(q) comes later, on the newest image; it fills the reply and ends with req_done. */
bool metadata_hold(struct req *, void (*go)(struct req *));
