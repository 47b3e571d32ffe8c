/* share_assignor.h - the assignor `simple` of share groups (KIP-932).
 *
 * Topics that have the same subscribers form a pool.  In a pool of M members and P partitions every
 * partition gets ceil(M/P) members, and the members' counts differ by at most one.  Members keep as
 * many of their previous partitions as that allows, so a valid assignment is returned unchanged. */
#pragma once
#include "broker/core/group/assignor.h"

void share_assign(struct assign *);
