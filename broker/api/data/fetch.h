/* fetch.h - Fetch(1) for consumers and followers; see fetch.c. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_fetch(struct req *);
/* A connection takes its fetch session along when it moves to another shard. */
struct client;
void fetch_pack_session(struct client *);
void fetch_unpack_session(struct client *);
