#include "controller/cli/client/secret.h"

#include <stdio.h>

#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_authn.h"
#include "controller/cli/base/files.h"
#include "controller/cli/local/local.h"

static struct str local_file(struct cli *cli)
{
	struct str text;
	struct local l;

	local_init(&l, cli);
	if (!local_exists(&l) || local_open(&l) || file_read_all(cli, l.nodes[0].config, &text))
		return (struct str){ 0 };
	return properties_get(cli, text, "cluster.secret.file");
}

const char *cli_secret_read(struct cli *cli, struct secret *s)
{
	struct str path = client_conf_get(cli, "cluster.secret.file"), text;
	char why[200] = "cannot be read";

	if (path.n == 0 && !cli->profile[0])
		path = local_file(cli);
	*s = (struct secret){ 0 };
	if (path.n == 0 || (!file_read_all(cli, cli_z(cli, path), &text) &&
			    secret_parse(text, s, why, sizeof(why))))
		return NULL;
	s->n = 0;
	return arena_printf(&cli->mem, "cluster.secret.file=%.*s %s", (int)path.n, path.at, why).at;
}

void cli_secret(struct cli *cli, struct secret *s)
{
	const char *wrong = cli_secret_read(cli, s);

	if (wrong)
		fprintf(stderr, "warning: %s\n", wrong);
	if (s->n == 0)
		client_authn_derive_secret(cli, s);
}
