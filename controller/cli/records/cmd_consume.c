/* cmd_consume.c - weir topics consume: prints a range of the records of topics.
 *
 * Without --follow, each partition's range ends at an offset that is fixed before the reading.  No
 * record need have the offset before it, because of transaction markers and compaction: a later
 * record, or the end of the partition, also ends the range.
 *
 * Without --group it uses librdkafka's simple consumer, which needs no coordinator and no ACL on a
 * group. */
#include "controller/cli/base/out.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/commands.h"
#include "controller/cli/records/consume.h"
#include "controller/cli/records/consume_share.h"
#include "controller/cli/records/stop_signal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define POLL_MS 100
#define COMMIT_EVERY_MS 1000
#define CHECK_EVERY_MS 2000
#define CHECK_TIMEOUT_MS 500
#define FLUSH_EVERY_MESSAGES 16384 /* for records that print few bytes or none */
#define PARTITION_FLAG_MAX 1024
#define QUEUE_BACKOFF_VERSION 0x02020000 /* of librdkafka: it has fetch.queue.backoff.ms */
#define FULL_QUEUE_MESSAGES 50000        /* half of queued.min.messages */
#define FULL_QUEUE_BYTES (16 << 20)      /* half of queued.max.messages.kbytes */
#define WAKE_MS 5
#define STALL_MS 5000

struct consume_printer {
	struct consume state;
	rd_kafka_queue_t *queue; /* of the simple consumer */
	int32_t chosen[PARTITION_FLAG_MAX];
	int n_chosen; /* 0: all partitions */
	const char *isolation;
	int64_t commit_at_ms, check_at_ms;
	size_t burst_messages, burst_bytes; /* since the queue was last empty */
	bool has_warned;                    /* of the current outage */
};

/* ---- flags ----------------------------------------------------------------------------------- */

static int read_flags(struct consume_printer *r)
{
	struct consume *c = &r->state;
	struct cli *cli = c->cli;
	const char *list;
	int code, n;

	c->group = c->sink ? c->sink->group : cli_flag(cli, "group");
	c->follows = cli_switch(cli, "follow");
	r->isolation = cli_flag(cli, "isolation-level");
	if (!r->isolation)
		r->isolation = "read_committed";
	if (strcmp(r->isolation, "read_committed") != 0 &&
	    strcmp(r->isolation, "read_uncommitted") != 0)
		return cli_fail(cli, CLI_USAGE,
				"--isolation-level %s: use read_committed or read_uncommitted",
				r->isolation);
	if (cli_switch(cli, "acknowledge"))
		return cli_fail(
			cli, CLI_USAGE,
			"--acknowledge needs --share: only share groups acknowledge records");
	if (c->group && !*c->group)
		return cli_fail(cli, CLI_USAGE, "--group must not be empty");
	if (c->group && cli_switch(cli, "partition"))
		return cli_fail(
			cli, CLI_USAGE,
			"give either --group or --partition: a group assigns the partitions");
	for (int i = 0; (list = cli_flag_at(cli, "partition", i)); i++) {
		if (!cli_ids_arg(cli, list, r->chosen + r->n_chosen,
				 PARTITION_FLAG_MAX - r->n_chosen, &n))
			return CLI_USAGE;
		r->n_chosen += n;
	}
	code = consume_range_read_flags(c);
	if (!code && c->sink)
		return cli_number(cli, "count", INT64_MAX, &c->printer.count_max) ? CLI_OK
										  : CLI_USAGE;
	return code ? code : record_printer_read_flags(&c->printer);
}

/* ---- the client ------------------------------------------------------------------------------ */

/* librdkafka keeps retrying, and --follow has no timeout: an outage must not look like silence. */
static void on_client_error(rd_kafka_t *client, int error, const char *reason, void *opaque)
{
	struct consume_printer *r = CONTAINER_OF(opaque, struct consume_printer, state);
	struct consume *c = opaque;

	if (c->code || c->is_closing)
		return;
	if (error == RD_KAFKA_RESP_ERR__FATAL) {
		c->code = rdkafka_fail(c->cli, rd_kafka_fatal_error(client, NULL, 0), "%s", reason);
	} else if (!r->has_warned && (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
				      error == RD_KAFKA_RESP_ERR__AUTHENTICATION)) {
		fprintf(stderr, "warning: %s; retrying\n", text_of_user(c->cli, reason));
		r->has_warned = true;
	}
}

