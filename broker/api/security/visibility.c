/* visibility.c - see visibility.h. */
#include "broker/api/security/visibility.h"

#include "broker/client/authz.h"
#include "common/meta/findings.h"

/* Only a wildcard matches the empty name; then only a DENY can take a name away. */
bool visibility_is_complete(const struct req *q, enum acl_type type)
{
	const struct meta_rows *acls = q->image ? q->image->acls : NULL;
	bool by_default = q->shard->broker->conf->allow_everyone; /* then any ACL can */

	if (!authz_allows(q, ACL_DESCRIBE, type, STR("")))
		return false;
	for (int32_t i = 0; authz_applies(q) && acls && i < acls->n; i++) {
		const struct acl *a = acl_at(acls, i);

		if (a->type == type && (by_default || a->permission == ACL_DENY) &&
		    !authz_allows(q, ACL_DESCRIBE, type, a->resource))
			return false;
	}
	return true;
}

static void redact_finding(struct req *q, Weir__NodeFinding *f, const char *summary)
{
	struct str principal = q->caller->who.principal;

	if (!f || f->n_details == 0 || f->grade == GRADE_OK)
		return;
	f->details[0] =
		(char *)(uintptr_t)arena_printf(&q->arena, "%s; ACLs hide the details from %.*s",
						summary, (int)principal.n, principal.at)
			.at;
	f->n_details = 1;
	f->count = 1;
}

void visibility_redact_findings(struct req *q, Weir__ControllerState *m)
{
	if (!authz_allows(q, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_THE_CLUSTER))
		redact_finding(q, findings_get(m->findings, CHECK_SETTINGS),
			       "the brokers differ in an option");
	if (visibility_is_complete(q, ACL_TRANSACTIONAL_ID) && visibility_is_complete(q, ACL_TOPIC))
		return;
	for (size_t i = 0; i < m->n_brokers; i++)
		if (m->brokers[i]->condition)
			redact_finding(q,
				       findings_get(m->brokers[i]->condition->client_findings,
						    CHECK_TRANSACTIONS),
				       arena_printf(&q->arena,
						    "broker %d coordinates a transaction that "
						    "blocks read_committed consumers",
						    m->brokers[i]->id)
					       .at);
}
