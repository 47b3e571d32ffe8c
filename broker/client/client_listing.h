/* client_listing.h - collects the client connections of all shards, for a request or an HTTP route.
 *
 * The shards are visited one after the other, so a connection that moves between them meanwhile may
 * be missing or listed twice.  The caller checks the permission to describe the cluster. */
#pragma once
#include "broker/shard/base/shard.h"
#include "common/base/arena.h"
#include "kafka/weir_clients.h"

/* Sets out->clients and out->matches, then calls `done` on the calling shard, possibly before it
 * returns.  Until then other shards use the arena, the filter and `out`. */
void client_listing_start(struct shard *, struct arena *, const struct weir_clients_request *filter,
			  struct weir_clients_response *out, void (*done)(void *arg), void *arg);
