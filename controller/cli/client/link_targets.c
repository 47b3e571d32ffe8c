/* link_targets.c - see link_targets.h. */
#include "controller/cli/client/link_targets.h"

#include "common/base/text.h"
#include "controller/cli/local/local.h"
#include "controller/cli/local/local_secure.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/client/profile_store.h"

#include <stdlib.h>

#define CONTROLLER_PORT 9093
#define BROKER_PORT 9092

static bool add_targets(struct cli *cli, struct str list, bool is_controller, struct target *to,
			int *n)
{
	struct str one;

	while (*n < TARGETS_MAX && str_cut(&list, ',', &one)) {
		if (!addr_parse(cli, one, is_controller ? CONTROLLER_PORT : BROKER_PORT,
				&to[*n].addr)) {
			cli_fail(cli, CLI_USAGE, "%.*s is not an address: write host:port",
				 (int)one.n, one.at);
			return false;
		}
		to[(*n)++].is_controller = is_controller;
	}
	return true;
}

/* Those of the cluster that `weir local env` has named, if it is the one that is asked. */
static bool add_local_controllers(struct cli *cli, const char *brokers, struct target *to, int *n)
{
	struct local l;

	if (!getenv("WEIR_LOCAL_DIR"))
		return true;
	local_init(&l, cli);
	return !local_exists(&l) || local_open(&l) || strcmp(local_bootstrap(&l), brokers) != 0 ||
	       add_targets(cli, str_of(local_controllers(&l)), true, to, n);
}

/* Controllers come after the brokers, for the day when no broker is up. */
static bool add_cluster(struct cli *cli, const char *brokers, const char *controllers,
			struct target *to, int *n)
{
	return (!brokers || !*brokers || add_targets(cli, str_of(brokers), false, to, n)) &&
	       (!controllers || !*controllers ||
		add_targets(cli, str_of(controllers), true, to, n));
}

/* Only --profile makes a profile apply together with a flag's address, so its credentials go to
 * another address only if the command line names both. */
static bool use_named_profile(struct cli *cli, const char *name, struct target *to, int *n)
{
	const char *path = profile_path(cli, name), *loaded = client_conf_path(cli);
	struct str text;

	if (loaded && strcmp(loaded, path) == 0)
		text = cli->conf;
	else if (profile_read(cli, name, &text) ||
		 (!cli_flag(cli, "command-config") && !client_conf_use_text(cli, path, text)))
		return false;
	if (cli_flag(cli, "controller"))
		return add_targets(cli, str_of(cli_flag(cli, "controller")), true, to, n);
	if (cli_flag(cli, "bootstrap"))
		return add_targets(cli, str_of(cli_flag(cli, "bootstrap")), false, to, n);
	if (!cli_flag(cli, "command-config"))
		text = cli->conf; /* with its placeholders resolved */
	if (!add_cluster(cli, profile_get_addresses(cli, text, PROFILE_BROKERS),
			 profile_get_addresses(cli, text, PROFILE_CONTROLLERS), to, n))
		return false;
	if (*n == 0)
		cli_fail(cli, CLI_USAGE,
			 "%s has no address: add a line " PROFILE_BROKERS "=HOST:PORT", path);
	return *n > 0;
}

bool link_find_targets(struct cli *cli, struct target *to, int *n)
{
	const char *controller = cli_flag(cli, "controller"), *brokers = cli_flag(cli, "bootstrap");
	struct profile_choice choice = profile_choose(cli);
	struct profile local;

	*n = 0;
	if (choice.problem) {
		cli_fail(cli, CLI_USAGE, "%s", choice.problem);
		return false;
	}
	if (choice.is_named)
		return use_named_profile(cli, choice.name, to, n);
	if (choice.name && profile_load(cli, &local) && !local_secure_default(cli, local.dir))
		return false;
	if (controller)
		return add_targets(cli, str_of(controller), true, to, n);
	if (!brokers && !choice.name && (controller = getenv("WEIR_CONTROLLER")) && *controller)
		return add_targets(cli, str_of(controller), true, to, n);
	if (!brokers && !choice.name)
		brokers = getenv("WEIR_BOOTSTRAP");
	if (brokers && *brokers)
		return add_targets(cli, str_of(brokers), false, to, n) &&
		       add_local_controllers(cli, brokers, to, n);
	if (profile_load(cli, &local))
		return local_secure_default(cli, local.dir) &&
		       add_cluster(cli, local.bootstrap, local.controller, to, n);
	return add_targets(cli, STR("localhost:9092"), false, to, n);
}

static bool parse_brokers(struct cli *cli, struct str list, struct broker_addresses *out)
{
	struct str one;

	while (out->n < TARGETS_MAX && str_cut(&list, ',', &one))
		if (!addr_parse(cli, one, BROKER_PORT, &out->at[out->n++])) {
			cli_fail(cli, CLI_USAGE, "%.*s is not an address: write host:port",
				 (int)one.n, one.at);
			return false;
		}
	return true;
}

bool link_find_brokers(struct cli *cli, const char *bootstrap, struct broker_addresses *out)
{
	struct target targets[TARGETS_MAX];
	int n;

	out->n = 0;
	if (bootstrap)
		return parse_brokers(cli, str_of(bootstrap), out);
	if (!link_find_targets(cli, targets, &n))
		return false;
	for (int i = 0; i < n; i++)
		if (!targets[i].is_controller)
			out->at[out->n++] = targets[i].addr;
	if (out->n == 0)
		cli_fail(cli, CLI_USAGE,
			 "this command needs a broker, not a controller: give -b host:port "
			 "without --controller");
	return out->n > 0;
}
