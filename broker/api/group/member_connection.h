/* member_connection.h - tracks the connection of a consumer group member.  When it closes, the
 * coordinator is notified long before the member's session times out. */
#pragma once
#include "broker/api/api.h"

void member_connection_note(struct req *); /* a ConsumerGroupHeartbeat */
