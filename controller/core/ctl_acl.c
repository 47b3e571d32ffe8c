/* ctl_acl.c - creates and deletes ACLs, all of a request in one batch.
 *
 * One that is there already is a success, as in Kafka, and so is a filter that finds nothing:
 * whoever repeats a request gets what he wanted.  Each wrong one is refused for itself, and the
 * others hold. */
#include "controller/core/decide.h"

#define GONE_MAX 10000 /* that one request may remove, as in Kafka */

static Weir__AclResult *remove_some(struct ctl_result *, const Weir__AclFilter *);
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
	for (; out->n_removed < m->n_remove; out->n_removed++)
		out->removed[out->n_removed] = remove_some(r, m->remove[out->n_removed]);
	if (r->n_records > GONE_MAX) {
		r->n_records = 0;
		refuse(r, KERR_INVALID_REQUEST,
		       "this would remove more than %d ACLs at once; narrow the filter", GONE_MAX);
		return;
	}
	for (; out->n_created < m->n_create; out->n_created++)
		out->created[out->n_created] = create(r, m->create[out->n_created]);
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

/* Found in one state, then removed from the next one: a record must not move what is searched. */
static Weir__AclResult *remove_some(struct ctl_result *r, const Weir__AclFilter *f)
{
	Weir__AclResult *one = result(r, (struct kerr_why){ KERR_NONE, NULL });
	const struct meta_rows *t = view(r)->acls;
	struct acl filter = acl_filter_of(f);
	int32_t n = meta_rows_n(t);

	one->acls = arena_must(r->arena, (size_t)(n + 1) * sizeof(*one->acls));
	for (int32_t i = 0; i < n; i++)
		if (acl_matches(&filter, acl_at(t, i))) {
			Weir__AclRecord *m = emit_acl(r, acl_at(t, i));

			m->has_removed = m->removed = true;
			one->acls[one->n_acls++] = m;
		}
	one->has_changed = one->changed = one->n_acls > 0;
	return one;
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
