/* disk_forecast.h - forecasts when the disk of a log directory will be full, and each log's share
 * in that.
 *
 * Shard 0 asks every shard, one after the other, every few seconds: how fast does each log grow,
 * and what will retention take away (log_growth.h)?  What comes out stands in dir->full_at_ms,
 * for `weir storage usage` and for health alike.  A replica that catches up grows by what others
 * have, which is no sign of what comes: it does not count until it is in sync. */
#pragma once
#include "broker/core/partition/log_growth.h"
#include "common/base/base.h"

struct broker;
struct disk_forecast;
struct partition;

struct disk_forecast *disk_forecast_new(struct broker *);
void disk_forecast_free(struct disk_forecast *);
void disk_forecast_start(struct disk_forecast *);
void disk_forecast_stop(struct disk_forecast *);

/* On shard 0: how many partitions have damage that cannot be repaired now (scrubbing.h), one of
 * them in words, and how many segments were mended since the start. */
int32_t disk_forecast_corrupt(const struct disk_forecast *, char *first, size_t cap,
			      int64_t *n_mended);

struct disk_forecast_log {
	int64_t bytes, hourly_bytes;
	int64_t next_ms;     /* until retention takes a segment away; -1: it will not */
	int64_t day_bytes;   /* what it takes away within a day */
	int64_t older_bytes; /* in segments that are all older than was asked for */
};
/* On the partition's shard; after plog_load_times has succeeded. */
void disk_forecast_of(struct partition *, int64_t older_than_ms, struct disk_forecast_log *);
