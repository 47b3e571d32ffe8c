/* workload_run.c - the workload's process: it starts and stops the tasks, and reads the topics. */
#include "controller/cli/chaos/workload/workload_queue.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define READY_MS 60000
#define FLUSH_MS 200
#define ALIVE_MS 1000
#define POLL_MS 20
#define DRAIN_MS 15000 /* at most, for the operations in flight when the run stops */
#define CLOSE_MS 5000  /* for a task to end after its deadline */
#define SEED_STRIDE 32 /* fixed, so that a new role changes no seed */

static const struct role {
	const char *name;
	uint32_t kind; /* it needs all of these */
	enum workload_topic_id topic;
	int share; /* of the rate */
	void (*play)(struct workload_task *);
} roles[] = {
	{ "producer-1", WORKLOAD_IDEMPOTENT, WORKLOAD_TOPIC_RECORDS, 2, workload_play_producer },
	{ "producer-2", WORKLOAD_IDEMPOTENT, WORKLOAD_TOPIC_RECORDS, 2, workload_play_producer },
	{ "pipelining-producer", WORKLOAD_IDEMPOTENT, WORKLOAD_TOPIC_RECORDS, 2,
	  workload_play_pipelining_producer },
	{ "consumer", WORKLOAD_IDEMPOTENT, WORKLOAD_TOPIC_RECORDS, 0, workload_play_consumer },
	{ "txn-producer-1", WORKLOAD_TRANSACTIONS, WORKLOAD_TOPIC_TRANSACTIONS, 1,
	  workload_play_txn_producer },
	{ "txn-producer-2", WORKLOAD_TRANSACTIONS, WORKLOAD_TOPIC_TRANSACTIONS, 1,
	  workload_play_txn_producer },
	/* The copier also waits for its input, so its pauses alone would overstate an outage. */
	{ "txn-producer-3", WORKLOAD_TRANSACTIONS, WORKLOAD_TOPIC_COPIES, 1,
	  workload_play_txn_producer },
	{ "copier", WORKLOAD_TRANSACTIONS, WORKLOAD_TOPIC_COPIES, 2, workload_play_copier },
	{ "txn-consumer", WORKLOAD_TRANSACTIONS, WORKLOAD_TOPIC_COPIES, 0, workload_play_consumer },
	{ "group-producer", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 2, workload_play_producer },
	{ "member-1", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 0, workload_play_lasting_member },
	{ "member-2", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 0, workload_play_passing_member },
	{ "member-3", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 0, workload_play_passing_member },
	{ "key-producer", WORKLOAD_COMPACTION, WORKLOAD_TOPIC_COMPACTED, 2,
	  workload_play_producer },
	{ "key-consumer", WORKLOAD_COMPACTION, WORKLOAD_TOPIC_COMPACTED, 0,
	  workload_play_consumer },
	{ "queue-producer", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 2, workload_play_producer },
	{ "worker-1", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 0, workload_play_steady_worker },
	{ "worker-2", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 0, workload_play_steady_worker },
	{ "worker-3", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 0, workload_play_steady_worker },
	{ "stalling-worker", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 0,
	  workload_play_stalling_worker },
	{ "vanishing-worker", WORKLOAD_QUEUE, WORKLOAD_TOPIC_QUEUE, 0,
	  workload_play_vanishing_worker },
	{ "deleter", WORKLOAD_DELETION, WORKLOAD_TOPIC_DELETED, 1, workload_play_deleter },
	{ "committer-1", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 0, workload_play_committer },
	{ "committer-2", WORKLOAD_GROUPS, WORKLOAD_TOPIC_GROUP, 0, workload_play_committer },
	{ "lagging-consumer", WORKLOAD_IDEMPOTENT | WORKLOAD_TIERING, WORKLOAD_TOPIC_RECORDS, 0,
	  workload_play_lagging_consumer },
};

struct child {
	struct workload_run *run;
	int channel;
	struct workload_task tasks[ARRAY_LEN(roles) + WORKLOAD_TOPICS];
	int n_tasks;
};

/* ---- for tasks ------------------------------------------------------------------------------- */

void workload_record_event(struct workload_run *run, struct history_event event)
{
	event.at_us = history_now_us();
	pthread_mutex_lock(&run->lock);
	history_append(run->history, &event);
	pthread_mutex_unlock(&run->lock);
}

void workload_record_topic(struct workload_run *run, const struct workload_topic *topic)
{
	uint32_t flags = (topic->is_compacted ? HISTORY_COMPACTED : 0) |
			 (topic->is_tiered ? HISTORY_TIERED : 0);

	workload_record_event(run, (struct history_event){ .kind = HISTORY_TOPIC,
							   .topic = topic->number,
							   .name = str_of(topic->name),
							   .partition = run->conf.partitions,
							   .flags = flags });
	if (topic == &run->topics[WORKLOAD_TOPIC_QUEUE])
		workload_record_event(run,
				      (struct history_event){ .kind = HISTORY_QUEUE,
							      .topic = topic->number,
							      .name = str_of(run->queue_group),
							      .count = WORKLOAD_DELIVERIES_MAX });
}

