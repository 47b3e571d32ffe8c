/* broker_condition.h - a broker's report on its disks, file descriptors and limits.
 *
 * The report is part of its heartbeats, so the controller has it even if the broker accepts no
 * connections.  An older broker, or one without a controller, is sent DescribeLogDirs. */
#pragma once
#include "controller/cli/client/view.h"

/* In cli->mem; NULL: nothing is known, it does not answer. */
const Weir__BrokerCondition *broker_condition(struct cli *, const struct view *,
					      const struct image_broker *);
