/* server.h - what a broker answers over HTTP, on a port of its own (http.listener).  README.md has
 * the paths. */
#pragma once
#include "broker/shard/base/broker.h"

struct decoder;
struct http_server;

/* On shard 0; NULL and ERR_OK: no http.listener is set.  `why` is one sentence. */
must_check enum err http_server_start(struct broker *, struct decoder *, struct http_server **,
				      char *why, size_t cap);
void http_server_stop(struct http_server *); /* on shard 0: takes no more callers; NULL is fine */
void http_server_free(struct http_server *); /* when the loops have ended; NULL is fine */
