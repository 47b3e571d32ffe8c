/* maintenance.h - a shard's periodic work, once a second: checks that its partitions' files exist,
 * starts due flushes, expires segments and producers, and releases memory. */
#pragma once

struct shard;
void maintenance_init(struct shard *);
void maintenance_start(struct shard *);
