/* trash.h - what the gate (discard.h) has removed and can still be restored.
 *
 * An entry is a directory in a log directory, with segments in Kafka's format and a manifest
 * (trash_manifest.h).  Its name ends in -delete, so Kafka and older versions remove it at their
 * start.  -stray directories are listed and restored like entries, but never expire.
 *
 *   trash_put.h    shards add entries
 *   trash.c        shard 0 expires, lists, purges and stages them, in jobs of their log directory
 *   trash_stage.h  a staged entry becomes a replica of a topic that the controller then creates
 *
 * Entries expire by the monotonic clock alone, so a restart begins their time again. */
#pragma once
#include "broker/shard/base/broker.h"
#include "broker/shard/base/call.h"
#include "cluster/trash.pb-c.h"
#include "common/base/arena.h"
#include "common/wire/kerr.h"

struct trash *trash_new(struct broker *); /* blocks: reads what earlier processes have left */
void trash_start(struct trash *);
void trash_stop(struct trash *);
void trash_free(struct trash *); /* after the shards */

/* A request from any shard; the asker sets call.from, call.done, request and arena. */
struct trash_call {
	struct call call;
	const Weir__TrashRequest *request;
	struct arena *arena; /* for the results below */
	enum kerr error;
	struct str text; /* a packed Response; after an error its message */
	struct list node;
	int64_t since_ms;
};
void trash_send(struct trash_call *);

/* The rest is for any thread. */

/* Short of space, or a purge was asked for a moment ago: no removal waits for its usual time. */
bool trash_is_urgent(const struct broker *, int dir);
/* The space that the trash would free in that log directory if it became short. */
int64_t trash_get_reclaimable_bytes(const struct trash *, int dir);
/* Around adding an entry: requests wait for it, and see it. */
void trash_begin_change(struct trash *);
void trash_end_change(struct trash *);
/* The log directory in which this replica is staged, or may be; -1: none.  Reads a directory
 * only if it could not be listed since the start. */
int trash_find_staged(const struct shard *, struct uuid topic_id, int32_t partition);