int32_t workload_record_client(struct workload_task *task, uint32_t flags)
{
	int32_t id = (int32_t)task->run->n_clients++;

	workload_record_event(task->run, (struct history_event){ .kind = HISTORY_CLIENT,
								 .client = id,
								 .name = str_of(task->name),
								 .flags = flags });
	return id;
}

void workload_note_error(struct workload_task *task, rd_kafka_resp_err_t e, const char *text)
{
	struct workload_report *last = &task->run->last_error;
	bool is_denied = e == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
			 e == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED ||
			 e == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED ||
			 e == RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;

	pthread_mutex_lock(&task->run->lock);
	if (last->code != CLI_DENIED) {
		last->code = is_denied ? CLI_DENIED : CLI_FAILED;
		snprintf(last->text, sizeof(last->text), "%s: %s", task->name,
			 text ? text : rd_kafka_err2str(e));
	}
	pthread_mutex_unlock(&task->run->lock);
}

bool workload_is_stopping(const struct workload_task *task)
{
	return task->run->stop_by_ms != 0;
}

bool workload_is_overdue(const struct workload_task *task)
{
	return workload_is_stopping(task) && cli_now_ms() >= task->run->stop_by_ms;
}

bool workload_may_have_timed_out(int64_t began_us)
{
	return history_now_us() - began_us >= WORKLOAD_REQUEST_MS * INT64_C(1000);
}

void workload_pause(const struct workload_task *task, int64_t ms)
{
	int64_t until_ms = cli_now_ms() + ms;

	do
		cli_sleep_ms(i64_min(ms, 50));
	while (cli_now_ms() < until_ms && !workload_is_stopping(task));
}

rd_kafka_conf_t *workload_copy_conf(const struct workload_run *run,
				    const char *const properties[][2])
{
	rd_kafka_conf_t *conf = rd_kafka_conf_dup(run->client_conf);

	for (int i = 0; properties[i][0]; i++)
		ASSERT(!properties[i][1] ||
		       !rd_kafka_conf_set(conf, properties[i][0], properties[i][1], NULL, 0));
	return conf;
}

static void on_client_error(rd_kafka_t *kafka, int e, const char *text, void *user)
{
	struct workload_client *client = user;

	if (e == RD_KAFKA_RESP_ERR__FATAL) {
		e = rd_kafka_fatal_error(kafka, NULL, 0);
		client->has_failed = true;
	}
	workload_note_error(client->task, e, text);
}

/* Without this, a new client waits a second for librdkafka's periodic scan of its topics. */
static void find_leaders(struct workload_client *client)
{
	const struct rd_kafka_metadata *metadata;

	client->kafka_topic = rd_kafka_topic_new(client->kafka, client->topic->name, NULL);
	ASSERT(client->kafka_topic);
	if (!rd_kafka_metadata(client->kafka, 0, client->kafka_topic, &metadata,
			       WORKLOAD_REQUEST_MS))
		rd_kafka_metadata_destroy(metadata);
}

void workload_open_client(struct workload_client *client, rd_kafka_type_t type,
			  rd_kafka_conf_t *conf, uint32_t flags)
{
	char why[WORKLOAD_NAME_MAX];

	rd_kafka_conf_set_opaque(conf, client);
	rd_kafka_conf_set_error_cb(conf, on_client_error);
	if (!(client->kafka = rd_kafka_new(type, conf, why, sizeof(why)))) {
		fprintf(stderr, "error: the workload cannot create a client: %s\n", why);
		_exit(CLI_FAILED);
	}
	client->id = workload_record_client(client->task, flags);
	if (client->topic)
		find_leaders(client);
}

void workload_close_client(struct workload_client *client)
{
	if (client->kafka_topic)
		rd_kafka_topic_destroy(client->kafka_topic);
	rd_kafka_destroy(client->kafka);
	mem_free(client->n_in_flight);
	mem_free(client->positions);
	if (client->has_failed)
		workload_pause(client->task, WORKLOAD_RETRY_MS);
}

/* ---- the main thread ------------------------------------------------------------------------- */

static void send_report(struct child *child, int code, const char *text, const char *cause)
{
	struct workload_report report = { .code = code };

	snprintf(report.text, sizeof(report.text), "%s%.200s", text, cause);
	(void)send(child->channel, &report, sizeof(report), MSG_NOSIGNAL);
}

/* A task may be stuck in librdkafka, so the process ends without joining any. */
static no_return void exit_child(struct child *child, int code, const char *text, const char *cause)
{
	send_report(child, code, text, cause);
	_exit(code);
}

static void flush_history(struct child *child)
{
	pthread_mutex_lock(&child->run->lock);
	if (!history_flush(child->run->history))
		exit_child(child, CLI_FAILED, "cannot write the history; is its disk full?", "");
	pthread_mutex_unlock(&child->run->lock);
}

static void *run_task(void *user)
{
	struct workload_task *task = user;

	task->play(task);
	task->is_done = true;
	return NULL;
}

