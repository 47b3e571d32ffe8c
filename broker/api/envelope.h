/* envelope.h - Kafka requests that clients have sent to the controller (--bootstrap-controller).
 *
 * The controller has no authorizer, so it passes them to a broker.  There they get the same
 * handlers, ACLs and lock-out guard as the requests of the broker's own clients. */
#pragma once
#include "broker/shard/base/ctl.h"

/* Runs on shard 0, and pushes an EnvelopeResponse to the controller, now or later. */
void envelope_handle(struct shard *, const Weir__Envelope *);
