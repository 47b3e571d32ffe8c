/* visibility.h - tells a caller that ACLs hide something, and hides it in health findings too. */
#pragma once
#include "broker/client/req.h"
#include "cluster/rpc.pb-c.h"
#include "common/meta/security/acls.h"

#define VISIBILITY_REDACTED "ACLs hide the details"

/* May the caller describe every resource of that type, whatever its name? */
bool visibility_is_complete(const struct req *, enum acl_type);
/* Replaces the sentences that name transactional ids, topics or brokers' options that the caller
 * may not describe.  Grades stay.  Texts are in the request's arena. */
void visibility_redact_findings(struct req *, Weir__ControllerState *);
/* The same question as visibility_is_complete, for any operation. */
bool visibility_allows_all(const struct req *, enum acl_op, enum acl_type);
/* Whether a message for operators names a topic that the caller may not describe: an existing one
 * or one of its partitions anywhere, or any name after the word "topic". */
bool visibility_hides_text(const struct req *, struct str text);
/* Whether the caller may see mirrors' topic patterns, which are often lists of names. */
bool visibility_shows_patterns(const struct req *);
struct weir_mirror_status_response;
void visibility_filter_mirror_status(const struct req *, struct weir_mirror_status_response *);
