/* authz_rules.h - the ACL operations that each API requires: the table beside table.c.
 *
 * Before a handler runs, the request is authorized as a whole, and then its topics, groups and
 * configs.  Denied parts are removed, so that the handler never sees them, and get their error when
 * the response is sent.  Resources that the request did not name are dropped from the response if
 * the caller may not describe them.  Some handlers call authz.h themselves; the table says which.
 *
 * None of this runs unless authorizer.class.name is set. */
#pragma once
#include "broker/client/authz.h"

/* False: it is answered, and no handler runs. */
bool authz_rules_admit(struct req *);
/* The reply is about to leave. */
void authz_rules_complete(struct req *);

/* Right to do something with one named thing, or with each of an array of them. */
struct need {
	enum acl_op op; /* 0: none */
	enum acl_type type;
	const char *field; /* of the request; NULL: the cluster */
};
/* Parts of a request that wait for the end of it, to be answered with an error. */
struct withheld {
	struct withheld *next;
	struct schema_parts parts;
	struct refusal *why;
};
/* Takes those out of a message's array that the caller may not use; NULL: none. */
struct withheld *authz_rules_withhold(struct req *, const struct schema *, void *message,
				const struct need *);
/* And gives their answers to the reply's array. */
void authz_rules_give_back(struct req *, const struct schema *, void *reply, const char *field,
		     const struct withheld *);
/* For schema_hide: arg is a struct shown. */
struct shown {
	const struct req *q;
	enum acl_op op;
	enum acl_type type;
};
bool authz_rules_may_see(void *arg, const struct schema_parts *, const void *part);
