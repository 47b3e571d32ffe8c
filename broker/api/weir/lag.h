/* lag.h - how far behind groups are: requests of WeirControl that this broker answers itself. */
#pragma once
#include "broker/api/api.h"
#include "cluster/rpc.pb-c.h"

enum api_ret lag_describe(struct req *, const Weir__DescribeLag *);
enum api_ret lag_positions(struct req *, const Weir__ReadPositions *); /* of another broker */
