/* workload_produce.c - the producers of the workload.
 *
 * librdkafka bumps its producer epoch when a record times out, or when a batch behind a refused one
 * is out of order.  It then resends the unacknowledged batches of all partitions under the new
 * epoch, and so duplicates records on any cluster.  Therefore records never time out, a failed
 * producer is replaced, and a producer pipelines batches only while it uses a single partition. */
#include "controller/cli/chaos/workload/workload_record.h"
#include "controller/cli/chaos/workload/workload_tasks.h"

#include <inttypes.h>
#include <stdio.h>

#define CREDIT_MS 500    /* the longest delay that a producer makes up for */
#define PIPELINE_MS 1000 /* on one partition */
#define HOT_KEYS 16      /* of each partition */

struct workload_send {
	struct workload_send *next, **link; /* `link` points to this one */
	struct history_event event;
};

static void finish_send(struct workload_client *client, struct workload_send *send,
			enum history_outcome outcome, int64_t offset)
{
	struct workload_run *run = client->task->run;
	int64_t *end = &client->topic->acknowledged_ends[send->event.partition];

	send->event.outcome = outcome;
	send->event.offset = offset;
	workload_record_event(run, send->event);
	pthread_mutex_lock(&run->lock);
	*end = i64_max(*end, offset + 1);
	pthread_mutex_unlock(&run->lock);
	client->had_slow_send |= workload_may_have_timed_out(send->event.began_us);
	client->has_failed |= outcome != HISTORY_OK;
	client->n_in_flight[send->event.partition]--;
	*send->link = send->next;
	if (send->next)
		send->next->link = send->link;
	mem_free(send);
}

/* No error proves that a record was not appended: librdkafka has retried it, and reports "not
 * persisted" also after a NOT_LEADER_OR_FOLLOWER that followed the append. */
static void on_delivery(rd_kafka_t *kafka, const rd_kafka_message_t *message, void *user)
{
	struct workload_client *client = user;
	const struct workload_send *send = message->_private;

	(void)kafka;
	if (message->err)
		workload_note_error(client->task, message->err, NULL);
	else if (!send->event.txn)
		client->task->is_ready = true;
	finish_send(client, message->_private, message->err ? HISTORY_UNKNOWN : HISTORY_OK,
		    message->err ? -1 : i64_max(message->offset, -1));
}

void workload_open_producer(struct workload_client *client, struct workload_task *task,
			    struct workload_topic *topic, const char *transactional_id)
{
	static const char *const codecs[] = { "none", "lz4", "snappy" };
	const struct workload_run *run = task->run;
	bool is_idempotent = transactional_id || run->conf.acks != 1;
	const char *const properties[][2] = {
		{ "enable.idempotence", is_idempotent ? "true" : "false" },
		{ "enable.gapless.guarantee", is_idempotent && !transactional_id ? "true" : NULL },
		{ "acks", is_idempotent ? "all" : "1" },
		{ "transactional.id", transactional_id },
		{ "transaction.timeout.ms", transactional_id ? "15000" : NULL },
		{ "message.timeout.ms", transactional_id ? NULL : "0" },
		{ "request.timeout.ms", "2000" },
		{ "linger.ms", "2" },
		{ "queue.buffering.max.messages", "10000000" },
		{ "compression.type", codecs[prng_below(&task->prng, ARRAY_LEN(codecs))] },
		{ NULL, NULL },
	};
	rd_kafka_conf_t *conf = workload_copy_conf(run, properties);

	*client = (struct workload_client){
		.task = task,
		.topic = topic,
		.n_in_flight = mem_alloc((size_t)run->conf.partitions * sizeof(int32_t)),
		.next_partition = (int32_t)prng_below(&task->prng, (uint64_t)run->conf.partitions),
	};
	rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
	workload_open_client(client, RD_KAFKA_PRODUCER, conf,
			     is_idempotent ? HISTORY_IDEMPOTENT : 0);
}

void workload_close_producer(struct workload_client *client)
{
	for (struct workload_send *send = client->sends, *next; send; send = next) {
		next = send->next;
		finish_send(client, send, HISTORY_UNKNOWN, -1);
	}
	workload_close_client(client);
}

int64_t workload_get_credit(struct workload_task *task)
{
	double most = 1 + task->rate * CREDIT_MS / 1000;
	int64_t now_ms = cli_now_ms();

	task->credit += task->rate * (double)(now_ms - task->credit_ms) / 1000;
	task->credit = task->credit < most ? task->credit : most;
	task->credit_ms = now_ms;
	return (int64_t)task->credit;
}

/* Most records replace another.  The others have a key of their own, and so must stay for good. */
static void choose_key(struct workload_task *task, struct history_event *send)
{
	bool is_hot = !prng_chance(&task->prng, 1, 8);
	int64_t key = is_hot ? (int64_t)prng_below(&task->prng, HOT_KEYS) : HOT_KEYS + send->value;

	send->key = 1 + key * task->run->conf.partitions + send->partition;
	send->flags = is_hot && prng_chance(&task->prng, 1, 16) ? HISTORY_TOMBSTONE : 0;
}

