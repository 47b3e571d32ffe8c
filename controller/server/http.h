/* http.h - what a controller answers over HTTP (controller.http.listener): the cluster as it is
 * committed here, and how this one stands in the quorum.  Paths: broker/http/README.md. */
#pragma once
#include "controller/server/node.h"

struct control_site;

/* NULL and ERR_OK: `at` has no port.  `why` is one sentence. */
must_check enum err control_site_start(struct node *, const struct peer_addr *at,
				       struct control_site **, char *why, size_t cap);
void control_site_stop(struct control_site *); /* takes no more callers; NULL is fine */
void control_site_free(struct control_site *); /* when the loop has ended; NULL is fine */
