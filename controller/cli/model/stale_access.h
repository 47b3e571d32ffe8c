/* stale_access.h - warns of access that outlasts a change of users or ACLs.
 *
 * Each function follows the change.  If its check is not possible, a note says so. */
#pragma once
#include "controller/cli/base/cli.h"

/* The controller does not wait for a fenced broker, but one that is cut off may serve clients. */
void stale_access_warn_of_brokers(struct cli *);
/* The inter-broker listener takes the brokers' own user from their JAAS configuration. */
void stale_access_warn_of_broker_user(struct cli *, const char *user);
void stale_access_warn_of_super_user(struct cli *, const char *principal);