static int open_client(struct consume_printer *r)
{
	struct consume *c = &r->state;
	const struct record_property properties[] = {
		{ "group.id", c->group, true },
		{ "isolation.level", r->isolation, true },
		{ "enable.auto.commit", "false", true },
		{ "enable.auto.offset.store", "false", true },
		{ "enable.partition.eof", "true", true },
		{ "auto.offset.reset", "error", true }, /* never skip records in silence */
		{ "check.crcs", "true", false },
		/* These bound the memory; a single larger batch still arrives. */
		{ "fetch.max.bytes", "4194304", false },
		{ "queued.max.messages.kbytes", "32768", false },
		/* The end of a partition is reported only after a fetch has waited this long. */
		{ "fetch.wait.max.ms", c->follows ? "500" : "10", false },
		{ "socket.nagle.disable", "true", false },
	};
	rd_kafka_conf_t *conf = record_client_new_conf(c->cli, properties, ARRAY_LEN(properties));

	if (!conf)
		return CLI_USAGE;
	/* Otherwise a full queue stops fetching for a second.  Unknown before librdkafka 2.2. */
	rd_kafka_conf_set(conf, "fetch.queue.backoff.ms", "10", NULL, 0);
	rd_kafka_conf_set_opaque(conf, c);
	rd_kafka_conf_set_error_cb(conf, on_client_error);
	if (c->group)
		rd_kafka_conf_set_rebalance_cb(conf, consume_group_on_rebalance);
	c->client = rdkafka_new_client(c->cli, RD_KAFKA_CONSUMER, conf);
	return c->client ? CLI_OK : CLI_USAGE;
}

static int open_topics(struct consume *c)
{
	struct cli *cli = c->cli;
	int code = CLI_OK;

	c->topics = arena_must(&cli->mem, (size_t)cli->n_args * sizeof(*c->topics));
	for (int i = 0; i < cli->n_args && !code; i++) {
		int first = 0;

		while (strcmp(cli->args[first], cli->args[i]) != 0)
			first++;
		if (first == i)
			code = record_client_open_topic(cli, c->client, cli->args[i],
							&c->topics[c->n_topics++].about);
	}
	return code;
}

static int list_chosen_partitions(const struct consume_printer *r, const struct record_topic *t,
				  rd_kafka_topic_partition_list_t *list)
{
	for (int i = 0; i < r->n_chosen; i++)
		if (r->chosen[i] >= t->n_partitions)
			return cli_fail(r->state.cli, CLI_MISSING,
					"there is no partition %s-%d; the last is %d", t->name,
					r->chosen[i], t->n_partitions - 1);
	for (int32_t id = 0; id < t->n_partitions; id++) {
		bool is_chosen = r->n_chosen == 0;

		for (int i = 0; i < r->n_chosen; i++)
			is_chosen |= r->chosen[i] == id;
		if (is_chosen)
			rd_kafka_topic_partition_list_add(list, t->name, id);
	}
	return CLI_OK;
}

static int start_fetching(struct consume_printer *r, rd_kafka_topic_partition_list_t *list)
{
	struct consume *c = &r->state;
	int code = consume_range_start(c, list);

	for (int i = 0; i < list->cnt && !code; i++) {
		struct consume_partition *p = consume_range_get_partition(c, list->elems[i].topic,
									  list->elems[i].partition);

		if (!p->is_reading)
			continue;
		if (rd_kafka_consume_start_queue(p->topic->handle, p->id, p->position, r->queue))
			code = rdkafka_fail(c->cli, rd_kafka_last_error(), "read %s-%d",
					    p->topic->name, p->id);
		p->is_assigned = !code;
	}
	return code;
}

static int start_simple_consumer(struct consume_printer *r)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
	struct consume *c = &r->state;
	int code = CLI_OK;

	r->queue = rd_kafka_queue_new(c->client);
	for (int i = 0; i < c->n_topics && !code; i++)
		code = list_chosen_partitions(r, &c->topics[i].about, list);
	if (!code)
		code = start_fetching(r, list);
	rd_kafka_topic_partition_list_destroy(list);
	c->has_assignment = true;
	return code;
}

