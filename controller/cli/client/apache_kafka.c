/* apache_kafka.c - see apache_kafka.h. */
#include "controller/cli/client/apache_kafka.h"

#include "controller/cli/compat/compat.h"
#include "controller/cli/client/requests.h"
#include "kafka/api_versions.h"
#include "kafka/weir_control.h"

enum { KAFKA_API_VOTE = 52 };  /* Weir's controllers vote in their own protocol */
enum { METADATA_VERSION = 4 }; /* of every Kafka since 0.11 */

static bool is_kafka_controller(struct kafka *k, int64_t deadline_ms)
{
	struct api_versions_request in = { 0 };
	struct api_versions_response out;
	struct kafka_call call = requests_make_call(API_API_VERSIONS, 0, &in, &out);

	if (kafka_exchange(k, &call, deadline_ms))
		return false;
	for (int32_t i = 0; i < out.n_api_keys; i++)
		if (out.api_keys[i].api_key == KAFKA_API_VOTE)
			return true;
	return false;
}

/* Weir does not advertise its own APIs.  But a Weir broker that responds to Metadata also responds
 * to WeirControl on the same connection, if only with an error; others close it. */
static bool is_kafka_broker(struct kafka *k, int64_t deadline_ms)
{
	struct weir_control_request control = { .payload = STR("") };
	struct weir_control_response refusal;
	struct metadata_response out;
	struct kafka_call call = requests_build_metadata(&k->cli->mem, NULL, 0, false, &out);

	call.version = METADATA_VERSION;
	if (kafka_exchange(k, &call, deadline_ms))
		return false;
	call = requests_make_call(API_WEIR_CONTROL, 0, &control, &refusal);
	return kafka_exchange(k, &call, deadline_ms) == ERR_CLOSED;
}

bool apache_kafka_detect(struct cli *cli, struct addr at, int64_t deadline_ms)
{
	struct kafka k;
	bool is_kafka = !kafka_open(&k, cli, at, deadline_ms) &&
			(is_kafka_controller(&k, deadline_ms) || is_kafka_broker(&k, deadline_ms));

	kafka_close(&k);
	return is_kafka;
}

static bool supports_tool(const struct cli *cli)
{
	static const char *const tools[] = { "kafka-topics", "kafka-consumer-groups",
					     "kafka-groups", "kafka-get-offsets",
					     "kafka-transactions" };
	const char *entity = cli_flag(cli, "entity-type");

	for (size_t i = 0; i < ARRAY_LEN(tools); i++)
		if (strcmp(cli->tool->name, tools[i]) == 0)
			return true;
	return strcmp(cli->tool->name, "kafka-configs") == 0 &&
	       (cli_flag(cli, "topic") || (entity && strcmp(entity, "topics") == 0));
}

/* A list of what works, because a command that reads more than broker_snapshot.h provides would
 * show an empty or false result.  Requests that only a controller serves are refused by link.c. */
bool apache_kafka_supports(const struct cli *cli)
{
	static const char *const prefixes[] = {
		"cluster id",
		"brokers list",
		"brokers describe",
		"brokers logdirs",
		"brokers api-versions",
		"topics list",
		"topics describe",
		"topics find",
		"topics trim",
		"partitions list",
		"partitions describe",
		"partitions offsets",
		"leaders list",
		"isr list",
		"configs ",
		"groups ",
		"txn ",
		"__complete",
	};

	if (cli->tool)
		return supports_tool(cli);
	if (!cli->cmd)
		return false;
	if (cli_switch(cli, "moving")) /* Metadata does not reveal reassignments */
		return false;
	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (strncmp(cli->cmd->path, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return false;
}

int apache_kafka_fail(struct cli *cli, struct addr at)
{
	return cli_fail(cli, CLI_FAILED,
			"%s:%d is Apache Kafka (or another server of its protocol), not Weir. This "
			"command needs a Weir cluster: use Kafka's own tools there",
			at.host, at.port);
}
