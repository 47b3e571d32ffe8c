#include "controller/cli/mirror/switch_denials.h"

#include "controller/cli/mirror/warnings.h"
#include "controller/cli/model/acls.h"

#define DENIALS_NAMED 20

static bool stops_producers(const struct mirror_state *m, const struct acl *a)
{
	if (a->permission != ACL_DENY ||
	    (a->op != ACL_ALL && a->op != ACL_WRITE && a->op != ACL_DESCRIBE))
		return false;
	for (int i = 0; a->type == ACL_TOPIC && i < m->n_topics; i++)
		if (acl_applies(a, m->topics[i].image->name))
			return true;
	return a->type == ACL_TRANSACTIONAL_ID && m->record && m->record->copies_acls;
}

static struct str describe_denial(struct cli *cli, const struct acl *a)
{
	Weir__AclRecord r = acl_record(a);

	return arena_printf(
		&cli->mem,
		"an ACL here denies %s on %s to %s%s%s, which stops its producers. If it "
		"was meant for the source only, remove it after the switch with weir "
		"acls remove",
		acls_op_text(cli, a->op), cli_z(cli, acls_resource_text(cli, &r)), r.principal,
		a->from == ACL_HOST_ANY ? "" : " from ", a->from == ACL_HOST_ANY ? "" : r.host);
}

void switch_print_denials(const struct mirror_state *m, struct map *shown)
{
	const struct meta_rows *acls = m->view.image->acls;
	int n = 0;

	for (int32_t i = 0; i < meta_rows_n(acls) && n <= DENIALS_NAMED; i++)
		if (stops_producers(m, acl_at(acls, i)))
			warnings_print_new(
				m->cli, shown,
				n++ < DENIALS_NAMED
					? describe_denial(m->cli, acl_at(acls, i))
					: STR("more ACLs deny writes here; see: weir acls list"));
}
