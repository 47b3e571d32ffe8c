/* lag.h - how far behind groups are: requests of WeirControl that this broker answers itself. */
#pragma once
#include "broker/api/api.h"
#include "cluster/rpc.pb-c.h"

enum api_ret lag_describe(struct req *, const Weir__DescribeLag *);
enum api_ret lag_positions(struct req *, const Weir__ReadPositions *); /* of another broker */
/* False: no broker can report the groups of some partition of __consumer_offsets. */
bool lag_has_all_coordinators(const struct image *);
