/* leader_epoch.h - where a leader epoch begins in a partition's log (KIP-101). */
#pragma once
#include "common/base/base.h"

#define EPOCH_NONE  (-1)
#define OFFSET_NONE (-1)

struct epoch_entry {
	int32_t epoch;
	int64_t start_offset;
};

/* The epoch that wrote the offset, or `otherwise` below the first entry.  The entries ascend. */
int32_t leader_epoch_find(const struct epoch_entry *, int32_t n, int64_t offset, int32_t otherwise);

/* A replica id in OffsetForLeaderEpoch that only Weir has: any replica responds, with the epochs of
 * the records in its own log.  Kafka's debugging id is that field's default, so it cannot serve. */
#define EPOCH_INSPECTOR_ID (-100)
