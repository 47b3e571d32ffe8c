/* peer_authn.h - authenticates a connection to another broker with SASL, before its first request.
 *
 *   SaslHandshake -> SaslAuthenticate ... -> done
 *
 * Who we are there is env->as_peer.  One actor's. */
#pragma once
#include "common/env/env.h"

struct peer_authn;
enum peer_authn_turn { PEER_AUTHN_WAITS, PEER_AUTHN_DONE, PEER_AUTHN_FAILED };

struct peer_authn *peer_authn_new(struct env *, struct conn *); /* asks the first question */
void peer_authn_free(struct peer_authn *);                      /* NULL is fine */
/* What it answered; failed: `why` is the end of a sentence. */
enum peer_authn_turn peer_authn_step(struct peer_authn *, const struct buf *, struct str *why);
