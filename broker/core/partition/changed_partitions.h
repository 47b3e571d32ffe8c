/* changed_partitions.h - the partitions of a shard in which something happened lately, in that order.
 *
 * A reader keeps a count of its own, and learns what it has not seen without a look at the
 * partitions that stood still.  One that fell more than STIRRED_MAX behind must look at all.
 *
 * Pure.  It takes no memory until somebody reads. */
#pragma once
#include "common/base/base.h"

#define STIRRED_MAX 2048

struct stir {
	struct uuid topic_id;
	int32_t partition;
};
struct stirred { /* zero: nobody reads */
	struct stir *ring;
	uint64_t n; /* ever noted */
};

void stirred_fini(struct stirred *);
void stirred_note(struct stirred *, struct uuid topic_id, int32_t partition);
uint64_t stirred_begin(struct stirred *); /* the count of one who has seen everything */
bool stirred_reaches(const struct stirred *, uint64_t seen);
/* Counts on; NULL: there is no more.  Only while it reaches. */
const struct stir *stirred_next(const struct stirred *, uint64_t *seen);
