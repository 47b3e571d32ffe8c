/* remote_index.h - the part of a remote segment's index that readers keep in memory. */
#pragma once
#include "broker/core/partition/aborted_txns.h"
#include "broker/core/partition/epoch_cache.h"
#include "common/tier/object.h"

struct remote_index {
	struct tier_chunk *chunks;
	int32_t n_chunks;
	int64_t hole_from, hole_to; /* a reader has found no record in this range */
	struct aborted aborted;
	struct epoch_cache epochs;
};

/* Blocks.  ERR_CORRUPT also if the records end below `end`. */
must_check enum err remote_index_download(struct remote_index *, struct store *,
					  const struct tier_object *, int64_t end,
					  struct text *why);
void remote_index_fini(struct remote_index *);
int64_t remote_index_count_bytes(const struct remote_index *);
int32_t remote_index_find_chunk(const struct remote_index *, int64_t offset); /* end > offset */
