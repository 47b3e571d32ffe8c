/* acls.h - the ACLs of an image, with Kafka's semantics.
 *
 * They are sorted by type, resource, pattern, principal and the rest, which is what
 * authorizer.c searches by.  Codes are Kafka's. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/ip.h"
#include "common/meta/meta_rows.h"

enum acl_type { ACL_TOPIC = 2, ACL_GROUP, ACL_CLUSTER, ACL_TRANSACTIONAL_ID, ACL_TOKEN, ACL_USER };
enum acl_pattern { ACL_LITERAL = 3, ACL_PREFIXED = 4 };
enum acl_permission { ACL_DENY = 2, ACL_ALLOW = 3 };
enum acl_op {
	ACL_ALL = 2,
	ACL_READ,
	ACL_WRITE,
	ACL_CREATE,
	ACL_DELETE,
	ACL_ALTER,
	ACL_DESCRIBE,
	ACL_CLUSTER_ACTION,
	ACL_DESCRIBE_CONFIGS,
	ACL_ALTER_CONFIGS,
	ACL_IDEMPOTENT_WRITE,
	ACL_CREATE_TOKENS,
	ACL_DESCRIBE_TOKENS,
	ACL_TWO_PHASE_COMMIT,
	ACL_OPS_END,
};
enum { ACL_ANY = 1, ACL_MATCH = 2 }; /* of filters: anything; patterns that apply to a name */

#define ACL_THE_CLUSTER STR("kafka-cluster") /* the one name that a cluster has */
#define ACL_EVERYBODY   STR("User:*")

struct acl {
	struct meta_row row;
	uint8_t type, pattern, op, permission;
	struct str resource, principal, host;
	/* What `host` means.  Text that is no address, a host's name, applies to nobody. */
	enum { ACL_HOST_ANY, ACL_HOST_RANGE, ACL_HOST_NONE } from;
	struct ip_range range;
};
static inline const struct acl *acl_at(const struct meta_rows *t, int32_t i)
{
	return meta_rows_at(t, i);
}

must_check enum err acls_apply(struct meta_rows **, const Weir__AclRecord *);
/* Borrows the ACL's text. */
Weir__AclRecord acl_record(const struct acl *);
/* The text stays the record's. */
struct acl acl_of(const Weir__AclRecord *);

/* The first row at or behind this one, by all of its fields, or by the first ones alone. */
enum acl_key { ACL_BY_RESOURCE = 2, ACL_BY_PATTERN, ACL_BY_PRINCIPAL, ACL_BY_ALL };
int32_t acls_find(const struct meta_rows *, const struct acl *, enum acl_key, bool behind);
bool acls_has(const struct meta_rows *, const struct acl *);
/* Why there can be no such ACL, as a sentence; NULL: there can. */
const char *acl_refuse(const struct acl *);

/* Null text and ACL_ANY match everything.  The text stays the message's. */
struct acl acl_filter_of(const Weir__AclFilter *);
bool acl_matches(const struct acl *filter, const struct acl *);
/* Does this ACL's pattern hold the name? */
bool acl_applies(const struct acl *, struct str name);

/* "TOPIC", "READ": Kafka's names; "?" for what has none.  0: no such name.  Any case, and with
 * dashes, underscores or neither. */
const char *acl_type_name(int);
const char *acl_op_name(int);
const char *acl_pattern_name(int);
/* Operations that such a resource knows, as bits by their codes; ACL_ALL is none of them. */
int32_t acl_ops_of(enum acl_type);
/* "topics/": what `weir` writes before the name of such a resource. */
const char *acl_kind(enum acl_type);
int acl_op_named(struct str);
