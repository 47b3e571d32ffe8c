/* loggers.h - Kafka's broker-loggers configs (KIP-412): the log levels of this process.
 *
 * The loggers are `root`, the areas of log_level.h, and some of Kafka's logger names as aliases for
 * them.  As in Kafka, a change is not stored: it lasts until the broker restarts.  A change of
 * log.level ends it, too. */
#pragma once
#include "broker/api/api.h"
#include "kafka/describe_configs.h"
#include "kafka/incremental_alter_configs.h"

enum { CONFIG_RESOURCE_LOGGER = 8 };

void loggers_describe(struct req *, const struct describe_configs_request_resource *,
		      struct describe_configs_response_result *);
/* Applies all of the resource's changes, or none. */
void loggers_alter(struct req *, const struct incremental_alter_configs_request_resource *,
		   bool validate_only, struct incremental_alter_configs_response_response *);
