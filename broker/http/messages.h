/* messages.h - /v1/messages and /v1/epochs: reads a partition's log from its leader, as a consumer
 * would. */
#pragma once
#include "broker/http/request.h"

/* where it begins and ends, and where each leader began */
void messages_get_epochs(struct web_request *);
/* records: from offset=, from time_ms=, or the last ones */
void messages_get(struct web_request *);
