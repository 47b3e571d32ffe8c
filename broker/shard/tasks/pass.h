/* pass.h - visits all partitions of a shard, a few at a time: ten thousand at once would delay
 * requests for milliseconds. */
#pragma once
#include "common/base/base.h"

struct partition;
struct pass; /* shard.h */
struct shard;

/* False: all had their turn, and the next call begins anew.  One that comes or goes meanwhile may
 * let another one miss its turn, or have it twice. */
must_check bool pass_some(struct pass *, struct shard *,
			  void (*each)(struct partition *, void *arg), void *arg);
/* In one go, where none may be missed.  `each` makes none come or go. */
void pass_all(struct shard *, void (*each)(struct partition *, void *arg), void *arg);
