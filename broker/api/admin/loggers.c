#include "broker/api/admin/loggers.h"

#include "common/base/log_level.h"
#include "common/base/text.h"
#include "common/wire/schema_refuse.h"

enum { OP_SET, OP_DELETE };
enum { SOURCE_BROKER_LOGGER = 6, TYPE_STRING = 2 };

static const struct {
	const char *name, *area; /* area NULL: the root */
} aliases[] = {
	{ "root", NULL },
	{ "kafka.authorizer.logger", "rights" },
	{ "kafka.coordinator.group", "group" },
	{ "kafka.coordinator.transaction", "txn" },
	{ "kafka.log", "log" },
	{ "kafka.log.LogCleaner", "compact" },
	{ "kafka.network", "net" },
	{ "kafka.server.ReplicaFetcherThread", "follow" },
	{ "org.apache.kafka.coordinator.group", "group" },
	{ "org.apache.kafka.storage.internals.log.LogCleaner", "compact" },
	{ "state.change.logger", "partition" },
};
#define N_ALIASES ((int)ARRAY_LEN(aliases))

static const char *const level_names[] = {
	[LOG_ERROR] = "ERROR", [LOG_WARN] = "WARN", [LOG_INFO] = "INFO", [LOG_DEBUG] = "DEBUG"
};

/* Returns the name and the area of logger number i, or NULL past the last one. */
static const char *get_logger(int i, int *area)
{
	if (i >= N_ALIASES) {
		*area = i - N_ALIASES;
		return log_area_name(*area);
	}
	*area = aliases[i].area ? log_area(str_of(aliases[i].area)) : LOG_ROOT;
	return aliases[i].name;
}

static bool find_logger(struct str name, int *area)
{
	const char *known;

	for (int i = 0; (known = get_logger(i, area)); i++)
		if (str_eq(name, str_of(known)))
			return true;
	return false;
}

static struct refusal check_broker_id(struct req *q, struct str name)
{
	int32_t own = q->shard->broker->conf->node_id, id;

	if (!parse_i32(name, &id) && id == own)
		return (struct refusal){ KERR_NONE, { 0 } };
	return (struct refusal){ KERR_INVALID_REQUEST,
				 arena_printf(&q->arena,
					      "Broker %d has only its own loggers, not those of "
					      "'%.*s'. For controllers, set the config log.level.",
					      own, (int)name.n, name.at) };
}

/* ---- describe -------------------------------------------------------------------------------- */

static bool is_requested(const struct describe_configs_request_resource *in, const char *name)
{
	for (int32_t i = 0; i < in->n_configuration_keys; i++)
		if (str_eq(in->configuration_keys[i], str_of(name)))
			return true;
	return in->n_configuration_keys <= 0;
}

void loggers_describe(struct req *q, const struct describe_configs_request_resource *in,
		      struct describe_configs_response_result *out)
{
	struct refusal why = check_broker_id(q, in->resource_name);
	const char *name;
	int area;

	if (why.error) {
		out->error_code = why.error;
		out->error_message = why.message;
		return;
	}
	out->configs = schema_new(&describe_configs_response_config_schema, &q->arena,
				  N_ALIASES + LOG_AREAS_MAX);
	for (int i = 0; (name = get_logger(i, &area)); i++) {
		struct describe_configs_response_config *c = &out->configs[out->n_configs];

		if (!is_requested(in, name))
			continue;
		c->name = str_of(name);
		c->value = str_of(level_names[log_effective_level(area)]);
		c->config_source = SOURCE_BROKER_LOGGER;
		c->config_type = TYPE_STRING;
		out->n_configs++;
	}
}

/* ---- alter ----------------------------------------------------------------------------------- */

struct level_change {
	int area, level; /* as log_override_level takes them */
};

static struct refusal parse_change(struct req *q,
				   const struct incremental_alter_configs_request_config *c,
				   struct level_change *out)
{
	enum log_level level;

	if (c->config_operation != OP_SET && c->config_operation != OP_DELETE)
		return (struct refusal){ KERR_INVALID_REQUEST,
					 STR("A log level can only be set or deleted.") };
	if (!find_logger(c->name, &out->area))
		return (struct refusal){ KERR_INVALID_CONFIG,
					 arena_printf(&q->arena,
						      "Logger %.*s does not exist: describe the "
						      "broker's loggers for a list.",
						      (int)c->name.n, c->name.at) };
	if (c->config_operation == OP_DELETE && out->area == LOG_ROOT)
		return (struct refusal){ KERR_INVALID_REQUEST,
					 STR("The level of the root logger cannot be deleted.") };
	if (c->config_operation == OP_DELETE) {
		out->level = -1;
		return (struct refusal){ KERR_NONE, { 0 } };
	}
	if (!log_level_parse(c->value, &level))
		return (struct refusal){ KERR_INVALID_CONFIG,
					 arena_printf(
						 &q->arena,
						 "The level of logger %.*s must be FATAL, ERROR, "
						 "WARN, INFO, DEBUG or TRACE.",
						 (int)c->name.n, c->name.at) };
	out->level = (int)level;
	return (struct refusal){ KERR_NONE, { 0 } };
}

void loggers_alter(struct req *q, const struct incremental_alter_configs_request_resource *in,
		   bool validate_only, struct incremental_alter_configs_response_response *out)
{
	struct level_change *v = ARENA_NEW(q, struct level_change, in->n_configs);
	struct refusal why = check_broker_id(q, in->resource_name);

	for (int32_t i = 0; !why.error && i < in->n_configs; i++)
		why = parse_change(q, &in->configs[i], &v[i]);
	out->error_code = why.error;
	out->error_message = why.message;
	for (int32_t i = 0; !why.error && !validate_only && i < in->n_configs; i++) {
		log_info("conf", "log level changed", F_STR("logger", in->configs[i].name),
			 F_Z("level", v[i].level < 0 ? "unset" : level_names[v[i].level]),
			 F_STR("principal", q->caller->who.principal));
		log_override_level(v[i].area, v[i].level);
	}
}
