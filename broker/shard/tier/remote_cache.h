/* remote_cache.h - downloads the indexes and chunks of remote segments, and keeps them for readers.
 *
 * An entry belongs to its partition's shard; only the budget (cache_budget.h) is shared.  A chunk
 * lies in its partition's log directory, or in memory if that or the cache has no room for it. */
#pragma once
#include "broker/core/tier/read_ahead.h"
#include "broker/shard/tier/remote_chunk.h"
#include "broker/shard/tier/remote_index.h"
#include "common/meta/remote_log.h"

struct partition;
struct shard;

/* Shard 0 first.  They do nothing without an object store. */
void remote_cache_init(struct shard *);
void remote_cache_stop(struct shard *);
void remote_cache_free(struct shard *);

enum remote_need {
	REMOTE_NOW,    /* a reader waits for it */
	REMOTE_AHEAD,  /* download it if there is room */
	REMOTE_CACHED, /* download nothing */
};
/* A result lasts until the caller returns to the event loop.
 * ERR_PENDING: with REMOTE_NOW, cold_read_wake follows within about a second, even if the download
 * takes longer.  ERR_IO: the download has failed, and a later call retries it. */
must_check enum err remote_cache_get_index(const struct partition *, const struct remote_segment *,
					   enum remote_need, struct remote_index **out);
must_check enum err remote_cache_get_chunk(const struct partition *, uint64_t segment_id,
					   const struct tier_chunk *, enum remote_need,
					   struct remote_chunk **out);

/* The reader needs it no more, so it is among the first to be evicted. */
void remote_cache_finish_index(struct remote_index *);
void remote_cache_finish_chunk(struct remote_chunk *);
/* After a search in it has failed.  Returns ERR_PENDING if it is downloaded again, or ERR_IO. */
must_check enum err remote_cache_reject_chunk(struct remote_chunk *, enum err);

struct read_ahead *remote_cache_get_read_ahead(const struct shard *);
