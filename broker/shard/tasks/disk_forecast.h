/* disk_forecast.h - when a log directory's disk will be full, and what of each log makes it so.
 *
 * Shard 0 asks every shard, one after the other, every few seconds: how fast does each log grow,
 * and what will retention take away (log_growth.h)?  What comes out stands in dir->full_at_ms,
 * for `weir storage usage` and for health alike.  A replica that catches up grows by what others
 * have, which is no sign of what comes: it does not count until it is in sync. */
#pragma once
#include "broker/core/partition/log_growth.h"
#include "common/base/base.h"

struct broker;
struct outlook;
struct partition;

struct outlook *outlook_new(struct broker *);
void outlook_free(struct outlook *);
void outlook_start(struct outlook *);
void outlook_stop(struct outlook *);

/* On shard 0: how many partitions have records that no replica has whole (scrubbing.h), one of them
 * in words, and how many segments were mended since the start. */
int32_t outlook_rotten(const struct outlook *, char *first, size_t cap, int64_t *n_mended);

struct outlook_log {
	int64_t bytes, hourly_bytes;
	int64_t next_ms;     /* until retention takes a segment away; -1: it will not */
	int64_t day_bytes;   /* what it takes away within a day */
	int64_t older_bytes; /* in segments that are all older than was asked for */
};
/* On the partition's shard; its log is open. */
void outlook_of(struct partition *, int64_t older_than_ms, struct outlook_log *);
