/* messages.h - a look into one partition's log: its leader is asked, as a consumer would ask it. */
#pragma once
#include "broker/http/request.h"

/* where it begins and ends, and where each leader began */
void messages_get_epochs(struct web_request *);
/* records: from offset=, from time_ms=, or the last ones */
void messages_get(struct web_request *);
