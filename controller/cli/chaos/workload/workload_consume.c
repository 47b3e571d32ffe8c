/* workload_consume.c - the consumers of the workload.
 *
 * A consumer always starts at an offset that it has recorded, and never resets it: if the offset is
 * out of range, the client fails and a new one starts. */
#include "controller/cli/chaos/workload/workload_record.h"
#include "controller/cli/chaos/workload/workload_tasks.h"

#define POLL_MS 100
#define COMMIT_MS 500
#define LAG_MS 3000
#define STALL_MS 8000    /* without progress, after which a read starts again with a new client */
#define CATCH_UP_MS 5000 /* for a new leader's high watermark to reach what was acknowledged */

static void on_rebalance(rd_kafka_t *, rd_kafka_resp_err_t, rd_kafka_topic_partition_list_t *,
			 void *);

static void open_consumer(struct workload_client *client, struct workload_task *task,
			  struct workload_topic *topic, const char *group, uint32_t flags)
{
	const struct workload_run *run = task->run;
	size_t n_bytes = (size_t)run->conf.partitions * sizeof(struct workload_position);
	const char *const properties[][2] = {
		{ "group.id", group ? group : run->unique_prefix }, /* assigning needs one */
		{ "enable.auto.commit", "false" },
		{ "enable.auto.offset.store", "false" },
		{ "enable.partition.eof", "true" },
		{ "auto.offset.reset", "error" },
		{ "isolation.level",
		  topic->has_transactions ? "read_committed" : "read_uncommitted" },
		{ "fetch.wait.max.ms", "100" },
		{ "fetch.error.backoff.ms", "50" },
		{ "session.timeout.ms", "6000" },
		{ "heartbeat.interval.ms", "300" },
		{ NULL, NULL },
	};
	rd_kafka_conf_t *conf = workload_copy_conf(run, properties);

	*client = (struct workload_client){
		.task = task, .topic = topic, .group = group, .positions = mem_alloc(n_bytes)
	};
	flags |= HISTORY_MAY_REPEAT; /* librdkafka may repeat a fetch when the leader changes */
	rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
	workload_open_client(client, RD_KAFKA_CONSUMER, conf,
			     flags | (topic->has_transactions ? HISTORY_READ_COMMITTED : 0));
	rd_kafka_poll_set_consumer(client->kafka);
}

void workload_open_consumer(struct workload_client *client, struct workload_task *task,
			    struct workload_topic *topic, const char *group)
{
	open_consumer(client, task, topic, group, 0);
}

static struct history_event make_event(const struct workload_client *client, enum history_kind kind,
				       int32_t partition, int64_t offset)
{
	return (struct history_event){ .kind = kind,
				       .client = client->id,
				       .topic = client->topic->number,
				       .partition = partition,
				       .offset = offset };
}

/* ---- reading --------------------------------------------------------------------------------- */

static struct str get_record_bytes(const rd_kafka_message_t *message)
{
	struct str bytes = { message->payload, message->len };
	rd_kafka_headers_t *headers;
	const void *at;

	if (!message->payload && !rd_kafka_message_headers(message, &headers) &&
	    !rd_kafka_header_get_last(headers, WORKLOAD_HEADER, &at, &bytes.n))
		bytes.at = at;
	return bytes;
}

static void record_read(struct workload_client *client, const rd_kafka_message_t *message,
			int64_t txn)
{
	struct workload_run *run = client->task->run;
	struct history_event event =
		make_event(client, HISTORY_READ, message->partition, message->offset);
	struct workload_position *position = &client->positions[message->partition];
	struct workload_record record;

	if (client->topic == &run->topics[WORKLOAD_TOPIC_DEAD_LETTERS]) {
		workload_record_dead_letter(client, message);
		position->next = i64_max(position->next, message->offset + 1);
		return;
	}
	if (!workload_record_parse((struct str){ message->key, message->key_len },
				   get_record_bytes(message), run->nonce, &record)) {
		event.flags = HISTORY_CORRUPT;
	} else if (record.topic != client->topic->number && client->forgives_old_topic) {
		client->has_failed = true;
		return;
	} else {
		event.value = record.value;
		event.key = record.key;
		event.flags = message->payload ? 0 : HISTORY_TOMBSTONE;
	}
	event.txn = txn;
	workload_record_event(run, event);
	position->next = i64_max(position->next, message->offset + 1);
	position->is_uncommitted = true;
}

