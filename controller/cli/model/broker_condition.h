/* broker_condition.h - what a broker says of itself: disks, descriptors, limits.
 *
 * It stands in its heartbeats, so the controller knows it also of one that takes no connections
 * any more.  A broker of an older version, or one without a controller, is asked for its
 * directories. */
#pragma once
#include "controller/cli/client/view.h"

/* In cli->mem; NULL: nothing is known, it does not answer. */
const Weir__BrokerCondition *broker_condition(struct cli *, const struct view *,
					      const struct image_broker *);