static int follow_new_partitions(struct consume_printer *r, const struct record_topic *t,
				 int32_t first)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
	int code;

	for (int32_t id = first; id < t->n_partitions; id++) {
		consume_range_get_partition(&r->state, t->name, id)->position = 0;
		rd_kafka_topic_partition_list_add(list, t->name, id);
	}
	code = start_fetching(r, list);
	rd_kafka_topic_partition_list_destroy(list);
	return code;
}

/* librdkafka reports neither a deleted topic nor, outside a group, a new partition.  One response
 * without the topic proves nothing, because a broker that has just started may not know it yet. */
static void check_topics(struct consume_printer *r)
{
	struct consume *c = &r->state;

	for (struct consume_topic *t = c->topics; t < c->topics + c->n_topics && !c->code; t++) {
		int32_t known = t->about.n_partitions;
		rd_kafka_resp_err_t e =
			record_client_describe_topic(c->client, &t->about, CHECK_TIMEOUT_MS);

		if (record_client_is_transient(e))
			return;
		if (e == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART && t->was_missing)
			c->code = cli_fail(c->cli, CLI_MISSING, "topic %s was deleted",
					   t->about.name);
		else if (t->about.n_partitions > known && c->follows && !c->group && !r->n_chosen)
			c->code = follow_new_partitions(r, &t->about, known);
		t->was_missing = e == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
	}
}

