/* workload_deletion.c - creates, fills, reads and deletes a topic, again and again.
 *
 * Records of a deleted topic must not show up in a new one of the same name.  Requests name a
 * topic without its id, so one that arrives late acts on the new topic on any cluster: whenever a
 * request had no result, the next topic gets another name. */
#include "controller/cli/chaos/workload/workload_admin.h"
#include "controller/cli/chaos/workload/workload_tasks.h"

#include <stdio.h>

#define STEP_MS 20000  /* for the results of the records, and for reading them */
#define FORGET_MS 5000 /* for all brokers to learn of a deletion */

struct deleter {
	struct workload_task *task;
	struct workload_admin admin;
	const struct rd_kafka_metadata *cluster; /* the brokers when the run began */
	bool is_name_unsafe;
};

/* `done` is the error of a retry whose first attempt has taken effect. */
static bool check_result(struct deleter *d, rd_kafka_resp_err_t e, rd_kafka_resp_err_t done)
{
	if (!e)
		return true;
	d->is_name_unsafe = true;
	workload_note_error(d->task, e, d->admin.message);
	workload_pause(d->task, WORKLOAD_RETRY_MS);
	return e == done;
}

static bool create_topic(struct deleter *d)
{
	struct workload_task *task = d->task;
	rd_kafka_resp_err_t e =
		workload_create_topic(&d->admin, &task->run->conf, task->topic->name, TOPIC_PLAIN);

	return check_result(d, e, RD_KAFKA_RESP_ERR_NO_ERROR);
}

static void delete_topic(struct deleter *d)
{
	while (!check_result(d, workload_delete_topic(&d->admin, d->task->topic->name),
			     RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) &&
	       !workload_is_stopping(d->task))
		continue;
}

static void fill_topic(struct deleter *d)
{
	struct workload_task *task = d->task;
	int64_t until_ms = cli_now_ms() + 1000 + (int64_t)prng_below(&task->prng, 3000);
	struct workload_client producer;

	workload_open_producer(&producer, task, task->topic, NULL);
	while (cli_now_ms() < until_ms && !producer.has_failed && !workload_is_stopping(task))
		workload_send_burst(&producer, 0);
	if (!workload_await_results(&producer, cli_now_ms() + STEP_MS) || producer.had_slow_send)
		d->is_name_unsafe = true;
	workload_close_producer(&producer);
}

/* Brokers that still have the old topic would accept records that are meant for the new one. */
static void await_deletion(struct deleter *d)
{
	int64_t deadline_ms = cli_now_ms() + FORGET_MS;

	for (int i = 0; i < d->cluster->broker_cnt; i++)
		while (!d->is_name_unsafe && !workload_is_stopping(d->task) &&
		       workload_broker_has_topic(&d->admin, d->cluster->brokers[i].id,
						 d->task->topic->name)) {
			d->is_name_unsafe = cli_now_ms() >= deadline_ms;
			workload_pause(d->task, WORKLOAD_TICK_MS);
		}
}

static void use_topic(struct deleter *d)
{
	struct workload_task *task = d->task;
	struct workload_run *run = task->run;
	struct workload_topic *topic = task->topic;

	workload_record_topic(run, topic);
	memset(topic->acknowledged_ends, 0, (size_t)run->conf.partitions * sizeof(int64_t));
	fill_topic(d);
	workload_read_topic(task, cli_now_ms() + STEP_MS, false);
	workload_record_event(
		run, (struct history_event){ .kind = HISTORY_DELETE, .topic = topic->number });
	topic->number++;
}

void workload_play_deleter(struct workload_task *task)
{
	struct deleter d = { .task = task, .is_name_unsafe = true };
	struct workload_client client = { .task = task };
	int n_names = 0;

	workload_open_client(&client, RD_KAFKA_PRODUCER, rd_kafka_conf_dup(task->run->client_conf),
			     0);
	d.admin =
		(struct workload_admin){ .kafka = client.kafka, .timeout_ms = WORKLOAD_REQUEST_MS };
	while (rd_kafka_metadata(client.kafka, 0, NULL, &d.cluster, WORKLOAD_REQUEST_MS) &&
	       !workload_is_stopping(task))
		workload_pause(task, WORKLOAD_RETRY_MS);
	while (!workload_is_stopping(task)) {
		if (d.is_name_unsafe)
			snprintf(task->topic->name, sizeof(task->topic->name), "%s-deleted-%d",
				 task->run->unique_prefix, ++n_names);
		d.is_name_unsafe = false;
		if (create_topic(&d))
			use_topic(&d);
		delete_topic(&d);
		await_deletion(&d);
		rd_kafka_poll(client.kafka, 0);
	}
	if (d.cluster)
		rd_kafka_metadata_destroy(d.cluster);
	workload_close_client(&client);
}
