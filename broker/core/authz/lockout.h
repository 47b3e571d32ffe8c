/* lockout.h - detects a change of users or ACLs that would leave the cluster without an
 * administrator.
 *
 * An administrator may ALTER the cluster and is known to be able to authenticate: the caller, or a
 * SCRAM user.  In a cluster without such a SCRAM user, the principals in ACLs count instead: they
 * may have certificates. */
#pragma once
#include "broker/core/authz/authorizer.h"
#include "common/meta/image.h"
#include "common/wire/header.h"

/* True if there is an administrator now, and would be none after this AlterUsers or AlterAcls.
 * `caller` is NULL if its credentials do not last. */
bool lockout_by(const struct authz_rules *, const struct image *, const struct who *caller,
		const Weir__Request *);
