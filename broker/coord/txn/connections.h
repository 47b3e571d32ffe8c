/* connections.h - a shard's two connections to each other broker, for verification and markers.
 *
 * Responses come in the order of the requests, and a verification may wait for markers.  If those
 * were queued behind it, two brokers would wait for each other. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/peer/peer_client.h"

enum connection_kind { LINE_OF_QUESTIONS, LINE_OF_MARKERS };

struct connections;
struct connections *connections_new(struct shard *);
void connections_free(struct connections *); /* what is asked is forgotten */
struct peer_client *connections_get(struct connections *, int32_t broker, enum connection_kind);
