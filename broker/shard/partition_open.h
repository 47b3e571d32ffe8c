/* partition_open.h - opens a partition: finds or creates its directory, opens its log in a job,
 * rebuilds its epochs and producers, then calls partition_opened. */
#pragma once
#include "broker/shard/partition/partition.h"

struct image_topic;
void partition_open_start(struct shard *, const struct image_topic *, int32_t number);
void partition_open_free(struct partition *); /* the process ends before it is back */
/* Opens a replica whose log directory is missing, if the metadata now allows it. */
void partition_open_missing(struct partition *, const struct image_topic *);
