/* link.h - the broker's link to the active controller; lives on shard 0.
 *
 * Registers with this process's incarnation, sends heartbeats (at the interval, after every
 * applied metadata push, and when something changes), folds the metadata stream into images and
 * publishes each to every shard, sends AlterPartition, forwards what clients ask of the
 * controller.
 *
 * Rule: an image reaches the shards only when it holds this incarnation's registration.  So after
 * a restart nothing is led on the word of an earlier life. */
#pragma once
#include "broker/shard/base/ctl.h"
#include "broker/shard/base/shard.h"

struct ctllink;
struct watchdog;
/* The broker's `ctl` from then on. */
struct ctllink *ctllink_new(struct shard *zero, struct watchdog *);
void ctllink_free(struct ctllink *);
void ctllink_start(struct ctllink *);
/* Ends the connection; every question that waits fails now, later ones at once. */
void ctllink_stop(struct ctllink *);
/* Controlled shutdown: asks to move leaders away; done(arg) runs when that is so, or when
 * controlled.shutdown.timeout.ms is over. */
void ctllink_shutdown(struct ctllink *, void (*done)(void *arg), void *arg);
int64_t ctllink_broker_epoch(const struct ctllink *);
