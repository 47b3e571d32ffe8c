/* follow.h - the follower's side of replication: one fetcher per (shard, leading broker), and one
 * more for partitions with flush.ack=fsync: it asks on when all that came is on the disk, for which
 * others need not wait.
 *
 * One connection to the leader's inter-broker listener and an incremental fetch session over all
 * partitions this shard follows there; normally one Fetch in flight, a second one when a partition
 * was just added (the leader then ends the long poll of the first).
 *
 *   IDLE -> DIALLING -> UP        a fetcher without partitions closes and forgets itself
 *   any failure -> RESTING (10 ms, doubling to 1 s) -> DIALLING
 *   a leader that says nothing counts as one (ANSWER_MS)
 *
 * Replicas outside the ISR catch up in a bulk fetcher with its own connection.  On a slow link, a
 * response of megabytes would keep the others waiting for longer than a follower may lag.  Their
 * first fetch is a probe without records, which tells whether they are behind.  Leaders of 0.3.0
 * ignore that flag.
 *
 * The leader may send small batches ahead of the fetches (stream.h).
 *
 * Divergence is found by the leader, from the epoch of our last record in each fetch; the answer
 * is worked in follow_apply.c.  Sessions: KIP-227; divergence: KIP-595. */
#pragma once
#include "broker/shard/partition/partition.h"

/* Also after a new leader epoch of the same leader. */
void follow_start(struct partition *, int32_t leader);
void follow_stop(struct partition *);
/* Its position has changed: responses to the requests that are in flight are ignored. */
void follow_drop_responses(struct partition *);
struct weir_replicate_request_partition;
/* Applies one partition of a leader's stream (stream.h).  True: the log has all of it. */
bool follow_store_streamed(struct partition *, const struct weir_replicate_request_partition *);
void follow_pause(struct partition *);   /* until its disk responds again */
void follow_flushed(struct partition *); /* more of its log is on the device */
void follow_report_start(struct partition *); /* a new log start is durable: tell the leader */
void follow_refresh_brokers(struct shard *); /* the image's endpoints changed */
void follow_report_space(struct shard *); /* a disk became full or has space: tell the leaders */
