/* server.h - what a broker answers over HTTP, on a port of its own (http.listener).  README.md has
 * the paths. */
#pragma once
#include "broker/shard/base/broker.h"

struct site;

/* On shard 0; NULL and ERR_OK: no http.listener is set.  `why` is one sentence. */
must_check enum err site_start(struct broker *, struct site **, char *why, size_t cap);
void site_stop(struct site *); /* on shard 0: takes no more callers; NULL is fine */
void site_free(struct site *); /* when the loops have ended; NULL is fine */
