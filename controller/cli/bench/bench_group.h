/* bench_group.h - the producers, or the consumers, of a run.
 *
 * A lane is a sequence of requests for one partition, with a schedule of its own.  A stream is a
 * connection to one broker, which serves one or more lanes.  With at least as many connections as
 * partitions every lane has its own stream; otherwise the lanes of a leader share its streams.
 * When a leader changes, its lanes move and keep their schedules, so an outage shows as latency. */
#pragma once
#include "controller/cli/bench/bench_conn.h"

struct bench_run;
struct bench_group;
struct bench_stream;

struct bench_lane {
	struct heap_node node; /* in its stream's queue, by the time of its next request */
	struct bench_stream *stream;
	int32_t partition;
	double due_us;    /* when the next new request should be sent */
	double period_us; /* between two requests; 0: flat out */
	int64_t backoff_end_us;
	bool has_succeeded;

	int64_t n_batches;    /* producer: sent so far */
	int64_t *retries_us;  /* producer: the due times of failed batches, oldest first */
	int32_t n_retries;
	int64_t offset;       /* consumer: the next to fetch, or a timestamp of ListOffsets (< 0) */
	bool is_busy;         /* consumer: part of a request in flight */
	bool has_failed;      /* consumer: its last request failed */
};

struct bench_request {
	struct bench_lane *lane;
	int64_t due_us, sent_us, bytes;
};

struct bench_stream {
	struct bench_conn conn;
	struct bench_group *group;
	int32_t broker, n_lanes; /* without lanes the stream is free */
	struct heap queue;
	struct timer wake, reconnect;
	struct bench_request *ring; /* in flight; a fetch has an entry for each of its lanes */
	int32_t capacity, first, n_pending;
	int fetch_key; /* consumer: the API of the request in flight */
};

struct bench_role {
	/* Sends what the clock and the limit of requests in flight allow. */
	void (*send)(struct bench_stream *);
	/* False: the response is malformed. */
	bool (*receive)(struct bench_stream *, const struct buf *frame);
	/* Arranges for a request to be repeated. */
	void (*retry)(const struct bench_request *);
	void (*flushed)(struct bench_stream *); /* as in bench_conn_events; may be NULL */
};
extern const struct bench_role bench_producer, bench_consumer;

/* A zeroed one has no lanes and no streams. */
struct bench_group {
	struct bench_run *run;
	const struct bench_role *role;
	struct bench_lane *lanes;
	struct bench_stream *streams;
	int32_t n_lanes, n_streams, n_wanted_streams;
};

void bench_group_start(struct bench_group *, struct bench_run *, const struct bench_role *,
		       int32_t n_connections);
void bench_group_stop(struct bench_group *); /* closes and frees everything */
void bench_group_follow_leaders(struct bench_group *);
/* Closes connections that have timed out.  Returns the age of the oldest request in flight. */
int64_t bench_group_check_timeouts(struct bench_group *);
/* Queues every lane anew and sends, after the phase or the schedule has changed. */
void bench_group_resume(struct bench_group *);
/* Returns a stream that holds up the fill or the start of the load, or NULL. */
const struct bench_stream *bench_group_find_unready(const struct bench_group *);
bool bench_group_is_idle(const struct bench_group *); /* nothing is in flight or to be retried */

/* For the roles. */
void bench_lane_enqueue(struct bench_lane *);
/* Removes and returns a lane that may send now; otherwise sets the timer for the next one. */
struct bench_lane *bench_stream_take_due_lane(struct bench_stream *, int64_t now_us);
void bench_stream_push_request(struct bench_stream *, struct bench_request);
struct bench_request bench_stream_pop_request(struct bench_stream *);
/* Handles a Kafka error: counts it and retries after a pause, or ends the run. */
void bench_request_fail(const struct bench_request *, int code, struct str message);
