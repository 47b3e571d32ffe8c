/* stale_access.h - names the brokers that have not received a change of users or ACLs.
 *
 * The controller does not wait for a fenced broker, but one that is cut off may still serve clients
 * with the access that the change has revoked. */
#pragma once
#include "controller/cli/base/cli.h"

/* After the change.  Silent if the caller has lost its own access by it. */
void stale_access_warn(struct cli *);
