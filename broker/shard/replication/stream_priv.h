/* stream_priv.h - shared by stream.c, which has the connection and the requests, stream_fetch.c,
 * which takes partitions over from fetches, and stream_member.c, which tracks their changes. */
#pragma once
#include "broker/core/partition/stream_pace.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

struct stream_member {              /* one partition in one stream */
	struct stream_member *next; /* of the partition */
	struct partition *p;
	struct stream *stream;
	struct list in_active; /* self-linked while it is paused */
	struct list in_queue;  /* `unsent` or `committed` */
	uint64_t fetched_on; /* a mask of the shards whose fetches leave it to the stream */
	int64_t token, broker_epoch;
	int64_t sent, stored; /* offsets */
	int64_t paused_at;    /* it resumes once the follower has stored more */
};

struct stream {
	struct shard *shard;
	int32_t follower;
	struct peer_client *remote; /* NULL: closed */
	bool is_ready;              /* the follower has responded on this connection */
	struct list active; /* members */
	struct list unsent; /* those that the next request carries */
	struct list committed; /* those that have only a new high watermark */
	struct list in_due;
	struct list requests;
	struct arena response_arena;
	struct stream_pace pace;
	struct timer pace_timer, commit_timer, check_timer;
	int32_t n_demands; /* since demands_from_ms, while it is closed */
	int64_t demands_from_ms;
};

/* Returns the stream to a follower if it is ready.  Frequent calls open it. */
struct stream *stream_demand(struct shard *, int32_t follower);
void stream_schedule_send(struct stream *);
struct stream_member *stream_find_member(const struct partition *, int32_t follower);
void stream_queue_member(struct stream_member *);
/* Before a request: queues the high watermarks that would soon need a request of their own. */
void stream_add_due_commits(struct stream *, int64_t now_us);
void stream_pause_member(struct stream_member *);