static void start_task(struct child *child, const struct role *role, double rate)
{
	struct workload_task *task = &child->tasks[child->n_tasks++];
	pthread_t thread;
	int e;

	task->run = child->run;
	task->name = role->name;
	task->play = role->play;
	task->topic = &child->run->topics[role->topic];
	task->rate = rate;
	task->credit = 1;
	task->credit_ms = cli_now_ms();
	prng_seed(&task->prng, child->run->conf.seed * SEED_STRIDE + (uint64_t)child->n_tasks);
	if ((e = pthread_create(&thread, NULL, run_task, task)))
		exit_child(child, CLI_FAILED, "cannot start a thread: ", strerror(e));
	pthread_detach(thread);
}

static void start_tasks(struct child *child)
{
	struct workload_run *run = child->run;
	int n_shares = 0;

	for (int i = 0; i < WORKLOAD_TOPICS; i++) {
		run->topics[i].acknowledged_ends =
			mem_alloc((size_t)run->conf.partitions * sizeof(int64_t));
		if (run->topics[i].name[0])
			workload_record_topic(run, &run->topics[i]);
	}
	for (size_t i = 0; i < ARRAY_LEN(roles); i++)
		n_shares += run->conf.kinds & roles[i].kind ? roles[i].share : 0;
	for (size_t i = 0; i < ARRAY_LEN(roles); i++)
		if ((run->conf.kinds & roles[i].kind) == roles[i].kind)
			start_task(child, &roles[i],
				   (double)run->conf.rate * roles[i].share / n_shares);
}

static void await_ready_tasks(struct child *child)
{
	int64_t deadline_ms = cli_now_ms() + READY_MS;

	for (int i = 0; i < child->n_tasks; i++)
		while (!child->tasks[i].is_ready) {
			const struct workload_report *error = &child->run->last_error;
			char text[100];

			cli_sleep_ms(POLL_MS);
			pthread_mutex_lock(&child->run->lock);
			if (error->code == CLI_DENIED)
				exit_child(child, CLI_DENIED,
					   "the workload needs ACLs for the topics, groups and "
					   "transactional ids with its prefix: ",
					   error->text);
			if (cli_now_ms() >= deadline_ms) {
				snprintf(text, sizeof(text),
					 "the workload's %s had no success in %d s%s",
					 child->tasks[i].name, READY_MS / 1000,
					 error->code ? "; the last error was of " : "");
				exit_child(child, CLI_FAILED, text, error->text);
			}
			pthread_mutex_unlock(&child->run->lock);
		}
}

/* Returns the time that the parent allows for finishing. */
static int64_t await_finish_request(struct child *child)
{
	struct pollfd channel = { .fd = child->channel, .events = POLLIN };
	int64_t timeout_ms, alive_at_ms = 0;

	while (poll(&channel, 1, FLUSH_MS) <= 0) {
		if (cli_now_ms() >= alive_at_ms) {
			workload_record_event(child->run,
					      (struct history_event){ .kind = HISTORY_ALIVE });
			alive_at_ms = cli_now_ms() + ALIVE_MS;
		}
		flush_history(child);
	}
	if (recv(child->channel, &timeout_ms, sizeof(timeout_ms), 0) != sizeof(timeout_ms))
		_exit(CLI_FAILED);
	return timeout_ms;
}

static void await_done_tasks(struct child *child, int first, int64_t deadline_ms)
{
	for (int i = first; i < child->n_tasks; i++)
		while (!child->tasks[i].is_done && cli_now_ms() < deadline_ms) {
			cli_sleep_ms(POLL_MS);
			flush_history(child);
		}
}

void workload_run_child(struct workload_run *run, int channel)
{
	struct child child = { .run = run, .channel = channel };
	int64_t timeout_ms;
	int n_players;

	pthread_mutex_init(&run->lock, NULL);
	if (!(run->history = history_open_writer(run->conf.history_path)))
		exit_child(&child, CLI_FAILED, "cannot open the history: ", strerror(errno));
	start_tasks(&child);
	await_ready_tasks(&child);
	send_report(&child, CLI_OK, "", "");
	timeout_ms = await_finish_request(&child);
	run->read_by_ms = cli_now_ms() + timeout_ms;
	run->stop_by_ms = cli_now_ms() + i64_min(timeout_ms / 3, DRAIN_MS);
	await_done_tasks(&child, 0, run->stop_by_ms + i64_min(timeout_ms / 3, CLOSE_MS));
	n_players = child.n_tasks;
	for (enum workload_topic_id id = 0; id < WORKLOAD_TOPIC_DELETED; id++)
		if (run->topics[id].name[0])
			start_task(&child,
				   &(struct role){ .name = "final-reader",
						   .topic = id,
						   .play = workload_play_final_reader },
				   0);
	await_done_tasks(&child, n_players, run->read_by_ms + CLOSE_MS);
	pthread_mutex_lock(&run->lock);
	if (!history_close_writer(run->history))
		exit_child(&child, CLI_FAILED, "cannot write the history; is its disk full?", "");
	exit_child(&child, CLI_OK, "", "");
}
