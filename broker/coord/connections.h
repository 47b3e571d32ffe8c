/* connections.h - a shard's connections to other brokers, one for each broker and purpose.
 *
 * Responses come in the order of the requests, so requests that may wait for each other need
 * different connections.  A verification may wait for markers, for example: if those were queued
 * behind it, two brokers would wait for each other. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/peer/peer_client.h"

#define CONNECTIONS_SILENCE_MS 1500 /* the usual limit for connections_new */

enum connection_kind {
	LINE_OF_QUESTIONS,
	LINE_OF_MARKERS,
	LINE_OF_SHARE_STATE,
	LINE_OF_SHARE_RETRIES,
	LINE_OF_DEAD_LETTERS,
};

struct connections;
/* A connection is opened again after `silence_ms` without a byte of a response that is due. */
struct connections *connections_new(struct shard *, const char *log_area, int64_t silence_ms);
void connections_free(struct connections *); /* requests in flight are forgotten */
struct peer_client *connections_get(struct connections *, int32_t broker, enum connection_kind);
