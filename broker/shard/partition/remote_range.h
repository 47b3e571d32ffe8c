/* remote_range.h - a partition's offsets in both tiers.
 *
 * replica.log_start and plog_start are always the first local offset, and replication knows no
 * other.  Clients get partition_get_start. */
#pragma once
#include "common/meta/remote_log.h"

struct partition;

/* NULL unless it is open.  It lasts until the shard adopts another image. */
const struct remote_log *partition_get_remote(const struct partition *);
int64_t partition_get_start(const struct partition *);
int64_t partition_count_missing(const struct partition *); /* offsets between the tiers */
