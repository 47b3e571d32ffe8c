/* query.h - small requests that the shard of each partition serves: ListOffsets,
 * OffsetForLeaderEpoch, DescribeProducers, DescribeLogDirs.
 *
 * An query_call carries the questions of one request to one shard.  `answer` runs there for each
 * op; the partition is NULL when this shard does not host it. */
#pragma once
#include "broker/shard/base/call.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/remote_lookup.h"

struct query_op {
	struct query_op *next; /* of the call */
	struct uuid topic_id;
	int32_t partition;
	int32_t leader_epoch; /* the asker's; -1: not checked */
	int64_t in[3];
	enum kerr error;
	bool is_pending; /* set by `answer` after ERR_PENDING: it runs again (cold_read.h) */
	int32_t timeout_ms;  /* for the object store; 0: the broker's */
	int64_t deadline_ms; /* 0: it has not waited */
	struct time_search search;
	int64_t out[3];
	void *data; /* further answers: memory given by the asker */
	void *slot; /* the asker's */
};
struct query_call {
	struct call call;
	void (*answer)(struct query_op *, struct partition *);
	struct query_op *ops, *last; /* in the order asked */
	int32_t n;
	void *arg;
	struct query_op *waiting;  /* the first pending op */
	struct disk_waiter waiter; /* has the call's disk_wait_us */
};

void query_call_work(struct call *);

enum { QUERY_REPLICA = 0, QUERY_TIMESTAMP = 1, QUERY_COMMITTED = 2 }; /* in[] of query_offset */
enum { QUERY_ASKED_EPOCH = 1 };
/* Where query_offset and query_epoch_end leave their answers in out[]. */
enum { QUERY_OFFSET = 0, QUERY_FOUND_MS = 1, QUERY_EPOCH = 2 };
void query_offset(struct query_op *, struct partition *); /* ListOffsets */
/* OffsetForLeaderEpoch; in[] has QUERY_REPLICA and QUERY_ASKED_EPOCH. */
void query_epoch_end(struct query_op *, struct partition *);
