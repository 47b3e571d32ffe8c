/* compare.h - compares the replicas of a partition byte by byte, below a bound.  For a compacted
 * partition, only the records that two replicas both hold are compared. */
#pragma once
#include "controller/cli/base/cli.h"

#define COMPARE_REPLICAS_MAX 16

struct compare_result {
	int64_t bytes, batches;
	int64_t from, to; /* offsets that all of them hold and that were compared */
	bool same;
	char why[512]; /* when not the same: what differs, where, in which directory */
};

/* dirs: one partition directory per replica; bound: compare batches that end below it.  Replicas
 * may begin at different offsets (retention): what all hold is compared. */
must_check enum err compare_replicas(struct cli *, const char *const *dirs, int n_dirs,
				     int64_t bound, struct compare_result *);
