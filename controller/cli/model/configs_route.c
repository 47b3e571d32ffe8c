/* configs_route.c - see configs_route.h. */
#include "controller/cli/model/configs_route.h"

#include "common/base/text.h"
#include "common/meta/config/tls_options.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/configs.h"
#include "kafka/incremental_alter_configs.h"

#define ALTER_VERSION 1
#define ALTER_TIMEOUT_MS 30000

static enum err send_to_broker(struct cli *cli, const struct image *image, int32_t id,
			       const Weir__AlterConfigs *m, Weir__ConfigResult *result)
{
	const Weir__AlterConfigsResource *r = m->resources[0];
	struct incremental_alter_configs_request_resource one;
	struct incremental_alter_configs_response out;
	struct incremental_alter_configs_request in;
	enum err e;

	schema_init(&incremental_alter_configs_request_schema, &in);
	schema_init(&incremental_alter_configs_request_resource_schema, &one);
	in.resources = &one;
	in.n_resources = 1;
	in.validate_only = m->validate_only;
	one.resource_type = RESOURCE_BROKER;
	one.resource_name = str_of(r->name);
	one.n_configs = (int32_t)r->n_configs;
	one.configs = schema_new(&incremental_alter_configs_request_config_schema, &cli->mem,
				 one.n_configs);
	for (size_t i = 0; i < r->n_configs; i++) {
		one.configs[i].name = str_of(r->configs[i]->name);
		one.configs[i].config_operation = (int8_t)r->configs[i]->op;
		one.configs[i].value = str_of(r->configs[i]->value);
	}
	if (!image_broker(image, id) || image_broker(image, id)->is_fenced)
		return ERR_NOT_FOUND;
	e = cluster_request(
		cli, id,
		requests_make_call(API_INCREMENTAL_ALTER_CONFIGS, ALTER_VERSION, &in, &out),
		ALTER_TIMEOUT_MS);
	if (e || out.n_responses != 1)
		return e ? e : ERR_CORRUPT;
	result->code = out.responses[0].error_code;
	if (out.responses[0].error_message.n > 0)
		result->message = (char *)(uintptr_t)cli_z(cli, out.responses[0].error_message);
	return ERR_OK;
}

static void hide_secrets(const Weir__AlterConfigsResource *r)
{
	static char hidden[] = "(hidden)";
	enum tls_option option;
	struct str listener;

	for (size_t i = 0; i < r->n_configs; i++)
		if (tls_option_parse(str_of(r->configs[i]->name), &listener, &option) &&
		    tls_option_is_secret(option) && r->configs[i]->value)
			r->configs[i]->value = hidden;
}

static Weir__Response *new_response(struct arena *mem)
{
	Weir__Response *response = arena_must(mem, sizeof(*response));
	Weir__ConfigResults *results = arena_must(mem, sizeof(*results));

	weir__response__init(response);
	weir__config_results__init(results);
	response->body_case = WEIR__RESPONSE__BODY_CONFIGS;
	response->configs = results;
	results->n_resources = 1;
	results->resources = arena_must(mem, sizeof(Weir__ConfigResult *));
	results->resources[0] = arena_must(mem, sizeof(Weir__ConfigResult));
	weir__config_result__init(results->resources[0]);
	return response;
}

int configs_send_change(struct cli *cli, const Weir__Request *request, Weir__Response **response)
{
	const Weir__AlterConfigsResource *r = request->alter_configs->resources[0];
	bool has_tls = false, only_deletes = true;
	struct view v;
	int32_t id;
	enum err e;
	int code;

	for (size_t i = 0; i < r->n_configs; i++) {
		has_tls |= tls_option_is_named(str_of(r->configs[i]->name));
		only_deletes &= r->configs[i]->op == WEIR__CONFIG_OP__CONFIG_DELETE;
	}
	if (!has_tls || r->type != RESOURCE_BROKER || parse_i32(str_of(r->name), &id) || id < 0)
		return link_call(cli, request, "change configs", response);
	if ((code = view_load(cli, &v)))
		return code;
	*response = new_response(&cli->mem);
	e = send_to_broker(cli, v.image, id, request->alter_configs,
			   (*response)->configs->resources[0]);
	view_fini(&v);
	hide_secrets(r);
	if (!e)
		return CLI_OK;
	if (only_deletes) /* the way out for a broker that cannot start */
		return link_call(cli, request, "change configs", response);
	return cli_fail(
		cli, CLI_UNREACHABLE,
		"broker %d must validate its new key and trust stores, but does not respond: %s",
		id, e == ERR_NOT_FOUND ? "it is not in service" : err_text(e));
}
