/* control_authz.h - authorizes the requests of the `weir` command and filters their responses.
 *
 * A caller that may not describe a topic gets the cluster's metadata without it, so that the same
 * commands work for every user; the response's status says what is missing.  Without an authorizer
 * nothing is checked or removed. */
#pragma once
#include "broker/client/authz.h"
#include "cluster/rpc.pb-c.h"

/* False: `why` is the answer. */
bool control_admit(struct req *, const Weir__Request *, struct refusal *why);
/* The controller's answer, packed, as it may be shown. */
struct str control_show(struct req *, Weir__Response *, struct str packed);
/* The same for this broker's own response about its trash; empty: it is too large. */
struct str control_show_trash(struct req *, const Weir__TrashRequest *, struct str packed);