/* A tombstone carries its bytes in a header. */
static rd_kafka_resp_err_t enqueue_record(struct workload_client *client,
					  struct workload_send *send)
{
	const struct history_event *event = &send->event;
	struct workload_record record = { event->value, event->key, event->topic };
	char bytes[WORKLOAD_RECORD_MAX], key[24];
	size_t n = workload_record_format(&record, client->task->run->nonce, bytes).n;
	size_t n_key = (size_t)snprintf(key, sizeof(key), "%" PRId64, event->key);
	rd_kafka_vu_t fields[] = {
		{ RD_KAFKA_VTYPE_RKT, .u.rkt = client->kafka_topic },
		{ RD_KAFKA_VTYPE_PARTITION, .u.i32 = event->partition },
		{ RD_KAFKA_VTYPE_MSGFLAGS, .u.i = RD_KAFKA_MSG_F_COPY },
		{ RD_KAFKA_VTYPE_OPAQUE, .u.ptr = send },
		{ RD_KAFKA_VTYPE_KEY,
		  .u.mem = { event->key ? key : NULL, event->key ? n_key : 0 } },
		event->flags & HISTORY_TOMBSTONE
			? (rd_kafka_vu_t){ RD_KAFKA_VTYPE_HEADER,
					   .u.header = { WORKLOAD_HEADER, bytes, (ssize_t)n } }
			: (rd_kafka_vu_t){ RD_KAFKA_VTYPE_VALUE, .u.mem = { bytes, n } },
	};
	rd_kafka_error_t *error = rd_kafka_produceva(client->kafka, fields, ARRAY_LEN(fields));
	rd_kafka_resp_err_t e = rd_kafka_error_code(error);

	rd_kafka_error_destroy(error);
	return e;
}

void workload_send_record(struct workload_client *client, int32_t partition, int64_t txn)
{
	struct workload_send *send = mem_alloc(sizeof(*send));
	rd_kafka_resp_err_t e;

	send->event = (struct history_event){ .kind = HISTORY_SEND,
					      .began_us = history_now_us(),
					      .client = client->id,
					      .topic = client->topic->number,
					      .partition = partition,
					      .value = ++client->task->run->n_values,
					      .txn = txn };
	if (client->topic->is_compacted)
		choose_key(client->task, &send->event);
	send->link = &client->sends;
	if ((send->next = client->sends))
		send->next->link = &send->next;
	client->sends = send;
	client->n_in_flight[partition]++;
	client->task->credit--;
	if ((e = enqueue_record(client, send))) {
		workload_note_error(client->task, e, NULL);
		finish_send(client, send, HISTORY_FAILED, -1);
	}
}

static void send_due_records(struct workload_client *client, int32_t partition, int64_t txn)
{
	for (int64_t n = workload_get_credit(client->task); n > 0 && !client->has_failed; n--)
		workload_send_record(client, partition, txn);
}

static void await_tick(struct workload_client *client)
{
	int64_t until_ms = cli_now_ms() + WORKLOAD_TICK_MS;

	for (int64_t left_ms = WORKLOAD_TICK_MS; left_ms > 0; left_ms = until_ms - cli_now_ms())
		rd_kafka_poll(client->kafka, (int)left_ms);
}

int32_t workload_take_partition(struct workload_client *client)
{
	int32_t partition = client->next_partition;

	client->next_partition = (partition + 1) % client->task->run->conf.partitions;
	return partition;
}

void workload_send_burst(struct workload_client *client, int64_t txn)
{
	int32_t n = workload_get_credit(client->task) > 0 ? client->task->run->conf.partitions : 0;

	for (int32_t i = 0; i < n; i++) {
		int32_t partition = workload_take_partition(client);

		if (client->n_in_flight[partition] == 0) {
			send_due_records(client, partition, txn);
			break;
		}
	}
	await_tick(client);
}

bool workload_await_results(struct workload_client *client, int64_t deadline_ms)
{
	while (client->sends && !client->has_failed && cli_now_ms() < deadline_ms &&
	       !workload_is_overdue(client->task))
		rd_kafka_poll(client->kafka, WORKLOAD_TICK_MS);
	return !client->sends && !client->has_failed;
}

static void send_to_any_partition(struct workload_client *client)
{
	workload_send_burst(client, 0);
}

static void fill_pipeline(struct workload_client *client)
{
	int32_t partition = workload_take_partition(client);
	int64_t until_ms = cli_now_ms() + PIPELINE_MS;

	while (cli_now_ms() < until_ms && !client->has_failed &&
	       !workload_is_stopping(client->task)) {
		send_due_records(client, partition, 0);
		await_tick(client);
	}
	workload_await_results(client, INT64_MAX);
}

static void produce_until_stop(struct workload_task *task, void (*send)(struct workload_client *))
{
	while (!workload_is_stopping(task)) {
		struct workload_client client;

		workload_open_producer(&client, task, task->topic, NULL);
		while (!client.has_failed && !workload_is_stopping(task))
			send(&client);
		workload_await_results(&client, INT64_MAX);
		workload_close_producer(&client);
	}
}

void workload_play_producer(struct workload_task *task)
{
	produce_until_stop(task, send_to_any_partition);
}

void workload_play_pipelining_producer(struct workload_task *task)
{
	produce_until_stop(task, fill_pipeline);
}
