/* watchdog.h - watches the broker's disks and shards from an actor that waits for neither.
 *
 * It reports to the active controller on a connection of its own, and the controller compares the
 * brokers (controller/core/disk_judge.h).  Clients are turned away only on the controller's verdict
 * that other brokers have taken over.  A verdict lapses here as soon as its cause is gone, so
 * recovery needs no controller.
 *
 * Shard 0 calls these functions.  A watchdog of NULL is fine. */
#pragma once
#include "broker/shard/base/shard.h"

struct watchdog;
struct watchdog *watchdog_new(struct broker *, struct env *); /* NULL without an env */
/* Starts it, or redirects it, after a registration.  A controller of NULL stops it. */
void watchdog_set_controller(struct watchdog *, const struct peer_addr *, int64_t broker_epoch);
void watchdog_free(struct watchdog *); /* after the loops have ended */
