/* connections.h - the coordinators' connections to other brokers, two for each and shard.
 *
 * Answers come in the order of their questions, and a leader's question may wait for markers.  Were
 * those to travel behind it, two brokers would wait for each other. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/peer/peer_client.h"

enum connection_kind { LINE_OF_QUESTIONS, LINE_OF_MARKERS };

struct connections;
struct connections *connections_new(struct shard *);
void connections_free(struct connections *); /* what is asked is forgotten */
struct peer_client *connections_get(struct connections *, int32_t broker, enum connection_kind);
