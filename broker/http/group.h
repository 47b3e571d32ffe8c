/* group.h - one consumer group, as its coordinator describes it. */
#pragma once
#include "broker/http/request.h"

void group_get(struct web_request *); /* /v1/group */

struct group_query {
	struct str name;
	int32_t coordinator;
	struct web_call *lag;
};
/* These two respond with an error themselves, and then return false or NULL. */
/* Checks that the caller may do that to the query's group=, and asks for its offsets and lag. */
must_check bool group_send_query(struct web_request *, enum acl_op, struct group_query *);
const Weir__GroupLags *group_read_lag(struct web_request *, const struct group_query *);
