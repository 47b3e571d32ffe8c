/* shard_affinity.h - decides whether the requests of a connection belong to one shard.
 *
 * A move to that shard saves mail between threads, but the connection first pauses until all its
 * requests are answered.  Keyed records go to random shards and form short runs by chance, so a
 * connection that has used several shards needs a long run. */
#pragma once
#include "common/base/base.h"

#define AFFINITY_FIRST_RUN 8 /* requests in a row */
#define AFFINITY_LATER_RUN 64

struct shard_affinity { /* zeroed at first */
	int32_t shard;
	int32_t n_in_run;
	bool has_changed;
};

/* True: the run of requests for this shard is long enough. */
bool shard_affinity_note_request(struct shard_affinity *, int32_t shard);
