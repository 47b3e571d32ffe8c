/* counts.h - what a shard counts: of each topic, of each kind of request, of itself.
 *
 * Written on the shard, read by whoever shows it, from any thread (common/base/metric.h).  A
 * topic's row lasts until the topic is deleted, also when none of its replicas is here any more:
 * numbers that shrink would look like a restart. */
#pragma once
#include "broker/core/request/request_time.h"
#include "common/base/metric.h"
#include "kafka/apis.h"

enum topic_count {
	COUNT_BYTES_IN, /* appended as the leader */
	COUNT_RECORDS_IN,
	COUNT_BYTES_OUT,  /* read by consumers */
	COUNT_COPIED_IN,  /* bytes: from the leader, ... */
	COUNT_COPIED_OUT, /* ... and to followers */
	COUNT_ASKED_IN, /* batches, ... */
	COUNT_REFUSED_IN, /* ... and those of them that were not taken */
	COUNT_ASKED_OUT, /* reads of a partition, by consumers and followers, ... */
	COUNT_REFUSED_OUT,
	TOPIC_COUNTS
};
/* Of a client: a principal with a client id, for as long as it is connected. */
enum user_count { USED_BYTES_IN, USED_BYTES_OUT, USED_BUSY_US, USED_PAUSE_MS, USER_COUNTS };
struct counts {
	struct metric_table users;               /* rows of USER_COUNTS: "User:alice\0client id" */
	struct metric_table topics;              /* rows of TOPIC_COUNTS */
	struct metric sums[TOPIC_COUNTS];        /* deleted topics included */
	/* by place in kafka_apis, until they are answered */
	struct metric_times requests[KAFKA_APIS];
	struct metric class_requests[REQUEST_CLASSES], class_us[REQUEST_CLASSES][REQUEST_PARTS];
	struct metric_times stages[REQUEST_CLASSES][REQUEST_STAGES];
	struct metric_times commits;             /* acks=all: from the append until all have it */
	struct metric connections;               /* now */
	struct metric follower_fetches;          /* and responses to streams: isolation.h */
	struct metric authn_successes, authn_failures;
	struct metric txns_committed, txns_aborted, txns_timed_out; /* by coordinators */
};

/* `row`: the topic's, NULL when nobody knows it. */
static inline void counts_add(struct counts *c, struct metric *row, enum topic_count what,
			      int64_t n)
{
	metric_add(&c->sums[what], n);
	if (row)
		metric_add(&row[what], n);
}