bool workload_read_record(struct workload_client *client, int timeout_ms, int64_t txn)
{
	rd_kafka_message_t *message = rd_kafka_consumer_poll(client->kafka, timeout_ms);
	bool is_ours, is_new = false;

	if (!message)
		return false;
	/* An operator may have added partitions. */
	is_ours =
		message->partition >= 0 && message->partition < client->task->run->conf.partitions;
	if (!message->err && is_ours) {
		is_new = message->offset >= client->positions[message->partition].next;
		record_read(client, message, is_new ? txn : 0);
	} else if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF && is_ours) {
		client->positions[message->partition].eof_offset = message->offset;
	} else if (message->err) {
		workload_note_error(client->task, message->err, rd_kafka_message_errstr(message));
		client->has_failed |= message->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
				      message->err == RD_KAFKA_RESP_ERR__FATAL;
	}
	rd_kafka_message_destroy(message);
	return is_new;
}

/* Each at offset 0.  `is_excluded` may be NULL. */
static rd_kafka_topic_partition_list_t *list_partitions(const struct workload_client *client,
							const bool *is_excluded)
{
	int32_t n = client->task->run->conf.partitions;
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(n);

	for (int32_t i = 0; i < n; i++)
		if (!is_excluded || !is_excluded[i])
			rd_kafka_topic_partition_list_add(list, client->topic->name, i)->offset = 0;
	return list;
}

static void assign_partitions(struct workload_client *client,
			      const rd_kafka_topic_partition_list_t *list)
{
	client->has_failed |= rd_kafka_assign(client->kafka, list) != RD_KAFKA_RESP_ERR_NO_ERROR;
	for (int i = 0; i < list->cnt; i++) {
		const rd_kafka_topic_partition_t *p = &list->elems[i];

		if (p->partition >= client->task->run->conf.partitions)
			continue;
		client->positions[p->partition] =
			(struct workload_position){ .next = p->offset, .eof_offset = -1 };
		workload_record_event(client->task->run,
				      make_event(client, HISTORY_ASSIGN, p->partition, p->offset));
	}
}

static void assign_from_start(struct workload_client *client, const bool *is_excluded)
{
	rd_kafka_topic_partition_list_t *list = list_partitions(client, is_excluded);

	assign_partitions(client, list);
	rd_kafka_topic_partition_list_destroy(list);
}

void workload_play_consumer(struct workload_task *task)
{
	task->is_ready = true;
	while (!workload_is_stopping(task)) {
		struct workload_client client;

		open_consumer(&client, task, task->topic, NULL,
			      task->topic->has_transactions ? 0 : HISTORY_WITNESS);
		assign_from_start(&client, NULL);
		while (!client.has_failed && !workload_is_stopping(task))
			workload_read_record(&client, POLL_MS, 0);
		workload_close_client(&client);
	}
}

/* It pauses until its next records have left the disks, so that faults meet remote reads. */
void workload_play_lagging_consumer(struct workload_task *task)
{
	rd_kafka_topic_partition_list_t *next = NULL;

	task->is_ready = true;
	while (!workload_is_stopping(task)) {
		int64_t until_ms = cli_now_ms() + LAG_MS;
		struct workload_client client;

		open_consumer(&client, task, task->topic, NULL, 0);
		next = next ? next : list_partitions(&client, NULL);
		assign_partitions(&client, next);
		while (!client.has_failed && !workload_is_stopping(task) && cli_now_ms() < until_ms)
			workload_read_record(&client, POLL_MS, 0);
		for (int i = 0; i < next->cnt; i++)
			next->elems[i].offset = client.has_failed ? 0 : client.positions[i].next;
		workload_close_client(&client);
		workload_pause(task, LAG_MS);
	}
	if (next)
		rd_kafka_topic_partition_list_destroy(next);
}

