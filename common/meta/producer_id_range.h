/* producer_id_range.h - each cluster counts its producer ids from another number, because a
 * producer keeps its id when its bootstrap address begins to lead to another cluster. */
#pragma once
#include "common/base/base.h"

/* Kafka and older releases count from 0, and stay below this. */
#define PRODUCER_ID_RANGES_START (INT64_C(1) << 40)

/* Below 2^52, so that ids stay exact in JSON. */
int64_t producer_id_find_first(struct str cluster_id);
/* Is it among the first 2^32 ids of this cluster? */
bool producer_id_is_local(struct str cluster_id, int64_t id);
