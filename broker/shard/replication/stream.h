/* stream.h - a leader sends small batches to its in-sync followers without waiting for a fetch.
 *
 * A stream is a connection from one shard to one follower's broker, with WeirReplicate requests.
 * It only speeds up the fetch session, which stays open and does everything else: it detects
 * divergence, reports log starts and full disks, and copies large batches and backlogs.
 *
 *   1. A follower offers a token in its fetch.  It changes the token with the leader epoch, and
 *      whenever its log may have shrunk.  Followers of older releases offer none.
 *   2. If that fetch would get a few cached batches, the stream sends them instead, and all later
 *      ones.  The fetch goes on waiting.
 *   3. The follower appends them if the token is current, and its response counts as a fetch at
 *      their end.
 *   4. After a refusal, a batch that is not cached or a broken connection, the partition is paused:
 *      the fetch is woken, and continues behind the last confirmed batch.
 *
 * The two connections may overtake each other.  That is safe because a log only grows under one
 * token, and the leader ignores responses for any token but that of the latest fetch. */
#pragma once
#include "common/base/map.h"
#include "common/env/nudge.h"
#include "common/wire/kerr.h"

struct partition;
struct read_call;
struct read_op;
struct shard;

struct shard_streams {
	struct map by_follower; /* broker id -> struct stream */
	struct list due;        /* streams that send at the end of this turn */
	struct nudge send;
};

void stream_init_shard(struct shard *);
void stream_stop_shard(struct shard *); /* after stream_forget_partition for all */

/* For a follower's fetch: moves op->offset behind the confirmed batches. */
void stream_update_fetch(struct partition *, const struct read_call *, struct read_op *);
/* True: a stream delivers this partition, and the fetch must not. */
bool stream_take_fetch(struct partition *, const struct read_call *, const struct read_op *);
void stream_note_append(struct partition *);
void stream_note_commit(struct partition *);
void stream_pause_partition(struct partition *);
void stream_forget_partition(struct partition *); /* its leader epoch has ended */
