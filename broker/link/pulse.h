/* pulse.h - a second sign of life for the controller, from another thread than the heartbeats'.
 *
 * Heartbeats speak for shard 0.  On a busy machine one thread may not get a CPU for more than a
 * second while the others serve, and that is no reason to replace the whole broker.  So the last
 * shard tells the active controller, too, that it runs, on a connection of its own.  It counts for
 * controller/core/suspect.h alone: the session is kept by heartbeats.
 *
 * Made, told and freed by shard 0's link; everything else happens on the last shard. */
#pragma once
#include "broker/shard/base/shard.h"

struct pulse;
struct pulse *pulse_new(struct broker *); /* NULL: there is one shard */
/* Registered there, in that broker epoch; NULL: no more.  A pulse of NULL is fine. */
void pulse_tell(struct pulse *, const struct peer_addr *controller, int64_t broker_epoch);
void pulse_free(struct pulse *); /* after the loops have ended */
