/* fetch.h - the events of fetch sessions, besides requests.  The Fetch handler is in fetch.c. */
#pragma once
#include "broker/api/api.h"

/* A connection takes its fetch session along when it moves to another shard. */
struct client;
void fetch_pack_session(struct client *);
void fetch_unpack_session(struct client *);

struct read_notice;
void fetch_take_notice(const struct read_notice *); /* wakes the fetches that wait for it */