/* ---- committed offsets ----------------------------------------------------------------------- */

/* A partition without a committed offset gets 0. */
static bool fetch_offsets(struct workload_client *client, rd_kafka_topic_partition_list_t *list)
{
	int64_t began_us = history_now_us();
	rd_kafka_resp_err_t e = RD_KAFKA_RESP_ERR_NO_ERROR;

	for (int i = 0; i < list->cnt; i++)
		list->elems[i].offset = RD_KAFKA_OFFSET_INVALID;
	if (list->cnt > 0)
		e = rd_kafka_committed(client->kafka, list, 2 * WORKLOAD_REQUEST_MS);
	for (int i = 0; i < list->cnt && !e; i++)
		e = list->elems[i].err;
	if (e) {
		workload_note_error(client->task, e, NULL);
		return false;
	}
	for (int i = 0; i < list->cnt; i++) {
		rd_kafka_topic_partition_t *p = &list->elems[i];
		struct history_event event = make_event(client, HISTORY_OFFSET_FETCH, p->partition,
							i64_max(p->offset, -1));

		event.name = str_of(client->group);
		event.began_us = began_us;
		workload_record_event(client->task->run, event);
		p->offset = i64_max(p->offset, 0);
	}
	return true;
}

bool workload_assign_committed(struct workload_client *client,
			       rd_kafka_topic_partition_list_t *partitions)
{
	rd_kafka_topic_partition_list_t *list =
		partitions ? rd_kafka_topic_partition_list_copy(partitions)
			   : list_partitions(client, NULL);

	if (fetch_offsets(client, list))
		assign_partitions(client, list);
	else
		client->has_failed = true;
	rd_kafka_topic_partition_list_destroy(list);
	return !client->has_failed;
}

rd_kafka_topic_partition_list_t *workload_take_offsets(struct workload_client *client)
{
	int32_t n = client->task->run->conf.partitions;
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(n);

	for (int32_t i = 0; i < n; i++) {
		if (client->positions[i].is_uncommitted)
			rd_kafka_topic_partition_list_add(list, client->topic->name, i)->offset =
				client->positions[i].next;
		client->positions[i].is_uncommitted = false;
	}
	return list;
}

void workload_record_commit(struct workload_client *client,
			    const rd_kafka_topic_partition_list_t *offsets,
			    struct history_event event)
{
	enum history_outcome outcome = event.outcome;

	event.kind = HISTORY_COMMIT;
	event.name = str_of(client->group);
	event.topic = client->topic->number;
	for (int i = 0; i < offsets->cnt; i++) {
		event.partition = offsets->elems[i].partition;
		event.offset = offsets->elems[i].offset;
		event.outcome = offsets->elems[i].err ? HISTORY_UNKNOWN : outcome;
		workload_record_event(client->task->run, event);
	}
}

/* Members do not commit during a rebalance or without their coordinator, so their silence is
 * ambiguous.  This client joins no group, and always tries. */
void workload_play_committer(struct workload_task *task)
{
	struct workload_client client;

	open_consumer(&client, task, task->topic, task->run->witness_group, HISTORY_WITNESS);
	while (!workload_is_stopping(task)) {
		rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(1);
		struct history_event event = { .client = client.id, .began_us = history_now_us() };
		rd_kafka_resp_err_t e;

		rd_kafka_topic_partition_list_add(offsets, task->topic->name, 0)->offset = 0;
		if ((e = rd_kafka_commit(client.kafka, offsets, 0)))
			workload_note_error(task, e, NULL);
		else
			task->is_ready = true;
		event.outcome = e ? HISTORY_UNKNOWN : HISTORY_OK;
		workload_record_commit(&client, offsets, event);
		rd_kafka_topic_partition_list_destroy(offsets);
		workload_read_record(&client, 0, 0); /* serves the client's queue of errors */
		workload_pause(task, COMMIT_MS);
	}
	workload_close_client(&client);
}

