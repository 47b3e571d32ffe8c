/* permission_note.c - see permission_note.h. */
#include "controller/cli/client/permission_note.h"

#include "controller/cli/base/out.h"
#include "controller/cli/client/client_authn.h"
#include "controller/cli/local/local.h"

#include <stdio.h>

/* Only the broker knows the principal of a certificate or a delegation token. */
static const char *get_principal(struct cli *cli)
{
	struct setup_login login = client_authn_get_setup(cli).login;

	return login.user.n && !login.is_delegated ? cli_z(cli, login.user) : "PRINCIPAL";
}

void permission_note_print(struct cli *cli, const char *operation, const char *kind,
			   const char *name)
{
	const char *resource = arena_printf(&cli->mem, "%s/%s", kind, name).at;

	fprintf(stderr, "note: this needs the permission to %s; an administrator can grant it: ",
		operation);
	fprintf(stderr, "weir acls allow %s %s %s\n",
		text_of_user(cli, local_quoted(cli, get_principal(cli))), operation,
		text_of_user(cli, local_quoted(cli, resource)));
	fputs("note: if an ACL denies it, that ACL must go too; see: weir acls explain\n", stderr);
}
