/* connections.h - the coordinators' connections to other brokers, two for each and shard.
 *
 * Answers come in the order of their questions, and a leader's question may wait for markers.  Were
 * those to travel behind it, two brokers would wait for each other. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/peer/peer_client.h"

enum line_kind { LINE_OF_QUESTIONS, LINE_OF_MARKERS };

struct lines;
struct lines *lines_new(struct shard *);
void lines_free(struct lines *); /* what is asked is forgotten */
struct remote *lines_to(struct lines *, int32_t broker, enum line_kind);
