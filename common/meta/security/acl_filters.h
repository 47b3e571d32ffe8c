/* acl_filters.h - the filters of one DeleteAcls request, indexed by resource and principal.
 *
 * Tools that synchronize ACLs send one filter for each ACL to delete.  With the index, an ACL is
 * compared only with the filters that name its resource or none, and its principal or none. */
#pragma once
#include "common/base/map.h"
#include "common/meta/security/acls.h"

struct acl_filters {
	struct indexed_filter *v;
	struct map chains;
};

/* Borrows the text of the filters. */
void acl_filters_init(struct acl_filters *, Weir__AclFilter *const *, size_t n, uint64_t seed);
void acl_filters_fini(struct acl_filters *);
/* The most comparisons that acl_filters_find_first needs for this ACL. */
int32_t acl_filters_count_candidates(const struct acl_filters *, const struct acl *);
/* The position of the first filter that matches, or -1. */
int32_t acl_filters_find_first(const struct acl_filters *, const struct acl *);
