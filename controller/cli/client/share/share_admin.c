/* share_admin.c - see share_admin.h. */
#include "controller/cli/client/share/share_admin.h"

#include "common/base/version.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/client/share/share_consumer_priv.h"
#include "controller/cli/model/configs.h"
#include "kafka/api_versions.h"
#include "kafka/incremental_alter_configs.h"

enum { VERSIONS_VERSION = 3, ALTER_VERSION = 1 };
enum { OPERATION_SET, OPERATION_DELETE };

static bool call_any_broker(struct cli *cli, const struct broker_addresses *brokers,
			    struct kafka_call call)
{
	enum err e;

	cluster_set_bootstrap(cli, brokers, brokers->n);
	cluster_negotiate_versions(cli);
	if (!(e = bootstrap_find_broker(cli, cli_now_ms() + cli->timeout_ms).err))
		e = cluster_request(cli, CLUSTER_ANY_BROKER, call, cli->timeout_ms);
	connection_pool_clear(cli->connections); /* it would be idle while the consumer runs */
	return !e;
}

bool share_admin_get_support(struct cli *cli, const struct broker_addresses *brokers,
			     struct share_support *support)
{
	struct api_versions_request in = { .client_software_name = STR("weir"),
					   .client_software_version = STR(WEIR_VERSION) };
	struct api_versions_response out;

	*support = (struct share_support){ 0 };
	if (!call_any_broker(cli, brokers,
			     requests_make_call(API_API_VERSIONS, VERSIONS_VERSION, &in, &out)))
		return false;
	for (int32_t i = 0; i < out.n_api_keys; i++)
		support->has_apis |= out.api_keys[i].api_key == API_SHARE_FETCH &&
				     out.api_keys[i].min_version <= SHARE_API_VERSION &&
				     out.api_keys[i].max_version >= SHARE_API_VERSION;
	for (int32_t i = 0; i < out.n_finalized_features; i++)
		if (str_eq(out.finalized_features[i].name, STR("share.version")))
			support->level = out.finalized_features[i].max_version_level;
	return true;
}

struct str share_admin_get_config(struct cli *cli, const struct broker_addresses *brokers,
				  const char *group, const char *name)
{
	struct str key = str_of(name), resource = str_of(group);
	struct describe_configs_response out;
	struct kafka_call call = requests_build_describe_configs(&cli->mem, RESOURCE_GROUP,
								 &resource, 1, false, &out);

	if (call_any_broker(cli, brokers, call) && out.n_results == 1)
		for (int32_t i = 0; i < out.results->n_configs; i++)
			if (str_eq(out.results->configs[i].name, key))
				return out.results->configs[i].value;
	return (struct str){ 0 };
}

enum kerr share_admin_set_configs(struct cli *cli, const struct broker_addresses *brokers,
				  const char *group, const char *const configs[][2], int32_t n,
				  struct str *message)
{
	struct incremental_alter_configs_request_resource resource = {
		RESOURCE_GROUP, str_of(group),
		arena_must(&cli->mem, (size_t)n * sizeof(*resource.configs)), n
	};
	struct incremental_alter_configs_request in = { .resources = &resource, .n_resources = 1 };
	struct incremental_alter_configs_response out;

	for (int32_t i = 0; i < n; i++)
		resource.configs[i] = (struct incremental_alter_configs_request_config){
			str_of(configs[i][0]), configs[i][1] ? OPERATION_SET : OPERATION_DELETE,
			str_of(configs[i][1])
		};
	*message = STR("no broker responded");
	if (!call_any_broker(
		    cli, brokers,
		    requests_make_call(API_INCREMENTAL_ALTER_CONFIGS, ALTER_VERSION, &in, &out)) ||
	    out.n_responses != 1)
		return KERR_NETWORK_EXCEPTION;
	*message = out.responses->error_message;
	return (enum kerr)out.responses->error_code;
}
