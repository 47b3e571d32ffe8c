/* visibility.h - tells a caller that ACLs hide something, and hides it in health findings too. */
#pragma once
#include "broker/client/req.h"
#include "cluster/rpc.pb-c.h"

/* May the caller describe every resource of that type, whatever its name? */
bool visibility_is_complete(const struct req *, enum acl_type);
/* Replaces the sentences that name transactional ids, topics or brokers' options that the caller
 * may not describe.  Grades stay.  Texts are in the request's arena. */
void visibility_redact_findings(struct req *, Weir__ControllerState *);
