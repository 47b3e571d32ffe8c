/* metrics_detail.h - /metrics/detail: the metrics of each partition.  Only the owning shard knows
 * the offsets of a log, so the shards are queried in turn, a few partitions at a time. */
#pragma once
#include "common/base/arena.h"
#include "common/wire/writer.h"

struct shard;
struct detail;

/* On s; done() when all shards were asked, perhaps before it returns.  Memory is the arena's. */
void detail_begin(struct arena *, struct shard *s, struct detail **, void (*done)(void *arg),
		  void *arg);
void detail_metrics(struct writer *, const struct detail *);
void detail_end(struct detail *);
