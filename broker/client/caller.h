/* caller.h - who asks, for as long as somebody wants to know: a connection and its requests have a
 * reference each, and a request may be answered when its connection is gone.
 *
 * Everybody is User:ANONYMOUS, as in Kafka, but for who has shown a certificate to an SSL listener.
 * What another broker passes on is asked by whoever asked that one.  One actor's. */
#pragma once
#include "common/env/env.h"
#include "common/wire/header.h"

#define CALLER_ANONYMOUS STR("User:ANONYMOUS")
#define CALLER_PRINCIPAL_MAX 1100 /* bytes, with the type in front */

struct caller {
	uint32_t refs;
	bool is_broker; /* of this cluster, by its login: it may do everything */
	bool is_delegated; /* it has logged in with a delegation token */
	struct who who;
	char text[];
};

struct caller *caller_new(struct who); /* a copy */
/* Who has come by this connection; certificate: his name in it, null without one. */
struct caller *caller_from(struct env *, struct conn *, struct str certificate);
struct str caller_user(const struct caller *); /* "alice" of User:alice */
struct caller *caller_get(struct caller *);
void caller_put(struct caller *);
