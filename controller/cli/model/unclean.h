/* unclean.h - unclean elections: the partitions that need one, and the operator's consent. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/client/view.h"

/* Of the partitions that are asked for, those without a leader, each with the replicas that could
 * lead it: what somebody may agree to lose (AgreedLoss of rpc.proto).  In cli->mem. */
void unclean_needed(struct cli *, const struct view *, const Weir__ElectLeaders *asked,
		    Weir__ElectLeaders *out);
/* One answer for each partition asked for, in that order: of those that were needed the
 * controller's, of the others what the view says.  Asked for all: the controller's alone. */
const Weir__ElectResults *unclean_answers(struct cli *, const struct view *,
					  const Weir__ElectLeaders *asked,
					  const Weir__ElectResults *of_needed);
