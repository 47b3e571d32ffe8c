/* workload_queue.c - the share consumers of the workload, and the reading of their dead letters.
 *
 * librdkafka 2.0 has no share consumer, so these use that of `weir topics consume`.  The records
 * and the dead letters are still written and read back with librdkafka. */
#include "controller/cli/chaos/workload/workload_queue.h"

#include "controller/cli/chaos/workload/workload_record.h"
#include "controller/cli/client/share/share_consumer.h"

#define POLL_MS 20
#define FETCH_WAIT_MS 100
#define LEADER_CHECK_MS 250 /* the precision with which the history shows how long a hold lasts */
#define FETCH_RECORDS 20
#define DRAIN_RECORDS 500
#define BACKLOG_MS 100
#define SETTLE_MS 2000  /* Kafka may count a record as finished before its dead letter is written */
#define POISON_EVERY 50 /* of the values: no consumer accepts these before the end */
#define HELD_MAX 64

struct held_record {
	struct share_delivery delivery;
	enum share_action action;
	int64_t due_ms;
};

struct queue_worker {
	struct workload_task *task;
	const struct workload_topic *topic;
	const char *topic_name;
	struct share_consumer *consumer;
	int32_t id;
	bool accepts_all;
	int64_t lock_ms; /* of the last delivery */
	struct held_record held[HELD_MAX];
	int n_held;
};

static struct history_event make_event(const struct queue_worker *w, enum history_kind kind,
				       const struct share_source *source, int64_t began_ms)
{
	return (struct history_event){ .kind = kind,
				       .client = w->id,
				       .topic = w->topic->number,
				       .partition = source->partition,
				       .session = source->session,
				       .epoch = source->leader_epoch,
				       .began_us = began_ms * 1000 };
}

static void note_content(const struct workload_run *run, struct str key, struct str value,
			 struct history_event *event)
{
	struct workload_record record;

	if (workload_record_parse(key, value, run->nonce, &record))
		event->value = record.value;
	else
		event->flags = HISTORY_CORRUPT;
}

static enum share_action choose_action(struct queue_worker *w, int64_t value)
{
	uint64_t percent = prng_below(&w->task->prng, 100);

	if (w->accepts_all)
		return SHARE_ACCEPT;
	if (value % POISON_EVERY == 0 || percent < 10)
		return SHARE_RELEASE;
	return percent < 14 ? SHARE_REJECT : SHARE_ACCEPT;
}

/* Some records take a while, and a few take longer than their lock. */
static int64_t choose_delay(struct queue_worker *w)
{
	uint64_t percent = prng_below(&w->task->prng, 100);

	if (w->accepts_all || w->n_held == HELD_MAX || percent >= 10)
		return 0;
	return (int64_t)prng_below(&w->task->prng,
				   1 + (uint64_t)(percent < 2 ? 2 * w->lock_ms : 500));
}

static void on_record(void *user, const struct share_delivery *d, const struct record *record)
{
	struct queue_worker *w = user;
	struct history_event event = make_event(w, HISTORY_DELIVER, &d->source, d->requested_ms);
	enum share_action action;
	int64_t delay_ms;

	w->lock_ms = i32_max(d->lock_ms, 0);
	event.offset = d->offset;
	event.count = i32_max(d->count, 0);
	event.lock_us = w->lock_ms * 1000;
	note_content(w->task->run, record->key, record->value, &event);
	workload_record_event(w->task->run, event);
	action = choose_action(w, event.value);
	if ((delay_ms = choose_delay(w)))
		w->held[w->n_held++] = (struct held_record){ *d, action, cli_now_ms() + delay_ms };
	else
		share_consumer_acknowledge(w->consumer, d, action);
}

static void on_result(void *user, const struct share_result *result)
{
	struct queue_worker *w = user;
	struct history_event event = make_event(w,
						result->action == SHARE_ACCEPT    ? HISTORY_ACCEPT
						: result->action == SHARE_RELEASE ? HISTORY_RELEASE
										  : HISTORY_REJECT,
						&result->source, result->sent_ms);

	event.offset = result->offset;
	event.outcome = result->outcome == SHARE_CONFIRMED ? HISTORY_OK
			: result->outcome == SHARE_REFUSED ? HISTORY_FAILED
							   : HISTORY_UNKNOWN;
	event.text = result->error ? str_of(kerr_name(result->error)) : STR("");
	workload_record_event(w->task->run, event);
}

