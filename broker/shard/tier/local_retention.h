/* local_retention.h - how much of its log a replica keeps on its own disk. */
#pragma once
#include "broker/shard/tasks/former_retention.h"

/* The limits by which this replica deletes segments now.  With a remote log they are
 * local.retention.*; retention.* then takes effect through the remote log's start. */
struct retention_limits local_retention_get_limits(const struct partition *);
/* Only the segments that end at or below this offset may be deleted. */
int64_t local_retention_get_bound(const struct partition *);
/* A mirror that is paused or cut off misses changes of the retention, so a copy keeps all that its
 * source has. */
bool local_retention_waits_for_source(const struct partition *);
/* A restore of a tiered topic could fill the disk within log.retention.check.interval.ms. */
bool local_retention_is_restoring(const struct partition *);
/* The limits that the log's size will follow: only retention.* while uploads fail. */
struct retention_limits local_retention_forecast_limits(const struct partition *);
