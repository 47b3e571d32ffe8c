/* remote_read.h - reads records that only the object store has.
 *
 * After ERR_PENDING the reader waits as for a cold disk (cold_read.h).  ERR_IO says nothing about
 * the partition's local log, and a retry may succeed. */
#pragma once
#include "broker/core/partition/aborted_txns.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/remote_chunk.h"

/* As PLOG_READ_RECORDS, within one chunk.  `aborted`, unless NULL, gets the aborted transactions of
 * the records, which last until the caller returns to the event loop.
 * ERR_NOT_FOUND: read the local log at range->offset, which may have advanced over a hole. */
must_check enum err remote_read_records(const struct partition *, struct read_range *range,
					struct plog_read *, const struct aborted **aborted);
/* The reader has used a span only up to this offset, so the cache should keep the rest. */
void remote_read_keep_rest(const struct partition *, int64_t offset);
