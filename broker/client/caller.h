/* caller.h - the principal and address behind a request.  A connection and its requests hold a
 * reference each, because a request may outlive its connection.
 *
 * As in Kafka, a client is User:ANONYMOUS until it authenticates with a certificate or SASL.  A
 * request that another broker forwards keeps its original caller.  Belongs to one actor. */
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
int32_t caller_port(struct env *, struct conn *); /* the client's own; 0: unknown */
struct str caller_user(const struct caller *); /* "alice" of User:alice */
struct caller *caller_get(struct caller *);
void caller_put(struct caller *);
