/* DescribeAcls(29) from this broker's image; CreateAcls(30) and DeleteAcls(31) are the controller's
 * to decide (controller/core/ctl_acl.c).  Without an authorizer all three say so, as in Kafka. */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "broker/client/authz.h"
#include "kafka/create_acls.h"
#include "kafka/delete_acls.h"
#include "kafka/describe_acls.h"

#define WAIT_MS 10000 /* the requests carry no timeout */
#define NO_AUTHORIZER                                                                              \
	STR("Authorization is disabled: authorizer.class.name is not set on this broker.")

static void created(struct forward *);
static void deleted(struct forward *);

/* ---- DescribeAcls ---------------------------------------------------------------------------- */

static void add(struct req *q, struct describe_acls_response *out, const struct acl *a)
{
	struct describe_acls_response_resource *r =
		out->n_resources > 0 ? &out->resources[out->n_resources - 1] : NULL;
	struct describe_acls_response_acl *slot;

	if (!r || r->resource_type != a->type || r->pattern_type != a->pattern ||
	    !str_eq(r->resource_name, a->resource)) {
		r = &out->resources[out->n_resources++];
		r->resource_type = (int8_t)a->type;
		r->pattern_type = (int8_t)a->pattern;
		r->resource_name = a->resource;
	}
	if ((r->n_acls & (r->n_acls - 1)) == 0) { /* a power of two: full */
		slot = schema_new(&describe_acls_response_acl_schema, &q->arena,
				  i32_max(2 * r->n_acls, 1));
		if (r->n_acls > 0)
			memcpy(slot, r->acls, (size_t)r->n_acls * sizeof(*slot));
		r->acls = slot;
	}
	r->acls[r->n_acls++] =
		(struct describe_acls_response_acl){ a->principal, a->host, (int8_t)a->op,
						     (int8_t)a->permission };
}

/* Rows are sorted by resource, so those of one are next to each other. */
enum api_ret handle_describe_acls(struct req *q)
{
	const struct describe_acls_request *in = q->in;
	struct describe_acls_response *out = q->out;
	const struct meta_rows *t = q->image ? q->image->acls : NULL;
	struct acl filter = { .type = (uint8_t)in->resource_type_filter,
			      .resource = in->resource_name_filter,
			      .pattern = (uint8_t)in->pattern_type_filter,
			      .principal = in->principal_filter,
			      .host = in->host_filter,
			      .op = (uint8_t)in->operation,
			      .permission = (uint8_t)in->permission_type };

	if (!has_authorizer(q)) {
		out->error_code = KERR_SECURITY_DISABLED;
		out->error_message = NO_AUTHORIZER;
		return API_DONE;
	}
	out->resources =
		schema_new(&describe_acls_response_resource_schema, &q->arena, meta_rows_n(t));
	for (int32_t i = 0; i < meta_rows_n(t); i++)
		if (acl_matches(&filter, acl_at(t, i)))
			add(q, out, acl_at(t, i));
	return API_DONE;
}

/* ---- CreateAcls ------------------------------------------------------------------------------ */

static Weir__AlterAcls *ask(struct forward *f)
{
	Weir__AlterAcls *m = f->request->alter_acls = ARENA_NEW(f->q, Weir__AlterAcls, 1);

	weir__alter_acls__init(m);
	m->has_timeout_ms = true;
	m->timeout_ms = f->wait_ms;
	return m;
}

enum api_ret handle_create_acls(struct req *q)
{
	const struct create_acls_request *in = q->in;
	struct create_acls_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ALTER_ACLS, WAIT_MS);
	Weir__AlterAcls *m = ask(f);

	out->n_results = in->n_creations;
	out->results = schema_new(&create_acls_response_result_schema, &q->arena, in->n_creations);
	m->create = ARENA_NEW(q, Weir__AclRecord *, in->n_creations);
	for (int32_t i = 0; i < in->n_creations; i++) {
		const struct create_acls_request_creation *c = &in->creations[i];
		Weir__AclRecord *r = m->create[m->n_create++] = ARENA_NEW(q, Weir__AclRecord, 1);

		weir__acl_record__init(r);
		r->resource_type = c->resource_type;
		r->resource = forward_z(q, c->resource_name);
		r->pattern = c->resource_pattern_type;
		r->principal = forward_z(q, c->principal);
		r->host = forward_z(q, c->host);
		r->operation = c->operation;
		r->permission = c->permission_type;
		if (!has_authorizer(q)) {
			out->results[i].error_code = KERR_SECURITY_DISABLED;
			out->results[i].error_message = NO_AUTHORIZER;
		}
	}
	return has_authorizer(q) && m->n_create > 0 ? forward_go(f, created) : API_DONE;
}

