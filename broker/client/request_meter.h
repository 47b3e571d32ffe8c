/* request_meter.h - adds each finished request to its shard's metrics and, if it was slow, to the
 * shard's slow log.  It allocates nothing. */
#pragma once
#include "broker/client/client.h"

/* After the response was given to the connection.  pause_ms: the throttle that it has caused. */
void request_meter_note_response(const struct req *, int64_t now_us, int64_t pause_ms);
/* Its connection has closed before the response. */
void request_meter_note_abandoned(const struct req *);
/* Ends the send time of the connection's last response, if that still runs. */
void request_meter_end_send(struct client *, bool is_closed);
