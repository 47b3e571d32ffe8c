/* authz.h - may who asks do this?  Without authorizer.class.name everybody may everything, and the
 * question costs a comparison.
 *
 * Who asks is the request's caller: whoever sent it, or the one for whom another broker passes it
 * on.  The rules are authorizer.h, over the ACLs of the request's image.  With
 * authorizer.report.only the answer is always yes, and the log has what it would have been. */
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
/* He wants to do it: what he may not is a line in the log, with the command that would allow it.
 * A null name asks for any resource of that type. */
bool authz_authorize(struct req *, enum acl_op, enum acl_type, struct str name);
bool authz_authorize_cluster(struct req *, enum acl_op);
/* Is it to be shown to him?  Nobody hears of it. */
bool authz_allows(const struct req *, enum acl_op, enum acl_type, struct str name);
/* What he is told who may not: Kafka's error, and what is missing.  A null name is not told. */
struct refusal authz_refusal(struct req *, enum acl_op, enum acl_type, struct str name);

/* A bit for each operation that he may do, by its number: authorized_operations of replies. */
int32_t authz_operations(const struct req *, enum acl_type, struct str name);

/* For `weir acls test`: what would be said to somebody else. */
struct authz_verdict authz_decide(const struct req *, const struct authz_ask *);
/* "weir acls allow User:alice read topics/orders", ready for a shell. */
struct str authz_remedy(struct arena *, const struct authz_ask *);
