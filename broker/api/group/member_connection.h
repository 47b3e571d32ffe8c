/* member_connection.h - the connection that a member of a consumer group speaks on: when it is gone the
 * group's coordinator hears of it, long before the member's session is over. */
#pragma once
#include "broker/api/api.h"

void member_connection_note(struct req *); /* a ConsumerGroupHeartbeat */