static void on_leader(void *user, const struct share_source *source, int64_t requested_ms)
{
	struct queue_worker *w = user;

	workload_record_event(w->task->run, make_event(w, HISTORY_LEADER, source, requested_ms));
}

static void open_worker(struct queue_worker *w, struct workload_task *task)
{
	struct workload_run *run = task->run;

	*w = (struct queue_worker){ .task = task,
				    .topic = &run->topics[WORKLOAD_TOPIC_QUEUE],
				    .topic_name = run->topics[WORKLOAD_TOPIC_QUEUE].name,
				    .id = workload_record_client(task, 0) };
	w->consumer = share_consumer_new(run->cli, &(struct share_consumer_conf){
							   .bootstrap = &run->brokers,
							   .group = run->queue_group,
							   .topics = &w->topic_name,
							   .n_topics = 1,
							   .request_ms = WORKLOAD_REQUEST_MS,
							   .wait_ms = FETCH_WAIT_MS,
							   .metadata_ms = LEADER_CHECK_MS,
							   .on_record = on_record,
							   .on_result = on_result,
							   .on_leader = on_leader,
							   .user = w,
						   });
}

static void close_worker(struct queue_worker *w, bool vanishes)
{
	struct share_status status = share_consumer_get_status(w->consumer);

	if (status.failure == KERR_CORRUPT_MESSAGE)
		workload_record_event(w->task->run,
				      (struct history_event){ .kind = HISTORY_PROBLEM,
							      .text = str_of(status.problem) });
	if (!vanishes)
		share_consumer_close(w->consumer, WORKLOAD_REQUEST_MS);
	share_consumer_free(w->consumer);
	if (status.failure)
		workload_pause(w->task, WORKLOAD_RETRY_MS);
}

/* False: the consumer has failed. */
static bool poll_worker(struct queue_worker *w, int32_t per_fetch)
{
	struct share_status status;

	for (int i = w->n_held; i-- > 0;) {
		if (w->held[i].due_ms > cli_now_ms())
			continue;
		share_consumer_acknowledge(w->consumer, &w->held[i].delivery, w->held[i].action);
		w->held[i] = w->held[--w->n_held];
	}
	share_consumer_poll(w->consumer, INT32_MAX, per_fetch, POLL_MS);
	status = share_consumer_get_status(w->consumer);
	w->task->is_ready |= status.has_assignment;
	if (status.failure || (*status.problem && !w->task->is_ready))
		workload_note_error(w->task, (rd_kafka_resp_err_t)status.failure, status.problem);
	return !status.failure;
}

static int64_t draw_ms(struct workload_task *task, int64_t min_ms, int64_t max_ms)
{
	return min_ms + (int64_t)prng_below(&task->prng, (uint64_t)(max_ms - min_ms + 1));
}

/* False: the consumer has failed, or the run stops. */
static bool work_for(struct queue_worker *w, int64_t ms)
{
	int64_t until_ms = cli_now_ms() + ms;

	while (cli_now_ms() < until_ms || !w->task->is_ready)
		if (workload_is_stopping(w->task) || !poll_worker(w, FETCH_RECORDS))
			return false;
	return true;
}

void workload_play_steady_worker(struct workload_task *task)
{
	while (!workload_is_stopping(task)) {
		struct queue_worker w;

		open_worker(&w, task);
		work_for(&w, draw_ms(task, 5000, 30000));
		close_worker(&w, false);
	}
}

/* It stops with its connections open, its fetches in flight and its acknowledgements unsent. */
void workload_play_stalling_worker(struct workload_task *task)
{
	while (!workload_is_stopping(task)) {
		struct queue_worker w;

		open_worker(&w, task);
		for (int i = 0; i < 8 && work_for(&w, draw_ms(task, 500, 3000)); i++)
			workload_pause(task, draw_ms(task, 0, 2 * w.lock_ms));
		close_worker(&w, false);
	}
}

void workload_play_vanishing_worker(struct workload_task *task)
{
	while (!workload_is_stopping(task)) {
		struct queue_worker w;

		open_worker(&w, task);
		work_for(&w, draw_ms(task, 1000, 4000));
		close_worker(&w, !workload_is_stopping(task));
		workload_pause(task, draw_ms(task, 100, 1000));
	}
}

/* ---- the end of the run ---------------------------------------------------------------------- */

struct drain {
	struct share_backlog *backlogs; /* for each partition: the last that was known */
	int64_t deadline_ms, finished_ms;
};

