/* resolver.h - name lookups, on threads that do nothing else.
 *
 * getaddrinfo cannot be interrupted.  So requests for one address share a lookup, a cancelled
 * request leaves nothing in the queue, and no caller ever waits for a thread.  Nothing is cached:
 * a node that comes back at another address is found at once. */
#pragma once
#include "common/net/internal.h"

#define RESOLVER_THREADS_MAX 32

struct name_result {
	struct sockaddr_storage v[ADDRS_MAX];
	socklen_t len[ADDRS_MAX];
	int n;
};
struct name_request {
	struct peer_addr addr;
	struct env *home;
	struct mail done; /* posted to `home` when `found` is set */
	struct name_result found;
	struct list node; /* the resolver's */
};

struct resolver *resolver_new(void);
void resolver_stop(struct resolver *); /* no more results are posted */
void resolver_free(struct resolver *); /* all requests must be done or cancelled */
must_check enum err resolver_submit(struct resolver *, struct name_request *);
/* Returns false if `done` has been posted: the request must then live until that has run. */
bool resolver_cancel(struct resolver *, struct name_request *);
