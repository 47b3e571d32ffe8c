/* consume_group.c - `weir topics consume --group`: assignments and commits.
 *
 * librdkafka's automatic commits are off, because they include records that were not printed. */
#include "controller/cli/base/out.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/records/consume.h"
#include "controller/cli/records/stop_signal.h"

#include <errno.h>
#include <stdio.h>

#define RETRY_MS 100
#define READER_MS 1000         /* the wait for the reader of a pipe before a commit */
#define FAILING_COMMIT_MS 5000 /* the wait for a commit after another error */
#define LEAVE_MS 5000 /* then the group notices by the closed connection, or the session's end */
#define LEAVE_POLL_MS 5

/* ---- commits --------------------------------------------------------------------------------- */

static rd_kafka_topic_partition_list_t *list_uncommitted(const struct consume *c)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);

	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++) {
		for (int32_t id = 0; id < t->cap && !t->is_replaced; id++) {
			const struct consume_partition *p = t->partitions[id];

			if (p && p->is_assigned && !p->is_stale && p->position != p->committed)
				rd_kafka_topic_partition_list_add(list, t->about.name, id)->offset =
					p->position;
		}
	}
	return list;
}

/* Waits on a queue of its own, because rd_kafka_commit has no timeout. */
static rd_kafka_resp_err_t
send_commit(struct consume *c, const rd_kafka_topic_partition_list_t *list, int64_t timeout_ms)
{
	rd_kafka_queue_t *queue = rd_kafka_queue_new(c->client);
	rd_kafka_resp_err_t e = rd_kafka_commit_queue(c->client, list, queue, NULL, NULL);
	rd_kafka_event_t *event = e ? NULL : rd_kafka_queue_poll(queue, (int)timeout_ms);
	const rd_kafka_topic_partition_list_t *result = NULL;

	if (!e)
		e = event ? rd_kafka_event_error(event) : RD_KAFKA_RESP_ERR__TIMED_OUT;
	if (!e)
		result = rd_kafka_event_topic_partition_list(event);
	for (int i = 0; result && i < result->cnt; i++) {
		const rd_kafka_topic_partition_t *one = &result->elems[i];

		if (one->err)
			e = one->err;
		else
			consume_range_get_partition(c, one->topic, one->partition)->committed =
				one->offset;
	}
	rd_kafka_event_destroy(event);
	rd_kafka_queue_destroy(queue);
	return e;
}

/* In a log that has replaced the one that was read, the positions would skip records. */
static rd_kafka_topic_partition_list_t *list_checked_positions(struct consume *c)
{
	rd_kafka_topic_partition_list_t *list = list_uncommitted(c);

	if (!list->cnt)
		return list;
	rd_kafka_topic_partition_list_destroy(list);
	consume_watch_check(c);
	return list_uncommitted(c);
}

static rd_kafka_resp_err_t commit_positions(struct consume *c)
{
	rd_kafka_resp_err_t e = RD_KAFKA_RESP_ERR_NO_ERROR;
	rd_kafka_topic_partition_list_t *list;
	int64_t deadline_ms;

	if (c->sink && c->sink->is_dry)
		return e;
	list = list_checked_positions(c);
	deadline_ms = cli_now_ms() + (c->code ? FAILING_COMMIT_MS : c->cli->timeout_ms);
	while (list->cnt && (e = send_commit(c, list, i64_max(deadline_ms - cli_now_ms(), 1))) &&
	       record_client_is_transient(e) && cli_now_ms() + RETRY_MS < deadline_ms)
		cli_sleep_ms(RETRY_MS);
	/* Otherwise repeated commits would keep the command from reaching its --timeout. */
	if (e && record_client_is_transient(e))
		c->idle_ms += c->cli->timeout_ms;
	rd_kafka_topic_partition_list_destroy(list);
	return e;
}