/* ---- members of a group ---------------------------------------------------------------------- */

/* A refusal may be that of a retry, so no failure is certain.  The first attempt of a slow
 * commit may still arrive, after a later commit. */
static void commit_offsets(struct workload_client *client)
{
	rd_kafka_topic_partition_list_t *offsets = workload_take_offsets(client);
	struct history_event event = { .client = client->id, .began_us = history_now_us() };

	if (offsets->cnt > 0 && (rd_kafka_commit(client->kafka, offsets, 0) ||
				 workload_may_have_timed_out(event.began_us)))
		event.outcome = HISTORY_UNKNOWN;
	workload_record_commit(client, offsets, event);
	rd_kafka_topic_partition_list_destroy(offsets);
}

static void on_rebalance(rd_kafka_t *kafka, rd_kafka_resp_err_t change,
			 rd_kafka_topic_partition_list_t *partitions, void *user)
{
	struct workload_client *client = user;

	if (change != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
		if (rd_kafka_assignment_lost(kafka))
			rd_kafka_topic_partition_list_destroy(workload_take_offsets(client));
		commit_offsets(client);
	} else if (!client->has_failed && !client->is_leaving &&
		   workload_assign_committed(client, partitions)) {
		client->task->is_ready = true;
		return;
	}
	rd_kafka_assign(kafka, NULL);
}

static void stay_in_group(struct workload_task *task, int64_t until_ms)
{
	rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
	int64_t commit_at_ms = cli_now_ms() + COMMIT_MS;
	struct workload_client client;

	open_consumer(&client, task, task->topic, task->run->member_group, 0);
	rd_kafka_topic_partition_list_add(topics, task->topic->name, RD_KAFKA_PARTITION_UA);
	client.has_failed = rd_kafka_subscribe(client.kafka, topics) != RD_KAFKA_RESP_ERR_NO_ERROR;
	rd_kafka_topic_partition_list_destroy(topics);
	while (!client.has_failed && !workload_is_stopping(task) &&
	       (cli_now_ms() < until_ms || !task->is_ready)) {
		workload_read_record(&client, POLL_MS, 0);
		if (cli_now_ms() >= commit_at_ms) {
			commit_offsets(&client);
			commit_at_ms = cli_now_ms() + COMMIT_MS;
		}
	}
	client.is_leaving = true;
	commit_offsets(&client);
	rd_kafka_consumer_close(client.kafka);
	workload_close_client(&client);
}

void workload_play_lasting_member(struct workload_task *task)
{
	while (!workload_is_stopping(task))
		stay_in_group(task, INT64_MAX);
}

void workload_play_passing_member(struct workload_task *task)
{
	while (!workload_is_stopping(task)) {
		stay_in_group(task, cli_now_ms() + 2000 + (int64_t)prng_below(&task->prng, 6000));
		workload_pause(task, 500 + (int64_t)prng_below(&task->prng, 2000));
	}
}

/* ---- reading a whole topic ------------------------------------------------------------------- */

struct topic_read {
	int64_t deadline_ms;
	bool is_final;
	bool *has_ended; /* for each partition */
	int32_t n_left;
};

/* A read_committed consumer meets the end at the last stable offset, so it waits here for open
 * transactions. */
