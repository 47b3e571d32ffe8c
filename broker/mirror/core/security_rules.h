/* security_rules.h - chooses the source's ACLs and quotas that this cluster lacks.
 *
 * Nothing is ever removed: the metadata does not say whether an entry was copied or made here.
 * Of the ACLs on the cluster itself only CREATE and IDEMPOTENT_WRITE are copied, which clients
 * need, so the source can neither appoint nor lock out this cluster's administrators. */
#pragma once
#include "common/meta/image.h"
#include "kafka/describe_acls.h"
#include "kafka/describe_client_quotas.h"

#define MIRROR_ENTRIES_MAX 1000 /* changes in one request; the others follow in later rounds */

struct mirror_acl_rules {
	const struct meta_rows *acls; /* this cluster's */
	bool allows_everyone;         /* allow.everyone.if.no.acl.found */
	/* Whether ACLs that name exactly this topic are copied. */
	bool (*covers_topic)(void *arg, struct str name);
	void *arg;
};
struct mirror_entry_counts {
	int32_t n_source;
	int32_t n_skipped;   /* of the source's entries */
	int32_t n_only_here; /* made here, or deleted at the source */
};

/* Both fill an initialized request, in the arena. */
struct mirror_entry_counts mirror_plan_acls(struct arena *, const struct mirror_acl_rules *,
					    const struct describe_acls_response *,
					    Weir__AlterAcls *out);
/* Without `replaces` a limit that is set here keeps its value. */
struct mirror_entry_counts mirror_plan_quotas(struct arena *, const struct meta_rows *quotas,
					      bool replaces,
					      const struct describe_client_quotas_response *,
					      Weir__AlterQuotas *out);
