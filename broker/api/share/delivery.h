/* delivery.h - runs a ShareFetch or ShareAcknowledge on the shards that own its partitions. */
#pragma once
#include "broker/api/share/delivery_plan.h"

/* Fills the response from the results in the plan's slots. */
typedef void delivery_fill(struct req *, const struct delivery_plan *);

enum api_ret delivery_run(struct req *, const struct delivery_request *, delivery_fill *);
