/* status.h - this broker's response to WeirMirrorStatus, for the handler and for callers inside the
 * broker. */
#pragma once
#include "common/base/arena.h"
#include "kafka/weir_mirror_status.h"

struct shard;

/* Fills `out`, which is at its defaults, from every shard in turn.  Nothing else may use the arena
 * until `done`, which runs on the caller's shard, and possibly before this returns. */
void mirror_status_collect(struct shard *, struct arena *,
			   const struct weir_mirror_status_request *in,
			   struct weir_mirror_status_response *out, void (*done)(void *arg),
			   void *arg);
