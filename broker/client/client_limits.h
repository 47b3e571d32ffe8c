/* client_limits.h - how many connections a broker, a listener and an address may have, and how
 * fast a broker and a listener may get new ones.
 *
 * One per broker, shared by its shards: any thread, under a lock that is held for a look-up.
 * Kafka lets a connection beyond max.connections wait in the kernel's queue; here it is closed at
 * once, so that the client can try another broker.  An inter-broker listener that is not the only
 * listener is exempt from the broker's max.connections and max.connection.creation.rate, and
 * counts each address separately, so that clients on a broker's host cannot stop replication. */
#pragma once
#include "broker/client/client.h"

struct client_limits *client_limits_new(const struct broker_conf *, uint64_t seed);
void client_limits_free(struct client_limits *); /* NULL is fine; no client is left */
/* Counts a new connection, which must not be read for *delay_ms.  False: it is one too many, which
 * is logged at most once a second, and nothing is counted. */
bool client_limits_enter(struct client_limits *, struct client *, int64_t *delay_ms);
/* After client_limits_enter: the key under which the connection's address is counted. */
struct str client_limits_get_origin(const struct client *);
void client_limits_log_rejection(struct client_limits *, const struct client *, const char *limit);
void client_limits_leave(struct client_limits *, struct client *);
