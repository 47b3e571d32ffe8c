/* cmd_acls.c - weir acls: lists, changes and tests ACLs. */
#include "common/base/ip.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/acls.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/requests.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/stale_access.h"

#include <stdio.h>

static const struct out_column columns[] = {
	{ "PRINCIPAL", "principal", OUT_LEFT }, { "MAY", "permission", OUT_LEFT },
	{ "OPERATION", "operation", OUT_LEFT }, { "RESOURCE", "resource", OUT_LEFT },
	{ "FROM", "host", OUT_LEFT },           { "RESULT", "result", OUT_LEFT },
};

static void acl_row(struct out *o, const Weir__AclRecord *r, const char *result)
{
	out_z(o, r->principal);
	o->color = r->permission == ACL_DENY ? OUT_YELLOW : OUT_PLAIN;
	out_z(o, r->permission == ACL_DENY ? "deny" : "allow");
	out_z(o, acls_op_text(o->cli, r->operation));
	out_str(o, acls_resource_text(o->cli, r));
	out_z(o, r->host);
	if (result)
		out_z(o, result);
}

/* ---- what a broker says ---------------------------------------------------------------------- */

static const Weir__Request *judge_request(struct cli *cli, const char *principal, int op,
					  const struct acl *a)
{
	Weir__Request *request =
		requests_build_check_authz(&cli->mem, principal, op, a->type, a->resource.at);

	request->check_authz->host = (char *)(uintptr_t)cli_flag(cli, "host");
	return request;
}

