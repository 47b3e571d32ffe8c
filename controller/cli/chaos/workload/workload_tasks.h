/* workload_tasks.h - the inside of the workload's process.
 *
 * Each task is a thread that plays one role, with clients that it replaces when they fail.  The
 * tasks share the run, and its lock orders their events in the history. */
#pragma once
#include "common/base/prng.h"
#include "controller/cli/chaos/check/history.h"
#include "controller/cli/chaos/workload/workload.h"
#include "controller/cli/client/link_targets.h"

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

#define WORKLOAD_REQUEST_MS 2000 /* after which a client retries on a new connection */
#define WORKLOAD_RETRY_MS 200    /* before a task replaces a client that failed */
#define WORKLOAD_NAME_MAX 256

enum workload_topic_id {
	WORKLOAD_TOPIC_RECORDS,
	WORKLOAD_TOPIC_TRANSACTIONS,
	WORKLOAD_TOPIC_COPIES,
	WORKLOAD_TOPIC_GROUP,
	WORKLOAD_TOPIC_COMPACTED,
	WORKLOAD_TOPIC_DEAD_LETTERS,
	WORKLOAD_TOPIC_QUEUE,
	WORKLOAD_TOPIC_DELETED, /* the only one that does not last */
	WORKLOAD_TOPICS
};

struct workload_topic {
	char name[WORKLOAD_NAME_MAX]; /* empty: the run does not use it, or did not create it */
	int32_t number;               /* in the history */
	bool is_compacted, is_tiered, has_transactions;
	int64_t *acknowledged_ends; /* for each partition; under the lock */
};

/* What the child tells its parent: once when it is ready, and once when it has finished. */
struct workload_report {
	int code;
	char text[WORKLOAD_NAME_MAX + 64];
};

struct workload_run {
	struct workload_conf conf;
	rd_kafka_conf_t *client_conf; /* the address, credentials and timeouts */
	const struct cli *cli;        /* with `brokers`, the same for share consumers */
	struct broker_addresses brokers;
	uint64_t nonce;
	/* These names contain the nonce, so that they cannot be another client's. */
	char member_group[WORKLOAD_NAME_MAX], copier_group[WORKLOAD_NAME_MAX];
	char queue_group[WORKLOAD_NAME_MAX], witness_group[WORKLOAD_NAME_MAX];
	char unique_prefix[WORKLOAD_NAME_MAX - 32];
	struct workload_topic topics[WORKLOAD_TOPICS];
	_Atomic int64_t n_values, n_txns, n_clients;
	_Atomic int64_t stop_by_ms; /* 0: running; else tasks end what is in flight by then */
	int64_t read_by_ms;         /* the deadline of the final read */
	pthread_mutex_t lock;
	struct history_writer *history;
	struct workload_report last_error;
};

struct workload_task {
	struct workload_run *run;
	const char *name;
	void (*play)(struct workload_task *);
	struct workload_topic *topic;
	struct prng prng;
	double rate, credit; /* records per second; records that may be sent now */
	int64_t credit_ms;
	_Atomic bool is_ready, is_done;
};

struct workload_position {
	int64_t next;       /* behind the highest offset that was read since the assignment */
	int64_t eof_offset; /* -1: the end was not reached */
	bool is_uncommitted;
};

struct workload_send;
struct workload_client {
	struct workload_task *task;
	struct workload_topic *topic;
	rd_kafka_t *kafka;
	rd_kafka_topic_t *kafka_topic;
	int32_t id;      /* in the history */
	bool has_failed; /* it must be replaced */
	/* a producer's */
	struct workload_send *sends; /* without a result */
	int32_t *n_in_flight;        /* for each partition */
	int32_t next_partition;
	bool had_slow_send; /* whose first attempt may still arrive */
	/* a consumer's */
	const char *group;
	struct workload_position *positions; /* for each partition */
	bool is_leaving;      /* its group */
	bool forgives_old_topic; /* it fails instead of reporting a record of a deleted topic */
};

/* ---- workload_run.c ---- */

