/* store_faults.h - recent failures of uploads, downloads and deletions.  Shared by the shards. */
#pragma once
#include <stdatomic.h>

#include "broker/shard/tier/store_monitor.h"
#include "common/env/store.h"

#define STORE_FAULTS_MAX 16 /* the oldest makes room */

struct store_fault {
	int64_t until_ms; /* monotonic; it is reported so long, unless it is repeated or over */
	enum store_use use;
	struct uuid topic_id;
	int32_t partition;
	uint64_t damaged_id; /* 0: the store failed, and not this object */
	char why[STORE_WHY_BYTES];
};
struct store_faults { /* zeroed at first */
	atomic_flag busy;
	struct store_fault v[STORE_FAULTS_MAX];
};

void store_faults_note(struct store_faults *, const struct store_result *, int64_t now_ms);
/* `disks` says how long the disks will last. */
void store_faults_report(struct store_faults *, const struct shard *, const char *disks,
			 struct arena *, Weir__NodeFindings *);
