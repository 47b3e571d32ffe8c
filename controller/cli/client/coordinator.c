#include "controller/cli/client/coordinator.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/broker_request.h"
#include "kafka/apis.h"
#include "kafka/find_coordinator.h"

#define FIND_VERSION 4

int coordinator_of(struct cli *cli, const struct view *v, enum coordinator_kind kind,
		   const char *id, const struct image_broker **b)
{
	const char *what = kind == COORDINATOR_OF_GROUP ? "group" : "transactional id";
	struct str key = str_of(id);
	struct find_coordinator_response out;
	struct find_coordinator_request in;

	if (key.n > INT16_MAX)
		return cli_fail(cli, CLI_USAGE,
				"the name has %zu bytes, but the limit for a %s is %d", key.n, what,
				INT16_MAX);
	schema_init(&find_coordinator_request_schema, &in);
	in.key_type = (int8_t)kind;
	in.coordinator_keys = &key;
	in.n_coordinator_keys = 1;
	if (broker_request_any(cli, v->image, -1,
			       &(struct kafka_call){ API_FIND_COORDINATOR, FIND_VERSION,
						     &find_coordinator_request_schema,
						     &find_coordinator_response_schema, &in, &out },
			       COORDINATOR_ASK_MS) ||
	    out.n_coordinators != 1)
		return cli_fail(cli, CLI_UNREACHABLE, "no broker returned the coordinator of %s %s",
				what, id);
	if (out.coordinators[0].error_code == KERR_GROUP_AUTHORIZATION_FAILED ||
	    out.coordinators[0].error_code == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
		return cli_fail(cli, CLI_DENIED, "the ACLs do not allow describing %s %s (%s)",
				what, id, kerr_name(out.coordinators[0].error_code));
	if (out.coordinators[0].error_code)
		cli_fail_code(cli, out.coordinators[0].error_code,
			      out.coordinators[0].error_message, "%s %s has no coordinator", what,
			      id);
	else if (!(*b = image_broker(v->image, out.coordinators[0].node_id)))
		cli_fail(cli, CLI_UNREACHABLE, "broker %d, which coordinates %s %s, is not known",
			 out.coordinators[0].node_id, what, id);
	else
		return CLI_OK;
	return CLI_UNREACHABLE;
}
