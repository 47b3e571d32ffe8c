/* authz_rules.h - which rights each API needs: the table beside table.c.
 *
 * Before a handler runs, the request as a whole is judged, then its parts: topics, groups, configs.
 * Parts that he may not touch are taken out, so that the handler never sees them, and are answered
 * with their error when the reply leaves.  Of what nobody named, the reply loses what he may not
 * see.
 * Some handlers ask for themselves, with authz.h: the table says so.
 *
 * All of it only where rights count (authorizer.class.name). */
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
/* Takes those out of a message's array that he may not touch; NULL: none. */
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
