/* sessions.h - the broker's table of share sessions, which all shards use under one lock.
 *
 * A client may send the requests of a session over any connection, so no shard can own it.
 * broker/core/share/share_session.h has the rules. */
#pragma once
#include "broker/api/api.h"
#include "broker/core/share/share_session.h"

struct share_sessions *share_sessions_new(int32_t sessions_max, uint64_t seed);
void share_sessions_free(struct share_sessions *); /* NULL is fine */

/* A request's use of a session. */
struct session_use {
	struct share_session_request request;
	/* Called at most once, on the request's shard: the session has ended or was replaced. */
	void (*interrupt)(struct session_use *);
	struct list node; /* in api_shard.session_uses */
};
must_check enum kerr session_use_begin(struct req *, struct session_use *);
bool session_use_is_open(const struct req *, const struct session_use *);
/* None of the request's calls may be in flight. */
void session_use_end(struct req *, struct session_use *);

/* Ends the sessions that a connection opened, because it is gone. */
void share_sessions_end_opened(struct client *);
