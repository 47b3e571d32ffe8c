/* fetchers.h - copies the records of the mirrored partitions that one shard leads.
 *
 * It implements the shard's mirror_hooks.  Without a mirror it has no timer and no connection. */
#pragma once

struct shard;

void mirror_fetchers_start(struct shard *);
void mirror_fetchers_free(struct shard *); /* after the loops have ended */
