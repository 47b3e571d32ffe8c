/* request_time.h - divides the time of a request into parts that add up.  Pure. */
#pragma once
#include "common/base/base.h"

enum request_part {
	REQUEST_QUEUE,
	REQUEST_LOCAL,
	REQUEST_DISK,
	REQUEST_REMOTE, /* for a follower, another broker or the controller */
	REQUEST_THROTTLE,
	REQUEST_RESPONSE_QUEUE,
	REQUEST_SEND,
	REQUEST_IDLE, /* intended, such as a long poll: the only part that is no delay */
	REQUEST_PARTS
};
/* The parts as Kafka groups them; each stage has a histogram. */
enum request_stage {
	REQUEST_STAGE_QUEUE,
	REQUEST_STAGE_LOCAL,
	REQUEST_STAGE_REMOTE,
	REQUEST_STAGE_RESPONSE_QUEUE,
	REQUEST_STAGE_SEND,
	REQUEST_STAGES
};
/* The requests that have metrics of their own. */
enum request_class {
	CLASS_OTHER,
	CLASS_PRODUCE,
	CLASS_FETCH_CONSUMER,
	CLASS_FETCH_FOLLOWER,
	CLASS_SHARE_FETCH,
	CLASS_OFFSET_COMMIT,
	CLASS_END_TXN,
	CLASS_REPLICATE,
	REQUEST_CLASSES
};

/* How a partition has delayed a request. */
struct partition_delay {
	struct uuid topic_id; /* zero: no partition */
	int32_t partition;
	int32_t follower; /* -1: none */
	int64_t disk_us, remote_us;
};
struct request_timing {
	/* The handler began; it returned; the response was ready.  0: not before the end. */
	int64_t started_us, handled_us, done_us;
	int64_t throttled_us; /* of its time in the queue */
	/* Handlers set the rest. */
	int64_t idle_max_us; /* it may wait for so long on purpose */
	bool is_local;       /* a wait that `last` does not explain was for another shard */
	bool is_from_follower;
	struct partition_delay last; /* the partition that finished last */
};

/* Keeps the partition with the longest delay, and of equal ones the later. */
void request_time_note_partition(struct request_timing *, struct partition_delay);
/* The parts add up to end_us - arrived_us. */
void request_time_split(const struct request_timing *, int64_t arrived_us, int64_t end_us,
			int64_t parts_us[REQUEST_PARTS]);
int64_t request_time_sum_delays(const int64_t parts_us[REQUEST_PARTS]);
