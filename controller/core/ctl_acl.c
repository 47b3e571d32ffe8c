/* ctl_acl.c - creates and deletes ACLs, all of a request in one batch.
 *
 * As in Kafka, creating an existing ACL succeeds, and so does a filter without a match, so a
 * request can be retried.  An invalid ACL is refused without affecting the others. */
#include "common/meta/security/acl_filters.h"
#include "controller/core/decide.h"

#define REMOVALS_MAX 10000       /* of one request, as in Kafka */
#define COMPARISONS_MAX 35000000 /* the controller serves nothing else meanwhile */

static bool remove_acls(struct ctl_result *, const Weir__AlterAcls *, Weir__AclResults *);
static Weir__AclResult *create(struct ctl_result *, const Weir__AclRecord *);

void decide_alter_acls(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterAcls *m = cmd->alter_acls;
	Weir__AclResults *out = arena_must(r->arena, sizeof(*out));

	if (refuse_too_many(r, m->n_create + m->n_remove, REQUEST_RESOURCES_MAX, "ACLs"))
		return;
	*out = (Weir__AclResults)WEIR__ACL_RESULTS__INIT;
	out->removed = arena_must(r->arena, (m->n_remove + 1) * sizeof(*out->removed));
	out->created = arena_must(r->arena, (m->n_create + 1) * sizeof(*out->created));
	if (m->n_remove > 0 && !remove_acls(r, m, out))
		return;
	for (; out->n_created < m->n_create; out->n_created++)
		out->created[out->n_created] = create(r, m->create[out->n_created]);
	if (refuse_too_large(r))
		return;
	if (m->has_validate_only && m->validate_only)
		r->n_records = 0;
	r->reply.body_case = WEIR__RESPONSE__BODY_ACLS;
	r->reply.acls = out;
}

static Weir__AclResult *result(struct ctl_result *r, struct kerr_why w)
{
	Weir__AclResult *one = arena_must(r->arena, sizeof(*one));

	*one = (Weir__AclResult)WEIR__ACL_RESULT__INIT;
	one->code = (int32_t)w.code;
	one->message = w.message;
	return one;
}

/* Into the log and into the answer. */
static Weir__AclRecord *emit_acl(struct ctl_result *r, const struct acl *a)
{
	Weir__AclRecord *m = arena_must(r->arena, sizeof(*m));

	*m = acl_record(a);
	m->resource = zdup(r, a->resource);
	m->principal = zdup(r, a->principal);
	m->host = zdup(r, a->host);
	emit(r, WEIR__METADATA_RECORD__BODY_ACL)->acl = m;
	return m;
}

static bool refuse_long_search(struct ctl_result *r, const struct acl_filters *filters)
{
	const struct meta_rows *acls = r->ctl->image->acls;
	int64_t n = 0;

	for (int32_t i = 0; i < meta_rows_n(acls); i++)
		n += acl_filters_count_candidates(filters, acl_at(acls, i));
	if (n <= COMPARISONS_MAX)
		return false;
	refuse(r, KERR_POLICY_VIOLATION,
	       "these filters need %lld comparisons with ACLs, the limit is %d; send fewer at "
	       "once, "
	       "or give each a principal and an exact resource name",
	       (long long)n, COMPARISONS_MAX);
	return true;
}

/* matched_by gets the filter's position for each record.  False: the request is refused. */
static bool emit_removals(struct ctl_result *r, const struct acl_filters *filters,
			  int32_t *matched_by)
{
	const struct meta_rows *acls = r->ctl->image->acls;

	for (int32_t i = 0; i < meta_rows_n(acls); i++) {
		int32_t filter = acl_filters_find_first(filters, acl_at(acls, i));
		Weir__AclRecord *m;

		report_progress(r);
		if (filter < 0)
			continue;
		if (r->n_records == REMOVALS_MAX) {
			r->n_records = 0;
			refuse(r, KERR_INVALID_REQUEST,
			       "this would remove more than %d ACLs at once; narrow the filter",
			       REMOVALS_MAX);
			return false;
		}
		matched_by[r->n_records] = filter;
		m = emit_acl(r, acl_at(acls, i));
		m->has_removed = m->removed = true;
		if (refuse_too_large(r))
			return false;
	}
	return true;
}

static void report_removals(struct ctl_result *r, const int32_t *matched_by, Weir__AclResults *out)
{
	size_t *counts = arena_must(r->arena, out->n_removed * sizeof(*counts));

	for (int32_t i = 0; i < r->n_records; i++)
		counts[matched_by[i]]++;
	for (size_t i = 0; i < out->n_removed; i++) {
		Weir__AclResult *one = result(r, (struct kerr_why){ KERR_NONE, NULL });

		one->acls = arena_must(r->arena, counts[i] * sizeof(*one->acls));
		one->has_changed = one->changed = counts[i] > 0;
		out->removed[i] = one;
	}
	for (int32_t i = 0; i < r->n_records; i++) {
		Weir__AclResult *one = out->removed[matched_by[i]];

		one->acls[one->n_acls++] = r->records[i]->acl;
	}
}

/* An ACL that several filters match is reported for the first.  False: the request is refused. */
static bool remove_acls(struct ctl_result *r, const Weir__AlterAcls *m, Weir__AclResults *out)
{
	int32_t *matched_by = arena_must(r->arena, REMOVALS_MAX * sizeof(*matched_by));
	struct acl_filters filters;
	bool is_accepted;

	acl_filters_init(&filters, m->remove, m->n_remove, r->cmd->seed);
	is_accepted = !refuse_long_search(r, &filters) && emit_removals(r, &filters, matched_by);
	acl_filters_fini(&filters);
	out->n_removed = m->n_remove;
	if (is_accepted)
		report_removals(r, matched_by, out);
	return is_accepted;
}

static Weir__AclResult *create(struct ctl_result *r, const Weir__AclRecord *m)
{
	const struct meta_rows *t = view(r)->acls;
	struct acl a = acl_of(m);
	const char *fault = acl_refuse(&a);
	Weir__AclResult *one = result(r, fault ? because(r, KERR_INVALID_REQUEST, "%s", fault)
					       : (struct kerr_why){ KERR_NONE, NULL });

	if (fault)
		return one;
	one->acls = arena_must(r->arena, sizeof(*one->acls));
	one->has_changed = one->changed = !acls_has(t, &a);
	if (one->changed)
		one->acls[one->n_acls++] = emit_acl(r, &a);
	return one;
}
