/* authorizer.h - authorizes an operation by the rules of Kafka's StandardAuthorizer, over the ACLs
 * of an image.
 *
 *   1. a super user may
 *   2. one ACL that denies is enough: he may not
 *   3. one that allows is enough; READ, WRITE, DELETE and ALTER allow DESCRIBE, too, and
 *      ALTER_CONFIGS allows DESCRIBE_CONFIGS
 *   4. where no ACL of anybody applies, allow.everyone.if.no.acl.found decides; else he may not
 *
 * The price is a few binary searches, however many ACLs there are: one for each name that is a
 * prefix of what is asked for.  Addresses are compared as numbers, so that an ACL for ::1 applies,
 * which in Kafka it never does. */
#pragma once
#include "common/meta/security/acls.h"

struct authz_rules {
	struct str super_users; /* "User:admin;User:ops" */
	bool allow_everyone; /* allow.everyone.if.no.acl.found */
};
struct authz_ask {
	struct str principal, host;
	enum acl_op op;
	enum acl_type type;
	struct str name; /* of the resource; null: any one will do */
};
enum authz_why { AUTHZ_SUPER, AUTHZ_ACL, AUTHZ_NO_ACLS, AUTHZ_NOTHING };
struct authz_verdict {
	bool is_allowed;
	enum authz_why why;
	const struct acl *acl; /* AUTHZ_ACL: the one that decided */
};
/* "the principal is a super user", "no ACL allows it" */
const char *authz_why_text(const struct authz_verdict *);
struct authz_verdict authz_judge(const struct authz_rules *, const struct meta_rows *,
				 const struct authz_ask *);
