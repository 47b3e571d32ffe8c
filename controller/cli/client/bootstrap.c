/* bootstrap.c - see bootstrap.h. */
#include "controller/cli/client/bootstrap.h"

#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/connection_pool.h"

#define PROBE_MS 2000 /* a paused broker accepts connections, and must not use up the timeout */
#define SHARES_MAX 3  /* of the time left */

struct cluster_part bootstrap_find_broker(struct cli *cli, int64_t deadline_ms)
{
	int32_t n = i32_max(1, cluster_get_routes(cli)->n);

	for (int64_t probe_ms = n > 1 ? PROBE_MS : cli->timeout_ms;; probe_ms *= 2) {
		int64_t began_ms = cli_now_ms(),
			share_ms = (deadline_ms - began_ms) / i32_min(n, SHARES_MAX);
		struct cluster_part p =
			cluster_load_metadata(cli, NULL, 0, i64_min(probe_ms, share_ms));
		bool met_silence = cli_now_ms() - began_ms >= probe_ms;

		if (!p.err || p.is_rejected || !met_silence || share_ms <= probe_ms ||
		    cli_now_ms() >= deadline_ms)
			return p;
	}
}

static const char *choose_hint(struct cli *cli, enum err e)
{
	if (e == ERR_UNSUPPORTED)
		return "Is it a broker, and not a controller?";
	if (e != ERR_CLOSED && e != ERR_LIMIT)
		return "Give the cluster's address with -b host:port, or start a cluster: weir "
		       "local up";
	if (cli->tls)
		return "Is it a broker, and does its port use this security.protocol?";
	return arena_printf(&cli->mem, "Is it a broker, and does it need TLS or SASL (%s)?",
			    client_conf_describe_remedy(cli))
		.at;
}

int bootstrap_check_cluster(struct cli *cli, const char *addresses)
{
	struct broker_addresses brokers;
	struct cluster_part p;

	if (!link_find_brokers(cli, addresses, &brokers))
		return CLI_USAGE;
	cluster_set_bootstrap(cli, &brokers, 0);
	cluster_negotiate_versions(cli);
	p = bootstrap_find_broker(cli, cli_now_ms() + cli->timeout_ms);
	connection_pool_clear(cli->connections);
	if (!p.err)
		return CLI_OK;
	if (p.is_rejected)
		return cli_fail(cli, CLI_UNREACHABLE, "%s", p.problem);
	return cli_fail(cli, CLI_UNREACHABLE, "cannot reach a broker at %s. %s", p.problem,
			choose_hint(cli, p.err));
}
