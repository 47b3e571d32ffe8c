/* lockout_guard.h - where ACLs are enforced, rejects changes that would lock the last administrator
 * out, before they reach the controller.  `weir --controller` bypasses this check: it is the way
 * back in after a lock-out. */
#pragma once
#include "broker/api/forward.h"

/* True: the call has its error code and message. */
bool lockout_guard_refuses(struct forward *);
