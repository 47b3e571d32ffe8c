/* client_conf.c - reads the client properties once per run and looks them up by key. */
#include "controller/cli/client/client_conf.h"
#include "common/env/address.h"
#include "controller/cli/client/client_keys.h"
#include "controller/cli/client/client_authn.h"
#include "controller/cli/client/client_tls.h"
#include "controller/cli/base/files.h"

#include <ctype.h>
#include <stdlib.h>

static bool use(struct cli *cli, const char *named_by, const char *path)
{
	enum err e = file_read_all(cli, path, &cli->conf);

	if (e) {
		cli_fail(cli, CLI_USAGE, "%s%s cannot be read: %s", named_by, path, err_text(e));
		return false;
	}
	if (!properties_resolve(cli, path, &cli->conf))
		return false;
	cli->conf_path = path;
	client_keys_warn(path, cli->conf);
	return client_tls_load(cli) && client_authn_load(cli);
}

/* They ask controllers, as one of them (client_conf_use_node); what the shell names is for clients,
 * of a local cluster that may be gone, or about to come. */
static bool is_local(const struct cli *cli)
{
	return cli->cmd && strncmp(cli->cmd->path, "local ", 6) == 0; /* NULL: Kafka's tools */
}

bool client_conf_load(struct cli *cli)
{
	const char *flag = cli_flag(cli, "command-config"), *env = getenv("WEIR_COMMAND_CONFIG");

	if (flag)
		return use(cli, "", flag);
	if (!env || !*env || is_local(cli))
		return true;
	return use(cli, "WEIR_COMMAND_CONFIG=", env);
}

static void forget(struct cli *cli)
{
	client_tls_free(cli);
	cli->tls = NULL;
	cli->authn = NULL;
	cli->conf_path = cli->conf_scope = NULL;
}

bool client_conf_use(struct cli *cli, const char *path)
{
	forget(cli);
	return !path || use(cli, "", path);
}

/* The listener by which controllers are reached; what the file says of it alone counts first. */
static struct str enter_scope(struct cli *cli)
{
	struct str names = client_conf_get(cli, "controller.listener.names"), name;
	char *scope;

	names = names.n > 0 ? names : STR("CONTROLLER");
	(void)str_cut(&names, ',', &name);
	name = str_trim(name);
	scope = (char *)(uintptr_t)arena_printf(&cli->mem, "listener.name.%.*s.", (int)name.n,
						name.at)
			.at;
	cli->conf_scope = scope;
	for (; *scope; scope++)
		*scope = (char)tolower((unsigned char)*scope);
	return name;
}

bool client_conf_use_node(struct cli *cli, const char *path)
{
	enum err e = file_read_all(cli, path, &cli->conf);
	struct str map, name;

	forget(cli);
	if (e) {
		cli_fail(cli, CLI_FAILED, "%s cannot be read: %s", path, err_text(e));
		return false;
	}
	if (!properties_resolve(cli, path, &cli->conf))
		return false;
	cli->conf_path = path;
	name = enter_scope(cli);
	map = client_conf_get(cli, "listener.security.protocol.map");
	if (address_has_tls(address_protocol(map, name)))
		cli->conf = arena_printf(&cli->mem, "%.*s\n\nsecurity.protocol=SSL\n",
					 (int)cli->conf.n, cli->conf.at);
	return client_tls_load(cli);
}

struct str client_conf_get(struct cli *cli, const char *key)
{
	struct str value = { 0 };

	if (cli->conf_path && cli->conf_scope)
		value = properties_get(cli, cli->conf,
				       arena_printf(&cli->mem, "%s%s", cli->conf_scope, key).at);
	return cli->conf_path && str_null(value) ? properties_get(cli, cli->conf, key) : value;
}

const char *client_conf_path(const struct cli *cli)
{
	return cli->conf_path;
}