/* The child's main function; `channel` leads to the parent. */
no_return void workload_run_child(struct workload_run *, int channel);
void workload_record_event(struct workload_run *, struct history_event); /* sets at_us */
void workload_record_topic(struct workload_run *, const struct workload_topic *);
int32_t workload_record_client(struct workload_task *, uint32_t flags); /* returns its number */
void workload_note_error(struct workload_task *, rd_kafka_resp_err_t, const char *text);
bool workload_is_stopping(const struct workload_task *);
bool workload_is_overdue(const struct workload_task *); /* stop_by_ms has passed */
bool workload_may_have_timed_out(int64_t began_us); /* a request of an operation that ends now */
void workload_pause(const struct workload_task *, int64_t ms); /* less if the run stops */
/* A copy of the run's configuration with more properties, up to a NULL name.  A property with a
 * NULL value is skipped. */
rd_kafka_conf_t *workload_copy_conf(const struct workload_run *, const char *const properties[][2]);
/* Takes the configuration.  `flags` are for the history. */
void workload_open_client(struct workload_client *, rd_kafka_type_t, rd_kafka_conf_t *,
			  uint32_t flags);
void workload_close_client(struct workload_client *);

/* ---- workload_produce.c ---- */

#define WORKLOAD_TICK_MS 20 /* between two bursts of a producer */
/* `transactional_id` may be NULL. */
void workload_open_producer(struct workload_client *, struct workload_task *,
			    struct workload_topic *, const char *transactional_id);
void workload_close_producer(struct workload_client *); /* sends in flight become UNKNOWN */
int64_t workload_get_credit(struct workload_task *);
int32_t workload_take_partition(struct workload_client *); /* each in turn */
void workload_send_record(struct workload_client *, int32_t partition, int64_t txn);
/* Sends the records that are due to the next idle partition, and waits for the next tick. */
void workload_send_burst(struct workload_client *, int64_t txn);
/* True: every record was acknowledged. */
bool workload_await_results(struct workload_client *, int64_t deadline_ms);
void workload_play_producer(struct workload_task *);
void workload_play_pipelining_producer(struct workload_task *);

/* ---- workload_consume.c ---- */

/* `group` NULL: it commits nothing. */
void workload_open_consumer(struct workload_client *, struct workload_task *,
			    struct workload_topic *, const char *group);
/* True: it has read a record, and not a repeated one. */
bool workload_read_record(struct workload_client *, int timeout_ms, int64_t txn);
/* Continues at the group's committed offsets.  `partitions` NULL: all.  False: it has failed. */
bool workload_assign_committed(struct workload_client *, rd_kafka_topic_partition_list_t *);
/* The offsets behind the records that were read since the last call; the caller frees them. */
rd_kafka_topic_partition_list_t *workload_take_offsets(struct workload_client *);
/* `event` has the client, the start, the transaction and the outcome. */
void workload_record_commit(struct workload_client *, const rd_kafka_topic_partition_list_t *,
			    struct history_event event);
/* Reads the task's topic from its start to its end. */
void workload_read_topic(struct workload_task *, int64_t deadline_ms, bool is_final);
void workload_play_consumer(struct workload_task *);
void workload_play_lagging_consumer(struct workload_task *);
void workload_play_committer(struct workload_task *);
void workload_play_lasting_member(struct workload_task *);
void workload_play_passing_member(struct workload_task *);
void workload_play_final_reader(struct workload_task *);

/* ---- workload_queue.c ---- */

void workload_play_steady_worker(struct workload_task *);
void workload_play_stalling_worker(struct workload_task *);
void workload_play_vanishing_worker(struct workload_task *);
/* Accepts records until the share group has none left, and records the queue's end. */
void workload_drain_queue(struct workload_task *, int64_t deadline_ms);
void workload_record_dead_letter(struct workload_client *, const rd_kafka_message_t *);

/* ---- workload_txn.c, workload_deletion.c ---- */

void workload_play_txn_producer(struct workload_task *);
void workload_play_copier(struct workload_task *);
void workload_play_deleter(struct workload_task *);
