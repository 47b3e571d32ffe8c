/* link_targets.c - see link_targets.h. */
#include "controller/cli/client/link_targets.h"

#include "common/base/text.h"
#include "controller/cli/local/local.h"
#include "controller/cli/local/local_secure.h"
#include "controller/cli/client/profile.h"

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

/* A local cluster's controllers come after its brokers, for the day when no broker is up. */
bool link_find_targets(struct cli *cli, struct target *to, int *n)
{
	const char *controller = cli_flag(cli, "controller"), *brokers = cli_flag(cli, "bootstrap");
	struct profile local;

	*n = 0;
	if (controller)
		return add_targets(cli, str_of(controller), true, to, n);
	if (!brokers && (controller = getenv("WEIR_CONTROLLER")) && *controller)
		return add_targets(cli, str_of(controller), true, to, n);
	if (!brokers)
		brokers = getenv("WEIR_BOOTSTRAP");
	if (brokers && *brokers)
		return add_targets(cli, str_of(brokers), false, to, n) &&
		       add_local_controllers(cli, brokers, to, n);
	if (profile_load(cli, &local))
		return local_secure_default(cli, local.dir) &&
		       add_targets(cli, str_of(local.bootstrap), false, to, n) &&
		       (!*local.controller ||
			add_targets(cli, str_of(local.controller), true, to, n));
	return add_targets(cli, STR("localhost:9092"), false, to, n);
}
