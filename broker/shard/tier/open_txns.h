/* open_txns.h - finds the transactions that are open at a segment's end, and their outcomes.  All
 * are decided, because the segment lies below the last stable offset.  Pure. */
#pragma once
#include "common/base/map.h"
#include "common/meta/remote_log.h"
#include "common/tier/object.h"
#include "common/wire/batch.h"

struct open_txns {
	struct map by_producer;
};

void open_txns_begin(struct open_txns *, const Weir__RemoteTxns *at_start, uint64_t seed);
void open_txns_note(struct open_txns *, const struct batch *); /* only its header is used */
/* Returns at most REMOTE_TXNS_MAX, the aborted ones first, and frees the state. */
Weir__RemoteTxns *open_txns_end(struct open_txns *, const Weir__TierRecords *, struct arena *,
				size_t *n_omitted);
