#include "controller/cli/client/client_tls.h"

#include "common/env/address.h"
#include "common/net/tls_fd.h"
#include "controller/cli/client/client_conf.h"

/* What listeners alone need is left out. */
static bool read_rows(struct cli *cli, struct tls_conf *out)
{
	struct conf_row rows[TLS_CONF_ROWS];
	int n = tls_conf_rows(rows, 0);
	char why[512];

	for (int i = 0; i < n; i++) {
		struct str value = client_conf_get(cli, rows[i].name);

		if (rows[i].type == CONF_ENUM || rows[i].type == CONF_BOOL)
			continue;
		if (str_null(value)) {
			value = str_of(rows[i].def);
		} else if (conf_check(&rows[i], value, why, sizeof(why))) {
			cli_fail(cli, CLI_USAGE, "%s: %s", client_conf_path(cli), why);
			return false;
		}
		memcpy((char *)out + rows[i].at, &value, sizeof(value));
	}
	return true;
}

bool client_tls_load(struct cli *cli)
{
	struct str protocol = client_conf_get(cli, "security.protocol");
	struct tls_conf conf = { 0 };
	char why[1024];

	if (protocol.n > 0 &&
	    !address_names(STR("PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"), protocol)) {
		cli_fail(cli, CLI_USAGE,
			 "%s: security.protocol=%.*s: must be PLAINTEXT, SSL, SASL_PLAINTEXT or "
			 "SASL_SSL",
			 client_conf_path(cli), (int)protocol.n, protocol.at);
		return false;
	}
	if (!address_has_tls(protocol))
		return true;
	if (!read_rows(cli, &conf))
		return false;
	if (net_tls.open(NULL, client_conf_path(cli), &conf, &cli->tls, why, sizeof(why))) {
		cli_fail(cli, CLI_USAGE, "%s", why);
		return false;
	}
	return true;
}

void client_tls_free(struct cli *cli)
{
	net_tls.close(cli->tls);
}
