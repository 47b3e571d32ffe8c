/* authz.h - authorizes the caller of a request.  Without authorizer.class.name every operation is
 * allowed, and the check costs one comparison.
 *
 * The caller is the client that sent the request, or the one for which another broker forwards it.
 * authorizer.h evaluates the ACLs of the request's image.  With authorizer.report.only every
 * operation is allowed, and those that would be denied are logged. */
#pragma once
#include "broker/client/req.h"
#include "broker/core/authz/authorizer.h"
#include "common/wire/schema_refuse.h"

static inline bool has_authorizer(const struct req *q)
{
	return q->shard->broker->conf->authorizer.n > 0;
}
/* Whether ACLs apply to the caller: the user that brokers authenticate as is exempt. */
static inline bool authz_applies(const struct req *q)
{
	return has_authorizer(q) && !q->caller->is_broker;
}
/* Authorizes an operation.  A denial is logged, with the command that would allow it.
 * A null name asks for any resource of that type. */
bool authz_authorize(struct req *, enum acl_op, enum acl_type, struct str name);
bool authz_authorize_cluster(struct req *, enum acl_op);
/* The same check without a log line, for filtering responses. */
bool authz_allows(const struct req *, enum acl_op, enum acl_type, struct str name);
/* Kafka's error for a denial, and the missing permission.  A null name is not revealed. */
struct refusal authz_refusal(struct req *, enum acl_op, enum acl_type, struct str name);

/* A bit for each operation that is allowed, by its number: authorized_operations of replies. */
int32_t authz_operations(const struct req *, enum acl_type, struct str name);

/* For `weir acls test`: what would be said to somebody else. */
struct authz_verdict authz_decide(const struct req *, const struct authz_ask *);
/* "weir acls allow User:alice read topics/orders", ready for a shell. */
struct str authz_remedy(struct arena *, const struct authz_ask *);
