/* changed_partitions.h - the partitions of a shard that changed recently, in the order of their
 * changes.
 *
 * A reader keeps a count of its own, and learns what it has not seen without a look at the
 * partitions that stood still.  One that fell more than CHANGED_MAX behind must look at all.
 *
 * Pure.  It takes no memory until somebody reads. */
#pragma once
#include "common/base/base.h"

#define CHANGED_MAX 2048

struct changed_partition {
	struct uuid topic_id;
	int32_t partition;
};
struct changed_partitions { /* zero: nobody reads */
	struct changed_partition *ring;
	uint64_t n; /* ever noted */
};

void changed_fini(struct changed_partitions *);
void changed_note(struct changed_partitions *, struct uuid topic_id, int32_t partition);
uint64_t changed_begin(struct changed_partitions *); /* the count of one who has seen everything */
bool changed_reaches(const struct changed_partitions *, uint64_t seen);
/* Counts on; NULL: there is no more.  Only while it reaches. */
const struct changed_partition *changed_next(const struct changed_partitions *, uint64_t *seen);
