/* acls.c - see acls.h. */
#include "controller/cli/model/acls.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/stale_access.h"

#include <stdio.h>

const char *acls_principal(struct cli *cli, const char *text)
{
	struct str rest = str_of(text), type = STR("User"), name;

	if (strchr(text, ':'))
		(void)str_cut(&rest, ':', &type);
	name = str_trim(rest);
	type = str_same(str_trim(type), STR("User")) ? STR("User") : type;
	if (name.n > 1 && name.at[name.n - 1] == '*')
		fprintf(stderr,
			"note: the * is part of this name; only '*' alone matches every user\n");
	return arena_printf(&cli->mem, "%.*s:%.*s", (int)type.n, type.at, (int)name.n, name.at).at;
}

int acls_resource(struct cli *cli, const char *text, struct acl *out)
{
	struct str s = str_of(text);

	out->pattern = ACL_LITERAL;
	if (strcmp(text, "cluster") == 0) {
		out->type = ACL_CLUSTER;
		out->resource = ACL_THE_CLUSTER;
		return CLI_OK;
	}
	for (int type = ACL_TOPIC; type <= ACL_USER; type++) {
		struct str kind = str_of(acl_kind((enum acl_type)type));

		if (s.n <= kind.n || memcmp(s.at, kind.at, kind.n) != 0)
			continue;
		out->type = (uint8_t)type;
		out->resource = (struct str){ s.at + kind.n, s.n - kind.n };
		if (out->resource.n > 1 && s.at[s.n - 1] == '*' && !cli_switch(cli, "literal")) {
			out->pattern = ACL_PREFIXED;
			out->resource = str_of(
				cli_z(cli, (struct str){ out->resource.at, out->resource.n - 1 }));
		}
		return CLI_OK;
	}
	return cli_fail(cli, CLI_USAGE,
			"%s: write topics/NAME, groups/NAME, transactions/ID or cluster; a * at "
			"the end matches every name with that prefix",
			text);
}

static int fail_op(struct cli *cli, struct str text, int type)
{
	struct text known;
	size_t cap = 512;

	text_init(&known, arena_must(&cli->mem, cap), cap);
	for (int op = ACL_READ; op < ACL_OPS_END; op++)
		if (!type || acl_ops_of((enum acl_type)type) & 1 << op)
			text_printf(&known, ", %s", acls_op_text(cli, op));
	return cli_fail(cli, CLI_USAGE, "%.*s: the operations%s%s are all%s", (int)text.n, text.at,
			type ? " of " : "", type ? acl_kind((enum acl_type)type) : "", known.at);
}

int acls_ops(struct cli *cli, const char *text, int type, int out[ACLS_OPS_MAX], int *n)
{
	struct str rest = str_of(text), one;

	for (*n = 0; str_cut(&rest, ',', &one); (*n)++) {
		int op = acl_op_named(one);
		bool is_known =
			op > ACL_ALL && (!type || acl_ops_of((enum acl_type)type) & 1 << op);

		if ((op != ACL_ALL && !is_known) || *n == ACLS_OPS_MAX)
			return fail_op(cli, one, type);
		out[*n] = op;
	}
	return CLI_OK;
}

struct str acls_resource_text(struct cli *cli, const Weir__AclRecord *r)
{
	if (r->resource_type == ACL_CLUSTER)
		return STR("cluster");
	if (r->resource_type < ACL_TOPIC || r->resource_type > ACL_USER)
		return str_of(r->resource);
	return arena_printf(&cli->mem, "%s%s%s", acl_kind((enum acl_type)r->resource_type),
			    r->resource, r->pattern == ACL_PREFIXED ? "*" : "");
}

const char *acls_op_text(struct cli *cli, int op)
{
	char *text = (char *)(uintptr_t)cli_z(cli, str_of(acl_op_name(op)));

	for (char *c = text; *c; c++)
		*c = *c == '_' ? '-' : (char)(*c | 0x20);
	return text;
}

int acls_change(struct cli *cli, Weir__AlterAcls *m, const char *what, Weir__AclResults **out)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	m->has_timeout_ms = true;
	m->timeout_ms = cli_wait_ms(cli);
	m->has_force = m->force = cli_switch(cli, "force");
	request.body_case = WEIR__REQUEST__BODY_ALTER_ACLS;
	request.alter_acls = m;
	if ((code = link_call(cli, &request, what, &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_ACLS)
		return link_fail_unexpected(cli, what);
	*out = response->acls;
	if (!m->validate_only && !cli->tool)
		stale_access_warn_of_brokers(cli);
	for (size_t i = 0; !code && i < (*out)->n_created; i++)
		if ((*out)->created[i]->code != KERR_NONE)
			code = cli_fail_code(cli, (*out)->created[i]->code,
					     str_of((*out)->created[i]->message), "%s", what);
	return code;
}