static bool is_at_end(struct workload_client *client, int32_t partition, int64_t idle_ms)
{
	struct workload_run *run = client->task->run;
	int64_t offset = client->positions[partition].eof_offset, low, high, acknowledged_end;

	if (offset < 0 ||
	    rd_kafka_get_watermark_offsets(client->kafka, client->topic->name, partition, &low,
					   &high) ||
	    high < 0 || offset < high)
		return false;
	pthread_mutex_lock(&run->lock);
	acknowledged_end = client->topic->acknowledged_ends[partition];
	pthread_mutex_unlock(&run->lock);
	return offset >= acknowledged_end || idle_ms >= CATCH_UP_MS;
}

static void end_partition(struct workload_client *client, struct topic_read *read,
			  int32_t partition, enum history_outcome outcome)
{
	struct history_event event = make_event(client, HISTORY_READ_END, partition,
						i64_max(client->positions[partition].eof_offset,
							client->positions[partition].next));

	event.outcome = outcome;
	if (read->is_final)
		workload_record_event(client->task->run, event);
	read->has_ended[partition] = true;
	read->n_left--;
}

static void read_until_stalled(struct workload_client *client, struct topic_read *read)
{
	int32_t n_partitions = client->task->run->conf.partitions;
	int64_t progress_ms = cli_now_ms(), now_ms = progress_ms;

	while (read->n_left > 0 && !client->has_failed && now_ms < progress_ms + STALL_MS) {
		bool has_record = workload_read_record(client, WORKLOAD_TICK_MS, 0);
		bool is_late = (now_ms = cli_now_ms()) >= read->deadline_ms ||
			       (!read->is_final && workload_is_overdue(client->task));

		progress_ms = has_record ? now_ms : progress_ms;
		for (int32_t i = 0; i < n_partitions && (!has_record || is_late); i++)
			if (!read->has_ended[i] && is_at_end(client, i, now_ms - progress_ms))
				end_partition(client, read, i, HISTORY_OK);
			else if (!read->has_ended[i] && is_late)
				end_partition(client, read, i, HISTORY_UNKNOWN);
	}
}

void workload_read_topic(struct workload_task *task, int64_t deadline_ms, bool is_final)
{
	int32_t n = task->run->conf.partitions;
	struct topic_read read = { deadline_ms, is_final, mem_alloc((size_t)n * sizeof(bool)), n };

	for (bool is_first = true; read.n_left > 0; is_first = false) {
		struct workload_client client;

		open_consumer(&client, task, task->topic, NULL, is_final ? HISTORY_FINAL : 0);
		/* A broker that has just resumed may still serve the deleted topic of this name. */
		client.forgives_old_topic = is_first && !is_final;
		assign_from_start(&client, read.has_ended);
		read_until_stalled(&client, &read);
		for (int32_t i = 0; i < n && cli_now_ms() >= deadline_ms; i++)
			if (!read.has_ended[i])
				end_partition(&client, &read, i, HISTORY_UNKNOWN);
		workload_close_client(&client);
	}
	mem_free(read.has_ended);
}

static void fetch_final_offsets(struct workload_task *task, const char *group)
{
	rd_kafka_topic_partition_list_t *list;
	struct workload_client client;

	open_consumer(&client, task, task->topic, group, 0);
	list = list_partitions(&client, NULL);
	while (!fetch_offsets(&client, list) && cli_now_ms() < task->run->read_by_ms)
		workload_pause(task, WORKLOAD_RETRY_MS);
	rd_kafka_topic_partition_list_destroy(list);
	workload_close_client(&client);
}

void workload_play_final_reader(struct workload_task *task)
{
	struct workload_run *run = task->run;

	if (task->topic == &run->topics[WORKLOAD_TOPIC_DEAD_LETTERS])
		workload_drain_queue(task, run->read_by_ms - (run->read_by_ms - cli_now_ms()) / 4);
	workload_read_topic(task, run->read_by_ms, true);
	if (task->topic == &run->topics[WORKLOAD_TOPIC_GROUP])
		fetch_final_offsets(task, run->member_group);
	if (task->topic == &run->topics[WORKLOAD_TOPIC_TRANSACTIONS])
		fetch_final_offsets(task, run->copier_group);
}