static void close_client(struct consume_printer *r)
{
	struct consume *c = &r->state;

	c->is_closing = true;
	consume_watch_stop(c);
	for (const struct consume_topic *t = c->topics; t && t < c->topics + c->n_topics; t++) {
		for (int32_t id = 0; r->queue && id < t->cap; id++)
			if (t->partitions[id] && t->partitions[id]->is_assigned)
				rd_kafka_consume_stop(t->about.handle, id);
		if (t->about.handle)
			rd_kafka_topic_destroy(t->about.handle);
	}
	if (r->queue)
		rd_kafka_queue_destroy(r->queue);
	if (c->client)
		rd_kafka_destroy_flags(c->client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
}

/* ---- records --------------------------------------------------------------------------------- */

static void pass_record(struct consume *c, struct consume_partition *p, const rd_kafka_message_t *m)
{
	struct topic_record record;
	rd_kafka_resp_err_t e = record_client_view_message(m, &c->printer.headers, &record);

	if (e)
		c->code = rdkafka_fail(c->cli, e, "read the headers of %s-%d offset %" PRId64,
				       p->topic->name, p->id, m->offset);
	else if (!c->sink)
		record_printer_add(&c->printer, &record);
	else if (!(c->code = c->sink->take(c->sink->arg, &record)))
		c->printer.count++;
}

/* Everything before `offset` has been printed, or does not exist. */
static void advance_partition(struct consume *c, struct consume_partition *p, int64_t offset)
{
	if (offset <= p->from)
		return;
	p->from = i64_min(offset, p->until);
	if (c->sink)
		p->position = p->from;
	else if (c->group)
		record_output_mark(&c->printer.output, &p->position, p->from);
	if (p->from < p->until)
		return;
	consume_range_stop(c, p);
	if (c->n_reading)
		consume_range_pause(c, p);
}

static void handle_error(struct consume *c, struct consume_partition *p,
			 const rd_kafka_message_t *m)
{
	rd_kafka_resp_err_t e = m->err;

	if (record_client_is_transient(e) || e == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED)
		return;
	if (e == RD_KAFKA_RESP_ERR__FATAL)
		e = rd_kafka_fatal_error(c->client, NULL, 0);
	if (p && e == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET)
		p->is_stale = true;
	if (p && p->is_stale)
		c->code = cli_fail(c->cli, CLI_FAILED,
				   "%s-%d was truncated, or unread records were deleted: "
				   "cannot continue at offset %" PRId64,
				   p->topic->name, p->id, p->from);
	else if (p)
		c->code = rdkafka_fail(c->cli, e, "read %s-%d at offset %" PRId64, p->topic->name,
				       p->id, p->from);
	else if (m->rkt || !c->group)
		c->code = rdkafka_fail(c->cli, e, "read %s",
				       m->rkt ? rd_kafka_topic_name(m->rkt) : "records");
	else
		c->code = rdkafka_fail(c->cli, e, "join group %s%s", c->group,
				       e == RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL
					       ? " (a share group needs --share)"
					       : "");
	if (m->rkt)
		record_client_note_refusal(c->cli, e, "read", rd_kafka_topic_name(m->rkt));
	if (c->group && e == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
		permission_note_print(c->cli, "read", "groups", c->group);
}

static void handle_message(struct consume_printer *r, const rd_kafka_message_t *m)
{
	struct consume *c = &r->state;
	struct consume_partition *p =
		m->rkt ? consume_range_get_partition(c, rd_kafka_topic_name(m->rkt), m->partition)
		       : NULL;

	if (c->code || (p && p->is_assigned && !p->is_reading))
		return;
	if (m->err && m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
		handle_error(c, p, m);
		return;
	}
	if (!p || !p->is_reading)
		return;
	c->idle_ms = 0;
	r->has_warned = false;
	if (!m->err)
		consume_watch_note_record(c, p, m);
	if (!m->err && !c->code && m->offset >= p->from && m->offset < p->until)
		pass_record(c, p, m);
	if (!c->code)
		advance_partition(c, p, m->err ? m->offset : m->offset + 1);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static int fail_stalled(const struct consume *c)
{
	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		for (int32_t id = 0; id < t->cap; id++)
			if (t->partitions[id] && t->partitions[id]->is_reading)
				return cli_fail(c->cli, CLI_UNREACHABLE,
						"%s-%d: no record after offset %" PRId64
						" within --timeout; see weir topics describe %s, "
						"or raise it on a slow link",
						t->about.name, id, t->partitions[id]->from,
						t->about.name);
	if (c->printer.count > 0)
		return cli_fail(c->cli, CLI_UNREACHABLE,
				"group %s took its partitions back, and assigned none within "
				"--timeout; check the connection, and see weir groups members %s",
				c->group, c->group);
	return cli_fail(c->cli, CLI_UNREACHABLE,
			"group %s assigned no partitions within --timeout; it may be waiting for a "
			"member that was killed: see weir groups members %s",
			c->group, c->group);
}

static rd_kafka_message_t *poll_message(struct consume_printer *r, int wait_ms)
{
	return r->queue ? rd_kafka_consume_queue(r->queue, wait_ms)
			: rd_kafka_consumer_poll(r->state.client, wait_ms);
}

/* Before librdkafka 2.2, a broker's thread that finds the queue full sleeps for up to a second,
 * however soon the queue is drained.  Any request wakes it; the response is not needed. */
static void wake_fetchers(const struct consume *c)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);

	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		for (int32_t id = 0; id < t->cap; id++)
			if (t->partitions[id] && t->partitions[id]->is_reading)
				rd_kafka_topic_partition_list_add(list, t->about.name, id)->offset =
					RD_KAFKA_OFFSET_END;
	(void)rd_kafka_offsets_for_times(c->client, list, WAKE_MS);
	rd_kafka_topic_partition_list_destroy(list);
}

static rd_kafka_message_t *take_queued_message(struct consume_printer *r)
{
	rd_kafka_message_t *m = poll_message(r, 0);

	if (!m &&
	    (r->burst_messages >= FULL_QUEUE_MESSAGES || r->burst_bytes >= FULL_QUEUE_BYTES) &&
	    rd_kafka_version() < QUEUE_BACKOFF_VERSION)
		wake_fetchers(&r->state);
	r->burst_messages = m ? r->burst_messages + 1 : 0;
	r->burst_bytes = m ? r->burst_bytes + m->len : 0;
	return m;
}

/* Only this wait and failed commits count towards --timeout, not a slow reader of the output. */
static rd_kafka_message_t *wait_for_message(struct consume_printer *r)
{
	struct consume *c = &r->state;
	int64_t began_ms = cli_now_ms(), stall_ms = i64_min(STALL_MS, c->cli->timeout_ms);
	bool was_stalled = c->idle_ms >= stall_ms;
	rd_kafka_message_t *m = poll_message(r, POLL_MS);

	c->idle_ms += i64_min(cli_now_ms() - began_ms, POLL_MS);
	if (!m && !was_stalled && c->idle_ms >= stall_ms)
		consume_watch_explain_stall(c);
	if (!m && record_output_is_closed(&c->printer.output))
		c->printer.output.error = EPIPE;
	else if (!m && !c->follows && !c->code && c->idle_ms > i64_max(c->cli->timeout_ms, POLL_MS))
		c->code = fail_stalled(c);
	return m;
}

static void do_periodic_work(struct consume_printer *r)
{
	struct consume *c = &r->state;

	record_output_flush(&c->printer.output);
	rd_kafka_poll(c->client, 0); /* for on_client_error */
	if (c->group && cli_now_ms() >= r->commit_at_ms) {
		consume_group_commit(c);
		r->commit_at_ms = cli_now_ms() + COMMIT_EVERY_MS;
	}
}

/* This runs between the arrival of a message and its use, because the process may have been
 * stopped or blocked for any time before. */
static void check_if_due(struct consume_printer *r)
{
	if (r->state.code || cli_now_ms() < r->check_at_ms)
		return;
	consume_watch_check(&r->state);
	check_topics(r);
	r->check_at_ms = cli_now_ms() + CHECK_EVERY_MS;
}

static bool is_complete(const struct consume_printer *r)
{
	const struct consume *c = &r->state;

	return c->printer.count == c->printer.count_max ||
	       (!c->follows && c->has_assignment && !c->n_reading);
}

static bool is_finished(const struct consume_printer *r)
{
	return is_complete(r) || r->state.code || r->state.printer.output.error ||
	       stop_signal_get();
}

static void print_records(struct consume_printer *r)
{
	struct consume *c = &r->state;

	r->check_at_ms = cli_now_ms() + CHECK_EVERY_MS;
	if (!c->sink)
		record_printer_begin(&c->printer);
	for (uint64_t n = 1; !is_finished(r); n++) {
		rd_kafka_message_t *m = take_queued_message(r);

		if (!m || c->sink || record_output_is_full(&c->printer.output) ||
		    n % FLUSH_EVERY_MESSAGES == 0)
			do_periodic_work(r);
		if (!m && !is_finished(r))
			m = wait_for_message(r);
		check_if_due(r);
		if (m) {
			handle_message(r, m);
			rd_kafka_message_destroy(m);
		}
	}
	if (!c->sink)
		record_printer_end(&c->printer);
}

static void explain_missing_records(struct consume_printer *r)
{
	struct consume *c = &r->state;

	if (c->code || c->printer.output.error || c->follows || !is_complete(r) ||
	    c->printer.count == c->printer.count_max)
		return;
	if (c->printer.count == 0 && c->has_nonempty_range && !c->group &&
	    !c->printer.search.text.n)
		fputs("note: no record has these offsets: transaction markers, aborted records and "
		      "compacted ones use offsets too\n",
		      stderr);
	if (strcmp(r->isolation, "read_committed") == 0)
		consume_range_note_transactions(c);
}

/* Without a sink, it prints the records. */
int consume_sink_run(struct cli *cli, const struct consume_sink *sink, int *ending_signal)
{
	struct consume_printer r = { .state = { .cli = cli, .sink = sink } };
	struct consume *c = &r.state;
	int code;

	record_printer_init(&c->printer, cli);
	if (!(code = read_flags(&r)) && !(code = bootstrap_check_cluster(cli, NULL)) &&
	    !(code = record_printer_open_registry(&c->printer)) && !(code = open_client(&r)) &&
	    !(code = open_topics(c)) && !(code = consume_watch_start(c)) &&
	    !(code = c->group ? consume_group_join(c) : start_simple_consumer(&r))) {
		stop_signal_catch();
		print_records(&r);
		if (c->group)
			consume_group_await_reader(c);
		else if (!c->code && is_complete(&r)) /* a group checks before it commits */
			consume_watch_check(c);
		*ending_signal = record_printer_choose_ending(
			&c->printer, c->follows || is_complete(&r), &c->code);
		if (c->group)
			consume_group_leave(c);
		explain_missing_records(&r);
		code = c->code;
	}
	if (code == CLI_UNREACHABLE && c->client)
		record_client_name_silent(cli);
	close_client(&r);
	record_printer_fini(&c->printer);
	if (code)
		*ending_signal = 0;
	return code;
}

int cmd_topics_consume(struct cli *cli)
{
	int code, ending_signal = 0;

	if (cli_switch(cli, "share"))
		return consume_share_run(cli);
	code = consume_sink_run(cli, NULL, &ending_signal);
	stop_signal_finish(ending_signal);
	return code;
}
