/* broker_conf_lists.h - steps of broker_conf_finish for options of which a part may be unusable:
 * an entry of a list, or the value for one listener.
 *
 * The usable parts are applied and each other one draws a warning, so that the broker starts. */
#pragma once
#include "broker/config/broker_conf.h"

/* Reads group.consumer.assignors and group.coordinator.rebalance.protocols. */
void broker_conf_settle_groups(struct broker_conf *);
/* Clears a replica.selector.class that Weir does not have. */
void broker_conf_settle_selector(struct broker_conf *);
/* Gives each listener its connection limits, and checks max.connections.per.ip.overrides. */
void broker_conf_settle_limits(struct broker_conf *, const struct conf_store *);
/* Warns of each listener.name.NAME.option that no listener reads. */
void broker_conf_warn_of_scopes(const struct broker_conf *, const struct conf_store *);
