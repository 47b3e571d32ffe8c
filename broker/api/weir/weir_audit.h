/* weir_audit.h - SearchAudit: searches this broker's audit log, or passes the request to a
 * controller, which clients often cannot reach. */
#pragma once
#include "broker/client/req.h"

enum api_ret weir_audit_search(struct req *, const Weir__Request *);
