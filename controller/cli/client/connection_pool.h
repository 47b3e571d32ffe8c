/* connection_pool.h - keeps a connection to each broker between the requests of a command.
 *
 * A new connection costs a TLS handshake and a SCRAM login, far more than most requests. */
#pragma once
#include "controller/cli/client/kafka_client.h"

struct connection_pool *connection_pool_new(void);
void connection_pool_free(struct connection_pool *);
/* Closes the kept connections; NULL is fine. */
void connection_pool_clear(struct connection_pool *);

/* Takes the kept connection to an address; fd is -1 if there is none. */
void connection_pool_take_idle(struct kafka *, struct cli *, struct addr);
/* As kafka_close, but keeps the connection if all its requests were answered. */
void connection_pool_return(struct kafka *);
