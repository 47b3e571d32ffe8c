/* maintenance.h - what a shard looks at once a second: are its partitions' files there, is a flush due,
 * have segments or producers expired, can memory be given back? */
#pragma once

struct shard;
void maintenance_init(struct shard *);
void maintenance_start(struct shard *);
