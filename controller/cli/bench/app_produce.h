/* app_produce.h - the producers of `weir bench app`, which batch like Java's.
 *
 * Records are due at even intervals, at each producer in turn, for a random partition.  They are
 * created only when a request may be sent, so a record costs no wakeup of its own.  A batch holds
 * just their due times, and is encoded each time that it is sent. */
#pragma once
#include "controller/cli/bench/app_link.h"
#include "controller/cli/bench/app_records.h"

struct app_batch;

/* The batches of one producer for one partition. */
struct app_queue {
	struct list node;    /* in its link's `sendable`, in `failed`, or in no list */
	struct list batches; /* not acknowledged yet, oldest first */
	struct app_batch *unsent, *in_response;
	struct app_link *link;
	uint32_t next_number, acked_end;
	int32_t partition, n_in_flight;
	bool has_failed; /* it sends nothing until a tick finds no batch in flight */
	/* The leader knows the producer.  Before that it would accept any sequence, so a second
	 * batch in flight could overtake a first one that fails. */
	bool may_pipeline;
};

struct app_producers {
	struct app_clients clients;
	struct app_queue *queues; /* by producer, then partition */
	int32_t n_queues;
	struct list failed; /* queues */
	struct heap due;    /* links that may send, by the time at which they should */
	struct timer wake;
	struct app_encoder encoder;
	int32_t batch_records_max;
	int64_t n_buffered, buffered_max; /* records that are not acknowledged yet */

	double start_us, period_us;
	int64_t n_created, created_max; /* records since start_us */
};

void app_producers_init(struct app_producers *, struct bench_run *);
void app_producers_fini(struct app_producers *);
void app_producers_follow_leaders(struct app_producers *);
void app_producers_retry_failed(struct app_producers *);
void app_producers_start_schedule(struct app_producers *);
/* Counts the records that were due and found the buffer full; the others are still sent. */
void app_producers_end_schedule(struct app_producers *);
void app_producers_count_unfinished(struct app_producers *);
