/* workload_txn.c - the transactional producers of the workload.
 *
 * A transaction has certainly failed only if its commit was never requested.  After any error the
 * producer is replaced, and its successor's InitProducerId ends the open transaction. */
#include "controller/cli/chaos/workload/workload_tasks.h"

#include <stdio.h>

#define CALL_MS 20000  /* for a call with its retries; longer than transaction.timeout.ms */
#define BURSTS_MAX 5   /* in one transaction */
#define COLLECT_MS 100 /* the copier's input for one transaction */

struct txn_producer {
	struct workload_client client;
	struct workload_client *input; /* the copier's consumer; else NULL */
	int64_t txn;
	rd_kafka_topic_partition_list_t *offsets; /* of the input; else NULL */
};

typedef rd_kafka_error_t *txn_call(struct txn_producer *);

static rd_kafka_error_t *init_transactions(struct txn_producer *p)
{
	return rd_kafka_init_transactions(p->client.kafka, WORKLOAD_REQUEST_MS);
}

static rd_kafka_error_t *begin_transaction(struct txn_producer *p)
{
	return rd_kafka_begin_transaction(p->client.kafka);
}

static rd_kafka_error_t *send_offsets(struct txn_producer *p)
{
	rd_kafka_consumer_group_metadata_t *group =
		rd_kafka_consumer_group_metadata_new(p->input->group);
	rd_kafka_error_t *error = rd_kafka_send_offsets_to_transaction(p->client.kafka, p->offsets,
								       group, WORKLOAD_REQUEST_MS);

	rd_kafka_consumer_group_metadata_destroy(group);
	return error;
}

static rd_kafka_error_t *commit_transaction(struct txn_producer *p)
{
	return rd_kafka_commit_transaction(p->client.kafka, WORKLOAD_REQUEST_MS);
}

static rd_kafka_error_t *abort_transaction(struct txn_producer *p)
{
	return rd_kafka_abort_transaction(p->client.kafka, WORKLOAD_REQUEST_MS);
}

static bool call_with_retries(struct txn_producer *p, txn_call *call)
{
	struct workload_task *task = p->client.task;
	int64_t deadline_ms = cli_now_ms() + CALL_MS;
	rd_kafka_error_t *error;

	while ((error = call(p))) {
		bool is_retriable = rd_kafka_error_is_retriable(error);

		workload_note_error(task, rd_kafka_error_code(error), rd_kafka_error_string(error));
		rd_kafka_error_destroy(error);
		if (!is_retriable || cli_now_ms() >= deadline_ms || workload_is_overdue(task)) {
			p->client.has_failed = true;
			return false;
		}
		cli_sleep_ms(WORKLOAD_TICK_MS);
	}
	return true;
}

/* Waits for the records first, so that an aborted transaction, too, is in the log.  True: it is
 * committed. */
static bool end_transaction(struct txn_producer *p)
{
	struct workload_task *task = p->client.task;
	struct history_event event = { .kind = HISTORY_TXN,
				       .client = p->client.id,
				       .txn = p->txn,
				       .outcome = HISTORY_FAILED };
	bool is_complete = workload_await_results(&p->client, cli_now_ms() + CALL_MS);
	int64_t offsets_began_us = history_now_us();
	bool sends_offsets = is_complete && p->offsets;

	is_complete = is_complete && (!sends_offsets || call_with_retries(p, send_offsets));
	event.began_us = history_now_us();
	if (!is_complete)
		p->client.has_failed = true;
	else if (task->is_ready && prng_chance(&task->prng, 1, 8))
		call_with_retries(p, abort_transaction);
	else
		event.outcome =
			call_with_retries(p, commit_transaction) ? HISTORY_OK : HISTORY_UNKNOWN;
	workload_record_event(task->run, event);
	event.began_us = offsets_began_us;
	if (sends_offsets)
		workload_record_commit(p->input, p->offsets, event);
	/* librdkafka keeps its epoch from one transaction to the next, so a request that timed out
	 * and arrives late would act on a later one (KAFKA-17754).  A new producer fences it. */
	if (workload_may_have_timed_out(offsets_began_us))
		p->client.has_failed = true;
	task->is_ready = task->is_ready || event.outcome == HISTORY_OK;
	return event.outcome == HISTORY_OK;
}

static void produce_transactions(struct txn_producer *p)
{
	struct workload_task *task = p->client.task;

	while (!p->client.has_failed && !workload_is_stopping(task)) {
		uint64_t n_bursts = 1 + prng_below(&task->prng, BURSTS_MAX);

		if (workload_get_credit(task) < 1) {
			workload_pause(task, WORKLOAD_TICK_MS);
			continue;
		}
		if (!call_with_retries(p, begin_transaction))
			return;
		p->txn = ++task->run->n_txns;
		for (uint64_t i = 0; i < n_bursts && !p->client.has_failed; i++)
			workload_send_burst(&p->client, p->txn);
		end_transaction(p);
	}
}

/* Writes one record for each that it reads.  False: the input must be read again. */
static bool copy_records(struct txn_producer *p)
{
	struct workload_task *task = p->client.task;
	int64_t until_ms = cli_now_ms() + COLLECT_MS;
	bool has_begun = false, is_committed;

	p->txn = ++task->run->n_txns;
	while (cli_now_ms() < until_ms && !p->client.has_failed && !p->input->has_failed) {
		if (workload_get_credit(task) < 1) {
			rd_kafka_poll(p->client.kafka, WORKLOAD_TICK_MS);
			continue;
		}
		if (!workload_read_record(p->input, WORKLOAD_TICK_MS, p->txn))
			continue;
		if (!has_begun && !(has_begun = call_with_retries(p, begin_transaction)))
			return false;
		workload_send_record(&p->client, workload_take_partition(&p->client), p->txn);
	}
	if (!has_begun)
		return true;
	p->offsets = workload_take_offsets(p->input);
	is_committed = end_transaction(p);
	rd_kafka_topic_partition_list_destroy(p->offsets);
	return is_committed;
}

/* After an abort the coordinator's offsets say where to continue, which checks them too. */
static void copy_transactions(struct txn_producer *p)
{
	struct workload_task *task = p->client.task;
	struct workload_client input;
	bool has_position = false;

	workload_open_consumer(&input, task, &task->run->topics[WORKLOAD_TOPIC_TRANSACTIONS],
			       task->run->copier_group);
	p->input = &input;
	while (!p->client.has_failed && !input.has_failed && !workload_is_stopping(task))
		has_position =
			has_position ? copy_records(p) : workload_assign_committed(&input, NULL);
	p->input = NULL;
	workload_close_client(&input);
}

static void run_producers(struct workload_task *task, void (*use)(struct txn_producer *))
{
	bool may_have_open_txn = false;
	char id[WORKLOAD_NAME_MAX];

	snprintf(id, sizeof(id), "%s-%s", task->run->unique_prefix, task->name);
	while (!workload_is_stopping(task) || (may_have_open_txn && !workload_is_overdue(task))) {
		struct txn_producer p = { 0 };

		workload_open_producer(&p.client, task, task->topic, id);
		if (call_with_retries(&p, init_transactions)) {
			use(&p);
			may_have_open_txn = p.client.has_failed;
		}
		workload_close_producer(&p.client);
	}
}

void workload_play_txn_producer(struct workload_task *task)
{
	run_producers(task, produce_transactions);
}

void workload_play_copier(struct workload_task *task)
{
	run_producers(task, copy_transactions);
}