static int judge(struct cli *cli, int op, const struct acl *a, Weir__AuthzVerdict **out)
{
	const char *principal = acls_principal(cli, cli->args[0]);
	Weir__Response *response;
	int code;

	if ((code = link_call(cli, judge_request(cli, principal, op, a),
			      "check authorization with a broker", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_AUTHZ_VERDICT)
		return link_fail_unexpected(cli, "check authorization with a broker");
	*out = response->authz_verdict;
	return CLI_OK;
}

static void note_exemptions(const Weir__AuthzVerdict *j)
{
	if (!j->enforced)
		fprintf(stderr, "note: no broker enforces ACLs yet: authorizer.class.name is not "
				"set, or authorizer.report.only is set\n");
	else if (j->is_broker_user)
		fprintf(stderr, "note: the brokers authenticate as this user, so no ACL restricts "
				"it on the inter-broker listener\n");
}

/* Whoever sees or sets rights believes that they count.  Controllers do not know. */
static void note_if_idle(struct cli *cli)
{
	const struct acl any = { .type = ACL_CLUSTER, .resource = ACL_THE_CLUSTER };
	Weir__Response *response;
	bool is_known;

	if (!cli_flag(cli, "saved") &&
	    !link_try(cli, judge_request(cli, "User:*", ACL_DESCRIBE, &any), "check authorization",
		      &is_known, &response) &&
	    is_known && response->body_case == WEIR__RESPONSE__BODY_AUTHZ_VERDICT)
		note_exemptions(response->authz_verdict);
}

/* ---- list ------------------------------------------------------------------------------------ */

/* PRINCIPAL and RESOURCE, where they were given: those that apply to such a thing. */
static int read_filter(struct cli *cli, struct acl *f)
{
	struct acl r = { 0 };
	int code = CLI_OK;

	*f = (struct acl){
		.type = ACL_ANY, .pattern = ACL_ANY, .op = ACL_ANY, .permission = ACL_ANY
	};
	for (int i = 0; !code && i < cli->n_args; i++) {
		if (!strchr(cli->args[i], '/') && strcmp(cli->args[i], "cluster") != 0) {
			f->principal = str_of(acls_principal(cli, cli->args[i]));
			continue;
		}
		code = acls_resource(cli, cli->args[i], &r);
		f->type = r.type;
		f->resource = r.resource;
		f->pattern = r.pattern == ACL_PREFIXED ? ACL_PREFIXED : ACL_MATCH;
	}
	return code;
}

static int cmd_acls_list(struct cli *cli)
{
	struct acl filter;
	struct view v;
	struct out o;
	int code = read_filter(cli, &filter), n = 0;

	if (code || (code = view_load_complete(cli, &v)))
		return code;
	out_begin(&o, cli, "AclList", columns, ARRAY_LEN(columns) - 1);
	for (int32_t i = 0; i < meta_rows_n(v.image->acls); i++) {
		const struct acl *a = acl_at(v.image->acls, i);
		Weir__AclRecord r = acl_record(a);

		if (!acl_matches(&filter, a))
			continue;
		acl_row(&o, &r, NULL);
		n++;
	}
	out_end(&o);
	view_fini(&v);
	if (n > 0)
		note_if_idle(cli);
	return CLI_OK;
}

/* ---- allow, deny ----------------------------------------------------------------------------- */

/* An ACL names addresses: what a name means may change behind its back. */
static int read_host(struct cli *cli, const char **out)
{
	const char *host = cli_flag(cli, "host");
	struct ip_range range;

	*out = host ? host : "*";
	if (strcmp(*out, "*") != 0 && !ip_range_parse(str_of(*out), &range))
		return cli_fail(cli, CLI_USAGE,
				"--host %s: write an address, a range such as 10.0.0.0/8, or *",
				host);
	return CLI_OK;
}

static void tell(struct cli *cli, const Weir__AlterAcls *asked, const Weir__AclResults *said)
{
	struct out o;

	out_begin(&o, cli, "AclChangeList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < asked->n_create && i < said->n_created; i++)
		acl_row(&o, asked->create[i],
			!said->created[i]->changed ? "was so"
			: asked->validate_only     ? "would be added"
						   : "added");
	for (size_t i = 0; i < said->n_removed; i++)
		for (size_t k = 0; k < said->removed[i]->n_acls; k++)
			acl_row(&o, said->removed[i]->acls[k],
				asked->validate_only ? "would be removed" : "removed");
	out_end(&o);
}

static int add(struct cli *cli, enum acl_permission permission)
{
	Weir__AclRecord rows[ACLS_OPS_MAX], *list[ACLS_OPS_MAX];
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	Weir__AclResults *said;
	struct acl a = { .permission = (uint8_t)permission };
	int ops[ACLS_OPS_MAX], n, code;
	const char *host;

	if ((code = acls_resource(cli, cli->args[2], &a)) ||
	    (code = acls_ops(cli, cli->args[1], a.type, ops, &n)) || (code = read_host(cli, &host)))
		return code;
	a.principal = str_of(acls_principal(cli, cli->args[0]));
	a.host = str_of(host);
	for (int i = 0; i < n; i++) {
		a.op = (uint8_t)ops[i];
		rows[i] = acl_record(&a);
		list[i] = &rows[i];
	}
	m.create = list;
	m.n_create = (size_t)n;
	m.has_validate_only = m.validate_only = cli_switch(cli, "dry-run");
	if ((code = acls_change(cli, &m, "change ACLs", &said)))
		return code;
	tell(cli, &m, said);
	note_if_idle(cli);
	if (permission == ACL_DENY)
		stale_access_warn_of_super_user(cli, a.principal.at);
	return CLI_OK;
}

static int cmd_acls_allow(struct cli *cli)
{
	return add(cli, ACL_ALLOW);
}

static int cmd_acls_deny(struct cli *cli)
{
	return add(cli, ACL_DENY);
}

/* ---- remove ---------------------------------------------------------------------------------- */

/* A filter for each operation. */
static int read_removal(struct cli *cli, Weir__AclFilter v[ACLS_OPS_MAX], int *n)
{
	int ops[ACLS_OPS_MAX] = { ACL_ANY }, code = CLI_OK;
	struct acl a = { .type = 0 };

	*n = 1;
	if (cli->n_args > 2)
		code = acls_resource(cli, cli->args[2], &a);
	if (!code && cli->n_args > 1 && strcmp(cli->args[1], "any") != 0)
		code = acls_ops(cli, cli->args[1], a.type, ops, n);
	for (int i = 0; !code && i < *n; i++) {
		weir__acl_filter__init(&v[i]);
		v[i].principal = (char *)(uintptr_t)acls_principal(cli, cli->args[0]);
		v[i].host = (char *)(uintptr_t)cli_flag(cli, "host");
		v[i].has_operation = v[i].has_resource_type = v[i].has_pattern = true;
		v[i].operation = ops[i];
		v[i].resource_type = a.type ? a.type : ACL_ANY;
		v[i].pattern = a.type ? a.pattern : ACL_ANY;
		v[i].resource = (char *)(uintptr_t)a.resource.at;
	}
	return code;
}

static bool has_removed(const Weir__AclResults *said)
{
	for (size_t i = 0; i < said->n_removed; i++)
		if (said->removed[i]->n_acls > 0)
			return true;
	return false;
}

static int cmd_acls_remove(struct cli *cli)
{
	Weir__AclFilter filters[ACLS_OPS_MAX], *list[ACLS_OPS_MAX];
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	Weir__AclResults *said;
	int n, code = read_removal(cli, filters, &n);

	if (code)
		return code;
	for (int i = 0; i < n; i++)
		list[i] = &filters[i];
	m.remove = list;
	m.n_remove = (size_t)n;
	m.has_validate_only = m.validate_only = cli_switch(cli, "dry-run");
	if (!m.validate_only && cli->n_args < 3 &&
	    (code = confirm(cli, "remove the ACLs of", cli->args[0], NULL)))
		return code;
	if ((code = acls_change(cli, &m, "remove ACLs", &said)))
		return code;
	if (!has_removed(said))
		return cli_fail(cli, CLI_MISSING, "there is no such ACL; see: weir acls list");
	tell(cli, &m, said);
	return CLI_OK;
}

/* ---- test, explain --------------------------------------------------------------------------- */

static void judged_row(struct out *o, int op, const Weir__AuthzVerdict *j)
{
	out_z(o, acls_op_text(o->cli, op));
	o->color = j->allowed ? OUT_GREEN : OUT_RED;
	out_bool(o, j->allowed);
	out_z(o, j->why);
	if (j->acl)
		out_str(o, arena_printf(&o->cli->mem, "%s %s %s %.*s from %s",
					j->acl->permission == ACL_DENY ? "deny" : "allow",
					j->acl->principal, acls_op_text(o->cli, j->acl->operation),
					(int)acls_resource_text(o->cli, j->acl).n,
					acls_resource_text(o->cli, j->acl).at, j->acl->host));
	else
		out_none(o);
	out_z(o, j->way_out);
}

static int explain(struct cli *cli, const int *ops, int n, const struct acl *a)
{
	static const struct out_column said[] = {
		{ "OPERATION", "operation", OUT_LEFT },
		{ "ALLOWED", "allowed", OUT_LEFT },
		{ "WHY", "why", OUT_LEFT },
		{ "ACL", "acl", OUT_LEFT },
		{ "TO ALLOW IT", "allow", OUT_LEFT },
	};
	Weir__AuthzVerdict *j = NULL;
	bool all = true;
	struct out o;
	int code = CLI_OK;

	out_begin(&o, cli, "RightList", said, ARRAY_LEN(said));
	for (int i = 0; !code && i < n; i++) {
		if ((code = judge(cli, ops[i], a, &j)))
			break;
		all &= j->allowed != 0;
		judged_row(&o, ops[i], j);
	}
	if (code) {
		out_drop(&o);
		return code;
	}
	out_end(&o);
	if (j)
		note_exemptions(j);
	return all ? CLI_OK : CLI_DENIED;
}

static int cmd_acls_test(struct cli *cli)
{
	struct acl a = { 0 };
	int ops[ACLS_OPS_MAX], n, code;

	if ((code = acls_resource(cli, cli->args[2], &a)) ||
	    (code = acls_ops(cli, cli->args[1], a.type, ops, &n)))
		return code;
	return explain(cli, ops, n, &a);
}

/* Each operation that such a thing knows. */
static int cmd_acls_explain(struct cli *cli)
{
	int ops[ACLS_OPS_MAX], n = 0, code;
	struct acl a = { 0 };

	if ((code = acls_resource(cli, cli->args[1], &a)))
		return code;
	for (int op = ACL_READ; op < ACL_OPS_END; op++)
		if (acl_ops_of((enum acl_type)a.type) & 1 << op)
			ops[n++] = op;
	code = explain(cli, ops, n, &a);
	return code == CLI_DENIED ? CLI_OK : code;
}

#define FLAG_HOST { "host", 0, "ADDRESS", "client address or range, as 10.0.0.0/8 (default: any)" }
#define FLAG_LITERAL { "literal", 0, NULL, "treat a trailing * as part of the name" }
#define JSON_ACL_FIELDS "principal:str permission:str operation:str resource:str host:str"
#define JSON_ACLS "AclList[" JSON_ACL_FIELDS "]"
#define JSON_ACL_CHANGES "AclChangeList[" JSON_ACL_FIELDS " result:str]"
#define JSON_RIGHTS "RightList[operation:str allowed:bool why:str acl:str? allow:str?]"

const struct cmd acls_commands[] = {
	{ "acls list", "[PRINCIPAL] [RESOURCE]", 0, 2, "list ACLs",
	  "RESOURCE is topics/NAME, groups/NAME, transactions/ID or cluster. Every ACL that\n"
	  "applies to the resource is shown.",
	  "weir acls list\nweir acls list alice\nweir acls list topics/orders", .json = JSON_ACLS,
	  .can_watch = true, .run = cmd_acls_list, .sight = VISIBILITY_CLUSTER,
	  .flags = { FLAG_LITERAL } },
	{ "acls allow", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3,
	  "allow a principal to perform operations on a resource",
	  "A name that ends in * is a prefix. Allowing read or write also allows describe. A\n"
	  "deny ACL overrides every allow ACL. You can create ACLs before the brokers enforce\n"
	  "them.",
	  "weir acls allow alice read,write topics/orders\nweir acls allow alice read "
	  "\"groups/alice-*\"",
	  .json = JSON_ACL_CHANGES, .run = cmd_acls_allow,
	  .flags = { FLAG_HOST, FLAG_LITERAL, FLAG_DRY_RUN } },
	{ "acls deny", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3,
	  "deny a principal operations on a resource, overriding any allow", NULL,
	  "weir acls deny bob all topics/orders", .json = JSON_ACL_CHANGES, .run = cmd_acls_deny,
	  .flags = { FLAG_HOST, FLAG_LITERAL, FLAG_DRY_RUN, FLAG_LOCK_OUT } },
	{ "acls remove", "PRINCIPAL [OPERATION,...|any] [RESOURCE]", 1, 3,
	  "remove allow and deny ACLs",
	  "Without a resource, the principal's ACLs on all resources are removed.",
	  "weir acls remove bob all topics/orders", .json = JSON_ACL_CHANGES,
	  .run = cmd_acls_remove,
	  .flags = { FLAG_HOST, FLAG_LITERAL, FLAG_YES, FLAG_DRY_RUN, FLAG_LOCK_OUT } },
	{ "acls test", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3,
	  "check whether a principal may perform operations on a resource",
	  "Exit code 0 if all the operations are allowed, 5 if not. A broker makes the decision,\n"
	  "so its super.users apply too.",
	  "weir acls test alice read topics/orders", .json = JSON_RIGHTS, .run = cmd_acls_test,
	  .flags = { FLAG_HOST, FLAG_LITERAL } },
	{ "acls explain", "PRINCIPAL RESOURCE", 2, 2,
	  "show which operations a principal may perform on a resource, and why", NULL,
	  "weir acls explain alice topics/orders", .json = JSON_RIGHTS, .run = cmd_acls_explain,
	  .flags = { FLAG_HOST, FLAG_LITERAL } },
	{ 0 },
};
