/* metrics_detail.h - /metrics/detail: what there is a sample of for each partition.  Where logs begin and
 * end only their shards know: they are asked in turn, a few partitions at a time. */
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
