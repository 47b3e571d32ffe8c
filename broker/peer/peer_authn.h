/* peer_authn.h - logging in at another broker, before anything else is asked there.
 *
 *   SaslHandshake -> SaslAuthenticate ... -> done
 *
 * Who we are there is env->as_peer.  One actor's. */
#pragma once
#include "common/env/env.h"

struct enter;
enum enter_turn { ENTER_WAITS, ENTER_DONE, ENTER_FAILED };

struct enter *enter_new(struct env *, struct conn *); /* asks the first question */
void enter_free(struct enter *);                      /* NULL is fine */
/* What it answered; failed: `why` is the end of a sentence. */
enum enter_turn enter_hear(struct enter *, const struct buf *, struct str *why);
