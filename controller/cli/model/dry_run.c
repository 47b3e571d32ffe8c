/* dry_run.c - see dry_run.h. */
#include "controller/cli/model/dry_run.h"

#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/requests.h"

#include <stdio.h>

static bool is_checking(const struct cli *cli)
{
	return !cli->is_dry_run_decided && link_is_to_broker(cli);
}

Weir__Response *dry_run_send_check(struct cli *cli, const Weir__Request *request)
{
	Weir__Response *response;
	enum err e;

	if (cli->late_code || !link_is_to_weir(cli))
		return NULL;
	if (!(e = link_poll(cli, request, &response)))
		return response;
	if (e == ERR_REFUSED)
		fputs("note: the cluster did not check the change; its nodes may be older than "
		      "this command\n",
		      stderr);
	else
		cli->late_code = cli_fail(cli, CLI_UNREACHABLE,
					  "the change could not be checked: %s", err_text(e));
	return NULL;
}

/* NULL: it is allowed, or cannot be checked.  A broker of 0.3.0 names no principal, because it has
 * decided for the empty one. */
static const Weir__AuthzVerdict *find_denial(struct cli *cli, enum acl_op op, enum acl_type type,
					     struct str name)
{
	const Weir__Response *response =
		dry_run_send_check(cli, requests_build_check_authz(&cli->mem, NULL, (int)op,
								   (int)type, cli_z(cli, name)));
	const Weir__AuthzVerdict *verdict =
		response && response->body_case == WEIR__RESPONSE__BODY_AUTHZ_VERDICT
			? response->authz_verdict
			: NULL;

	if (verdict && verdict->enforced && verdict->principal)
		return verdict->allowed ? NULL : verdict;
	if (verdict && verdict->enforced)
		fputs("note: your permissions for the change were not checked: the broker is older "
		      "than this command\n",
		      stderr);
	cli->is_dry_run_decided = true;
	return NULL;
}

void dry_run_require(struct cli *cli, enum acl_op op, enum acl_type type, struct str name)
{
	const Weir__AuthzVerdict *denial;

	if (!is_checking(cli) || !(denial = find_denial(cli, op, type, name)))
		return;
	cli->is_dry_run_decided = true;
	cli->late_code =
		cli_fail(cli, CLI_DENIED, "the change would be denied: %s may not %s %s %s",
			 denial->principal, acl_op_name((int)op), acl_type_name((int)type),
			 cli_z(cli, name));
	if (denial->way_out)
		fprintf(stderr, "note: an administrator can allow it: %s\n",
			text_of_user(cli, denial->way_out));
}

void dry_run_require_alter_cluster(struct cli *cli)
{
	dry_run_require(cli, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER);
}

void dry_run_require_deletion(struct cli *cli, struct str topic)
{
	if (is_checking(cli) && find_denial(cli, ACL_DELETE, ACL_CLUSTER, ACL_THE_CLUSTER))
		dry_run_require(cli, ACL_DELETE, ACL_TOPIC, topic);
}