/* Kafka's stored start offset may stay behind that of the leader. */
static bool is_drained(struct queue_worker *w, struct drain *drain)
{
	struct workload_run *run = w->task->run;
	bool is_finished = true, is_at_end = true;

	for (int32_t i = 0; i < run->conf.partitions; i++) {
		const struct share_backlog *b = share_consumer_get_backlog(w->consumer, 0, i);
		int64_t end;

		pthread_mutex_lock(&run->lock);
		end = w->topic->acknowledged_ends[i];
		pthread_mutex_unlock(&run->lock);
		if (b && (b->lag >= 0 || end == 0))
			drain->backlogs[i] = (struct share_backlog){ i64_max(b->start_offset, 0),
								     i64_max(b->lag, 0) };
		is_finished &= drain->backlogs[i].lag == 0;
		is_at_end &= drain->backlogs[i].start_offset >= end;
	}
	if (!is_finished || !drain->finished_ms)
		drain->finished_ms = is_finished ? cli_now_ms() : 0;
	return is_finished && (is_at_end || cli_now_ms() >= drain->finished_ms + SETTLE_MS);
}

/* False: the consumer has failed. */
static bool drain_with_worker(struct queue_worker *w, struct drain *drain)
{
	int64_t check_at_ms = 0;

	w->accepts_all = true;
	while (cli_now_ms() < drain->deadline_ms) {
		if (!poll_worker(w, DRAIN_RECORDS))
			return false;
		if (cli_now_ms() < check_at_ms ||
		    share_consumer_get_status(w->consumer).awaits_backlog)
			continue;
		if (is_drained(w, drain))
			break;
		share_consumer_request_backlog(w->consumer);
		check_at_ms = cli_now_ms() + BACKLOG_MS;
	}
	return true;
}

void workload_drain_queue(struct workload_task *task, int64_t deadline_ms)
{
	struct workload_run *run = task->run;
	int32_t n = run->conf.partitions;
	struct drain drain = { mem_alloc((size_t)n * sizeof(*drain.backlogs)), deadline_ms, 0 };

	for (int32_t i = 0; i < n; i++)
		drain.backlogs[i].lag = -1;
	for (bool is_done = false; !is_done;) {
		struct queue_worker w;

		open_worker(&w, task);
		is_done = drain_with_worker(&w, &drain);
		close_worker(&w, false);
	}
	for (int32_t i = 0; i < n; i++)
		if (drain.backlogs[i].lag >= 0)
			workload_record_event(
				run, (struct history_event){
					     .kind = HISTORY_QUEUE_END,
					     .topic = run->topics[WORKLOAD_TOPIC_QUEUE].number,
					     .partition = i,
					     .offset = drain.backlogs[i].start_offset,
					     .count = drain.backlogs[i].lag });
	mem_free(drain.backlogs);
}

static struct str get_header(const rd_kafka_message_t *message, const char *name)
{
	rd_kafka_headers_t *headers;
	const void *at;
	size_t n;

	if (rd_kafka_message_headers(message, &headers) ||
	    rd_kafka_header_get_last(headers, name, &at, &n))
		return STR("");
	return (struct str){ at, n };
}

void workload_record_dead_letter(struct workload_client *client, const rd_kafka_message_t *message)
{
	struct workload_run *run = client->task->run;
	const struct workload_topic *queue = &run->topics[WORKLOAD_TOPIC_QUEUE];
	struct history_event event = { .kind = HISTORY_DEAD_LETTER,
				       .client = client->id,
				       .topic = queue->number,
				       .value = -1 };

	if (!str_eq(get_header(message, "__dlq.errors.topic"), str_of(queue->name)) ||
	    !str_eq(get_header(message, "__dlq.errors.group"), str_of(run->queue_group)) ||
	    parse_i32(get_header(message, "__dlq.errors.partition"), &event.partition) ||
	    parse_i64(get_header(message, "__dlq.errors.offset"), &event.offset) ||
	    event.partition < 0 || event.partition >= run->conf.partitions)
		event = (struct history_event){
			.kind = HISTORY_PROBLEM,
			.text = STR("the headers of a dead letter name no record of the queue")
		};
	else if (message->payload) /* a broker that cannot read the record writes only headers */
		note_content(run, (struct str){ message->key, message->key_len },
			     (struct str){ message->payload, message->len }, &event);
	workload_record_event(run, event);
}
