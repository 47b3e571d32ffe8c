/* remote_lookup.h - finds batches by offset, time and leader epoch, in both tiers.
 *
 * The functions also serve partitions without a remote log.  Errors are as in remote_read.h. */
#pragma once
#include "broker/core/partition/epoch_cache.h"
#include "broker/log/log.h"
#include "broker/shard/partition/remote_range.h"

/* As plog_read_header. */
must_check enum err remote_lookup_read_header(const struct partition *, int64_t offset,
					      struct batch *);

/* Zeroed at first, and kept for the retries after ERR_PENDING: a small cache may not hold all that
 * a search passes. */
struct time_search {
	int64_t from; /* no record below it is young enough */
	int64_t max_ms, max_from; /* the largest timestamp from that offset on; offset 0: unknown */
};
must_check enum err remote_lookup_find_time(const struct partition *, struct time_search *,
					    int64_t timestamp_ms, int64_t bound,
					    struct plog_time *); /* as plog_find_time */
/* The result is max_ms; -1: no record has a timestamp. */
must_check enum err remote_lookup_find_max_time(const struct partition *, struct time_search *);

/* As partition_find_epoch_end.  An end at or above `enough` may be too low, but not below it. */
must_check enum err remote_lookup_find_epoch_end(const struct partition *, int32_t epoch,
						 int64_t enough, struct epoch_entry *);
/* Finds the offset from which the local log has other records than the remote log, or else its end.
 * That end must be at or below the remote log's. */
must_check enum err remote_lookup_find_divergence(const struct partition *, int64_t *offset);

/* The rest downloads nothing. */
int32_t remote_lookup_get_epoch(const struct partition *, int64_t offset); /* or EPOCH_NONE */
struct remote_backlog {
	int64_t bytes;        /* up to the local start */
	int64_t timestamp_ms; /* of the record at the offset; -1: unknown */
};
/* For an offset in [partition_get_start, local start). */
struct remote_backlog remote_lookup_estimate_backlog(const struct partition *, int64_t offset);
