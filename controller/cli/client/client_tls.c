#include "controller/cli/client/client_tls.h"

#include "common/env/address.h"
#include "common/net/tls_fd.h"
#include "controller/cli/client/client_conf.h"

/* What listeners alone need is left out. */
static bool read_rows(struct cli *cli, const char *prefix, struct tls_conf *out)
{
	struct conf_row rows[TLS_CONF_ROWS];
	int n = tls_conf_rows(rows, 0);
	char why[512];

	for (int i = 0; i < n; i++) {
		struct str value = client_conf_get(
			cli, arena_printf(&cli->mem, "%s%s", prefix, rows[i].name).at);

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

bool client_tls_open(struct cli *cli, const char *prefix, struct tls_context **out)
{
	struct tls_conf conf = { 0 };
	char why[1024];
	const char *name =
		*prefix ? arena_printf(&cli->mem, "%s, %sssl.*", client_conf_path(cli), prefix).at
			: client_conf_path(cli);

	if (!read_rows(cli, prefix, &conf))
		return false;
	if (net_tls.open(NULL, name, &conf, out, why, sizeof(why))) {
		cli_fail(cli, CLI_USAGE, "%s", why);
		return false;
	}
	return true;
}

bool client_tls_load(struct cli *cli)
{
	struct str protocol = client_conf_get(cli, "security.protocol");

	if (protocol.n > 0 &&
	    !address_names(STR("PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"), protocol)) {
		cli_fail(cli, CLI_USAGE,
			 "%s: security.protocol=%.*s: must be PLAINTEXT, SSL, SASL_PLAINTEXT or "
			 "SASL_SSL",
			 client_conf_path(cli), (int)protocol.n, protocol.at);
		return false;
	}
	return !address_has_tls(protocol) || client_tls_open(cli, "", &cli->tls);
}

void client_tls_free(struct cli *cli)
{
	net_tls.close(cli->tls);
}
