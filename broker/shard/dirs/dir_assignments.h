/* dir_assignments.h - tells the controller which log directory holds each open replica of a shard
 * (common/meta/replica_dirs.h).
 *
 * There is no queue: one request at a time carries the differences between the shard's partitions
 * and its image, until none is left.  Creating or moving a replica does not wait for it, so a start
 * must expect assignments that are out of date (partition_open.c). */
#pragma once

struct image_partition;
struct partition;
struct shard;

/* Compares all partitions soon. */
void dir_assignments_schedule(struct shard *);
/* The same, if this replica's assignment is out of date. */
void dir_assignments_check(const struct partition *, const struct image_partition *);
void dir_assignments_free(struct shard *);
