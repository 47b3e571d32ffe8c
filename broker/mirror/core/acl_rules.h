/* acl_rules.h - chooses the ACLs that give the source's rights to mirrored resources only.
 *
 * The *scope* is a set of names and prefixes that belong to the mirror.  Each ACL of the source,
 * allow and deny alike, is cut down to the scope: it is copied as it is if it lies inside, and else
 * once for each part of the scope that it covers.  The scope has:
 *
 * - the mirrored topics and groups;
 * - the patterns of the source's ACLs under which the mirror selects every possible name and this
 *   cluster has nothing else.  Unless that holds for all topics, a pattern of groups or
 *   transactional ids must also be no wildcard, and be allowed to a client of the topics.
 *
 * Nothing is ever removed: the metadata does not say whether an ACL was copied or made here. */
#pragma once
#include "common/meta/security/acls.h"
#include "kafka/describe_acls.h"

#define MIRROR_ACLS_MAX 1000 /* in one request; the others follow in later rounds */

enum mirror_role {
	MIRROR_ROLE_COPY,
	MIRROR_ROLE_FORMER_COPY, /* switched, or deleted here */
	MIRROR_ROLE_LOCAL,
};
struct mirror_resource {
	enum acl_type type;
	struct str name;
	enum mirror_role role;
};
struct mirror_acl_rules {
	const struct meta_rows *acls;      /* this cluster's */
	bool allows_everyone;              /* allow.everyone.if.no.acl.found */
	const struct mirror_resource *resources;
	int32_t n_resources;
	bool has_only_topics; /* groups and transactional ids could not be listed: skip them */
	/* Whether the mirror's patterns select the name, or every name that begins with it. */
	bool (*selects)(void *arg, enum acl_type, struct str name, bool is_prefix);
	void *arg;
};
struct mirror_acl_report {
	int32_t n_checked;   /* a measure of the work */
	int32_t n_skipped;   /* invalid, or on the cluster, users or tokens */
	int32_t n_narrowed;  /* patterns that are copied for a part of their names */
	int32_t n_only_here; /* made here, or deleted at the source */
	/* Examples, or NULL: an allow on groups or transactional ids that a client of the topics
	 * lacks here, and an allow of the source that is here already and opens a local topic. */
	const struct acl *withheld, *too_wide;
	struct str opened_topic;
};

/* Fills an initialized request, in the arena. */
struct mirror_acl_report mirror_plan_acls(struct arena *, const struct mirror_acl_rules *,
					  const struct describe_acls_response *,
					  Weir__AlterAcls *out);
/* Whether the regular expression certainly matches every name that begins with the prefix.  Only
 * alternatives of the form `text.*` are recognized. */
bool mirror_pattern_covers_prefix(struct str pattern, struct str prefix);
