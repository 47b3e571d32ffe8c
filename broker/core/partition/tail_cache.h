/* tail_cache.h - copies of the small batches that a shard's leaders appended last, so that
 * followers and consumers at the end of a log cost no file read.
 *
 * All partitions share one ring, in which new batches overwrite the oldest.  Each batch links to
 * the previous one of its partition, and the partition keeps the position of its newest.  Setting
 * that position to TAIL_NONE forgets them all. */
#pragma once
#include "common/base/base.h"
#include "common/wire/batch.h"

#define TAIL_NONE 0
/* Beyond these sizes, the copies cost more than the read that they save. */
#define TAIL_BATCH_BYTES_MAX 16384
#define TAIL_SPAN_BYTES_MAX 49152

struct tail_cache {
	uint8_t *ring; /* NULL before the first batch */
	uint64_t capacity;
	uint64_t end; /* a position; they never repeat */
	uint64_t start, next_start; /* batches before `start` have expired */
};
struct tail_span { /* valid until the next batch is added */
	uint64_t last; /* the position of its last batch */
	int64_t next_offset;
	int32_t bytes;
};

void tail_cache_init(struct tail_cache *, uint64_t capacity); /* a power of two, from 64 KiB */
void tail_cache_fini(struct tail_cache *);
void tail_cache_expire(struct tail_cache *); /* the batches from before the previous call */
/* Returns the partition's newest position, or TAIL_NONE for a batch that is not cached. */
uint64_t tail_cache_add(struct tail_cache *, uint64_t newest, const struct batch *,
			const uint8_t *header, const uint8_t *body);
/* Finds the batches that span exactly [from, to).  False: some are missing, or too many. */
bool tail_cache_find(const struct tail_cache *, uint64_t newest, int64_t from, int64_t to,
		     struct tail_span *);
void tail_cache_copy(const struct tail_cache *, const struct tail_span *, uint8_t *to);
