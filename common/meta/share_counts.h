/* share_counts.h - the record counts of a Weir__ShareProgress, for code that treats them alike. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/base.h"

enum share_count {
	SHARE_IN_FLIGHT,
	SHARE_PENDING_DEAD_LETTERS,
	SHARE_ACCEPTED, /* from here on they only grow, until the leader changes */
	SHARE_REJECTED,
	SHARE_REDELIVERED,
	SHARE_EXHAUSTED,
	SHARE_DEAD_LETTERS,
	SHARE_COUNTS
};

int64_t *share_count_at(Weir__ShareProgress *, enum share_count);
const char *share_count_key(enum share_count); /* in JSON */
/* Does nothing unless `more` is counted. */
void share_counts_add(Weir__ShareProgress *sum, Weir__ShareProgress *more);
