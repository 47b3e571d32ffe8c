/* control_authz.h - rights of the `weir` command: what its own questions need, and what their
 * answers may show.
 *
 * Whoever may not see a topic gets the cluster's metadata without it, so that the same commands
 * work for everybody; the answer's status says what is missing.  Where no rights count nothing is
 * asked or taken out. */
#pragma once
#include "broker/client/authz.h"
#include "cluster/rpc.pb-c.h"

/* False: `why` is the answer. */
bool control_admit(struct req *, const Weir__Request *, struct refusal *why);
/* The controller's answer, packed, as it may be shown. */
struct str control_show(struct req *, Weir__Response *, struct str packed);
