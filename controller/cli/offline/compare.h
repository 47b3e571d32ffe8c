/* compare.h - compares the replicas of a partition byte by byte, below a bound.  For a compacted
 * partition, it compares the records that two replicas both hold, and each key's latest value. */
#pragma once
#include "controller/cli/base/cli.h"

#define COMPARE_REPLICAS_MAX 16

struct compare_order {
	const char *const *dirs; /* one partition directory for each replica */
	int n_dirs;
	int64_t bound;        /* batches that end below it are compared */
	int32_t leader_epoch; /* the current one, if `dirs` has every replica; otherwise -1 */
};

struct compare_result {
	int64_t bytes, batches;
	int64_t from, to;     /* offsets that all of them hold and that were compared */
	int64_t lone_records; /* a lower bound of those that compaction has left on only some */
	bool same;
	char why[512]; /* when not the same: what differs, where, in which directory */
};

/* Replicas may begin at different offsets (retention): what all hold is compared. */
must_check enum err compare_replicas(struct cli *, const struct compare_order *,
				     struct compare_result *);
