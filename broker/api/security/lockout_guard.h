/* lockout_guard.h - where ACLs are enforced, refuses changes that would lock the last administrator out,
 * before they reach the controller.  `weir --controller` does not pass here: it is the way back in
 * after a lock-out. */
#pragma once
#include "broker/api/forward.h"

/* True: the call has its error code and message. */
bool lockout_guard_refuses(struct forward *);