static void created(struct forward *f)
{
	struct create_acls_response *out = f->q->out;
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_ACLS);

	for (int32_t i = 0; i < out->n_results; i++) {
		const Weir__AclResult *one =
			r && (size_t)i < r->acls->n_created ? r->acls->created[i] : NULL;

		out->results[i].error_code = (int16_t)(one ? one->code : f->call.code);
		out->results[i].error_message =
			one ? forward_message(f->q, one->code, one->message) : f->call.message;
	}
}

/* ---- DeleteAcls ------------------------------------------------------------------------------ */

enum api_ret handle_delete_acls(struct req *q)
{
	const struct delete_acls_request *in = q->in;
	struct delete_acls_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ALTER_ACLS, WAIT_MS);
	Weir__AlterAcls *m = ask(f);

	out->n_filter_results = in->n_filters;
	out->filter_results =
		schema_new(&delete_acls_response_filter_result_schema, &q->arena, in->n_filters);
	m->remove = ARENA_NEW(q, Weir__AclFilter *, in->n_filters);
	for (int32_t i = 0; i < in->n_filters; i++) {
		const struct delete_acls_request_filter *c = &in->filters[i];
		Weir__AclFilter *r = m->remove[m->n_remove++] = ARENA_NEW(q, Weir__AclFilter, 1);

		weir__acl_filter__init(r);
		r->has_resource_type = r->has_pattern = r->has_operation = r->has_permission = true;
		r->resource_type = c->resource_type_filter;
		r->resource = forward_z(q, c->resource_name_filter);
		r->pattern = c->pattern_type_filter;
		r->principal = forward_z(q, c->principal_filter);
		r->host = forward_z(q, c->host_filter);
		r->operation = c->operation;
		r->permission = c->permission_type;
		if (!has_authorizer(q)) {
			out->filter_results[i].error_code = KERR_SECURITY_DISABLED;
			out->filter_results[i].error_message = NO_AUTHORIZER;
		}
	}
	return has_authorizer(q) && m->n_remove > 0 ? forward_go(f, deleted) : API_DONE;
}

static void take_gone(struct req *q, const Weir__AclResult *from,
		      struct delete_acls_response_filter_result *to)
{
	to->matching_acls = schema_new(&delete_acls_response_matching_acl_schema, &q->arena,
				       (int32_t)from->n_acls);
	for (size_t i = 0; i < from->n_acls; i++) {
		const Weir__AclRecord *r = from->acls[i];

		to->matching_acls[to->n_matching_acls++] =
			(struct delete_acls_response_matching_acl){
				.resource_type = (int8_t)r->resource_type,
				.resource_name = arena_str(&q->arena, str_of(r->resource)),
				.pattern_type = (int8_t)r->pattern,
				.principal = arena_str(&q->arena, str_of(r->principal)),
				.host = arena_str(&q->arena, str_of(r->host)),
				.operation = (int8_t)r->operation,
				.permission_type = (int8_t)r->permission,
			};
	}
}

static void deleted(struct forward *f)
{
	struct delete_acls_response *out = f->q->out;
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_ACLS);

	for (int32_t i = 0; i < out->n_filter_results; i++) {
		struct delete_acls_response_filter_result *to = &out->filter_results[i];
		const Weir__AclResult *one =
			r && (size_t)i < r->acls->n_removed ? r->acls->removed[i] : NULL;

		to->error_code = (int16_t)(one ? one->code : f->call.code);
		to->error_message =
			one ? forward_message(f->q, one->code, one->message) : f->call.message;
		if (one)
			take_gone(f->q, one, to);
	}
}