static int fail_commit(struct consume *c, rd_kafka_resp_err_t e)
{
	return rdkafka_fail(c->cli, e, "cannot commit, so group %s will read some records again",
			    c->group);
}

static void warn_of_commit(struct consume *c, rd_kafka_resp_err_t e)
{
	fprintf(stderr, "warning: cannot commit, so group %s may read some records again: %s\n",
		text_of_user(c->cli, c->group), rd_kafka_err2str(e));
}

void consume_group_commit(struct consume *c)
{
	rd_kafka_resp_err_t e = commit_positions(c);

	if (e == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED ||
	    e == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
		c->code = fail_commit(c, e);
}

/* ---- assignments ----------------------------------------------------------------------------- */

/* Handles both protocols, because --property may choose an incremental one. */
static void apply_assignment(struct consume *c, bool is_assign,
			     const rd_kafka_topic_partition_list_t *list)
{
	const char *protocol = rd_kafka_rebalance_protocol(c->client);
	rd_kafka_resp_err_t e;

	if (protocol && strcmp(protocol, "COOPERATIVE") == 0) {
		rd_kafka_error_t *error = is_assign
						  ? rd_kafka_incremental_assign(c->client, list)
						  : rd_kafka_incremental_unassign(c->client, list);

		e = rd_kafka_error_code(error);
		rd_kafka_error_destroy(error);
	} else {
		e = rd_kafka_assign(c->client, is_assign ? list : NULL);
	}
	if (e && !c->code && !c->is_closing)
		c->code = rdkafka_fail(c->cli, e, "apply the assignment of group %s", c->group);
}

/* A partition that was ours before continues after what was printed, even if that commit failed. */
static void load_committed(struct consume *c, const rd_kafka_topic_partition_list_t *list)
{
	rd_kafka_topic_partition_list_t *found =
		consume_range_look_up(c, rd_kafka_committed, list, RD_KAFKA_OFFSET_INVALID);
	bool overrides_from = false;

	for (int i = 0; found && i < found->cnt; i++) {
		const rd_kafka_topic_partition_t *one = &found->elems[i];
		struct consume_partition *p =
			consume_range_get_partition(c, one->topic, one->partition);

		if (!p)
			continue;
		overrides_from |= p->position < 0 && one->offset >= 0;
		p->committed = i64_max(one->offset, -1);
		p->position = i64_max(p->position, p->committed);
	}
	if (overrides_from && cli_switch(c->cli, "from"))
		fputs("note: the group continues at its committed offsets, not at --from; weir "
		      "groups reset-offsets moves them\n",
		      stderr);
	if (found)
		rd_kafka_topic_partition_list_destroy(found);
}

static void take_partitions(struct consume *c, rd_kafka_topic_partition_list_t *list)
{
	bool is_started = !c->is_closing && list->cnt;

	if (is_started) {
		load_committed(c, list);
		is_started = consume_range_start(c, list) == CLI_OK;
		rd_kafka_resume_partitions(c->client, list); /* a pause outlasts an assignment */
	}
	apply_assignment(c, true, list);
	for (int i = 0; is_started && i < list->cnt; i++) {
		struct consume_partition *p = consume_range_get_partition(c, list->elems[i].topic,
									  list->elems[i].partition);

		if (p)
			p->is_assigned = true;
		if (p && !p->is_reading)
			consume_range_pause(c, p);
	}
	if (!list->cnt && !c->n_reading && !c->is_closing)
		fputs("note: the group's other members have all the partitions\n", stderr);
	c->has_assignment = true;
}

static void give_up_partitions(struct consume *c, const rd_kafka_topic_partition_list_t *list)
{
	rd_kafka_resp_err_t e;

	if (!c->is_closing) {
		record_output_drain(&c->printer.output, READER_MS);
		if ((e = commit_positions(c)))
			warn_of_commit(c, e);
	}
	for (int i = 0; i < list->cnt; i++) {
		struct consume_partition *p = consume_range_get_partition(c, list->elems[i].topic,
									  list->elems[i].partition);

		if (p) {
			p->is_assigned = false;
			consume_range_stop(c, p);
		}
	}
	apply_assignment(c, false, list);
	c->has_assignment = false;
}

void consume_group_on_rebalance(rd_kafka_t *client, rd_kafka_resp_err_t event,
				rd_kafka_topic_partition_list_t *list, void *opaque)
{
	struct consume *c = opaque;

	(void)client;
	if (event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS)
		take_partitions(c, list);
	else
		give_up_partitions(c, list);
	c->idle_ms = 0;
}

/* The first commit shows, before the sink takes a record, that the progress can be stored. */
static int take_all_partitions(struct consume *c)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
	rd_kafka_resp_err_t e;

	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		rd_kafka_topic_partition_list_add_range(list, t->about.name, 0,
							t->about.n_partitions - 1);
	take_partitions(c, list);
	for (int i = 0; i < list->cnt; i++)
		consume_range_get_partition(c, list->elems[i].topic, list->elems[i].partition)
			->committed = -1;
	rd_kafka_topic_partition_list_destroy(list);
	e = c->code ? RD_KAFKA_RESP_ERR_NO_ERROR : commit_positions(c);
	if (e)
		c->code = rdkafka_fail(
			c->cli, e,
			"store the progress in %s, which must be a consumer group without members",
			c->group);
	if (e == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
		permission_note_print(c->cli, "read", "topics", c->topics->about.name);
	else if (c->code == CLI_DENIED)
		permission_note_print(c->cli, "read", "groups", c->group);
	return c->code;
}

int consume_group_join(struct consume *c)
{
	rd_kafka_topic_partition_list_t *names;
	rd_kafka_resp_err_t e;

	if (c->sink)
		return take_all_partitions(c);
	names = rd_kafka_topic_partition_list_new(c->n_topics);
	for (int i = 0; i < c->n_topics; i++)
		rd_kafka_topic_partition_list_add(names, c->topics[i].about.name,
						  RD_KAFKA_PARTITION_UA);
	e = rd_kafka_subscribe(c->client, names);
	rd_kafka_topic_partition_list_destroy(names);
	return e ? rdkafka_fail(c->cli, e, "join group %s", c->group) : CLI_OK;
}

void consume_group_await_reader(struct consume *c)
{
	struct record_output *output = &c->printer.output;

	while (!record_output_drain(output, READER_MS) && !output->error && !c->code) {
		if (!stop_signal_get()) {
			consume_group_commit(c);
			continue;
		}
		if (!c->follows) /* a signal is the normal end of --follow */
			output->error = EINTR;
		return;
	}
}

/* rd_kafka_consumer_close has no timeout, and waits for as long as the coordinator hangs. */
static void close_consumer(struct consume *c)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(c->cli->timeout_ms, LEAVE_MS);
	rd_kafka_queue_t *queue = rd_kafka_queue_new(c->client);
	rd_kafka_error_t *error = rd_kafka_consumer_close_queue(c->client, queue);

	while (!error && !rd_kafka_consumer_closed(c->client) && cli_now_ms() < deadline_ms) {
		rd_kafka_message_t *m = rd_kafka_consume_queue(queue, LEAVE_POLL_MS);

		if (m)
			rd_kafka_message_destroy(m);
	}
	rd_kafka_error_destroy(error);
	rd_kafka_queue_destroy(queue);
}

void consume_group_leave(struct consume *c)
{
	rd_kafka_resp_err_t e;

	record_output_flush(&c->printer.output);
	e = commit_positions(c);
	c->is_closing = true;
	if (e && !c->code)
		c->code = fail_commit(c, e);
	else if (e && c->code != CLI_DENIED)
		warn_of_commit(c, e);
	/* Leaving would wait for the commit that an unreachable coordinator has not answered. */
	if (!record_client_is_transient(e))
		close_consumer(c);
}
