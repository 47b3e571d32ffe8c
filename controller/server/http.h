/* http.h - a controller's HTTP endpoint (controller.http.listener): serves the committed metadata
 * and this controller's state in the quorum.  Paths: broker/http/README.md. */
#pragma once
#include "controller/server/node.h"

struct controller_http;

/* NULL and ERR_OK: `at` has no port.  The context may be NULL.  `why` is one sentence. */
must_check enum err controller_http_start(struct node *, const struct peer_addr *at,
					  struct tls_context *, struct controller_http **,
					  char *why, size_t cap);
void controller_http_stop(struct controller_http *); /* takes no more callers; NULL is fine */
void controller_http_free(struct controller_http *); /* when the loop has ended; NULL is fine */
