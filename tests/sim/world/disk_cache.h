/* disk_cache.h - the page cache of a simulated disk, and the rule that shards wait for no device.
 *
 * A page is cold when it was not used for world->cache_us.  Pages are as small as sectors, because
 * simulated files are small. */
#pragma once
#include "tests/sim/world/names.h"

/* A hit counts as a use, so the range is still cached when it is sent. */
bool disk_cache_has_range(struct disk *, struct inode *, int64_t at, int64_t n);
void disk_cache_read_range(struct disk *, struct inode *, int64_t at, int64_t n);
/* Before the file grows.  A write into the middle of a cold page reads that page first. */
void disk_cache_write_range(struct disk *, struct inode *, int64_t at, int64_t n);
/* Fails the run if the caller is a shard of a serving broker. */
void disk_note_wait(const struct disk *, const char *operation);
