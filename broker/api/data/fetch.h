/* fetch.h - hands a fetch session over between shards.  The Fetch handler is in fetch.c. */
#pragma once
#include "broker/api/api.h"

/* A connection takes its fetch session along when it moves to another shard. */
struct client;
void fetch_pack_session(struct client *);
void fetch_unpack_session(struct client *);
