/* consume_share.c - `weir topics consume --share`: prints the records of a share group.
 *
 * A record is acknowledged when it has reached the reader (record_output.h), and its lock is
 * renewed until then.  Every acquisition uses up one of a record's deliveries, and keeps it from
 * the other members.  So the command fetches only after the reader has taken everything, about as
 * much as the reader takes in a moment, and never more than --count allows. */
#include "controller/cli/records/consume_share.h"

#include "controller/cli/base/out.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/client/rdkafka_client.h"
#include "controller/cli/client/share/share_admin.h"
#include "controller/cli/client/share/share_consumer.h"
#include "controller/cli/local/local.h"
#include "controller/cli/records/record_printer.h"
#include "controller/cli/records/stop_signal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define POLL_MS 50
#define METADATA_MS 2000
#define REQUEST_MS_MIN 1000
#define FOLLOW_WAIT_MS 500
#define DRAIN_WAIT_MS 100
#define FETCH_RECORDS_MAX 500
#define FETCH_GROWTH 4
#define READ_MS 200    /* the time that the reader should need for one fetch */
#define LINGER_MS 3000 /* for records that the group has not finished, but does not deliver */
#define BACKLOG_MS 200
#define OUTAGE_MS 5000 /* after which --follow warns */
#define RESET_CONFIG "share.auto.offset.reset"
#define LIMIT_CONFIG "share.delivery.count.limit"
#define LIMIT_MIN 2
#define DEAD_LETTER_CONFIG "errors.deadletterqueue.topic.name"

struct share_run {
	struct cli *cli;
	struct record_printer printer;
	struct broker_addresses brokers;
	const char *group, *topics[CLI_ARGS_MAX];
	int32_t n_topics;
	enum share_action action;
	bool follows;
	struct share_consumer *consumer;

	struct share_delivery *held; /* printed and not acknowledged, in that order */
	size_t n_held, held_cap;
	int64_t n_read;        /* records that have reached the reader */
	int64_t n_before_wait; /* n_read when the reader last had nothing to read */
	int64_t waiting_since_ms, renew_at_ms;
	int32_t per_fetch;

	enum { JOINING, DESCRIBING, READING, STOPPING } phase;
	const char *new_topic; /* one that the group had not begun to read, or NULL */
	bool is_drained, has_explained, has_warned_of_outage;
	bool has_fresh_backlog; /* it was requested after the last record */
	int64_t backlog_at_ms;
	int64_t idle_ms, outage_ms; /* since the last record: with and without working leaders */
	int64_t n_unconfirmed;      /* since the last warning */
	enum kerr last_error;
	int code;
};

/* ---- flags ----------------------------------------------------------------------------------- */

static int refuse_flags(struct cli *cli)
{
	static const char *const refused[][2] = {
		{ "from", "the group decides where it starts; see its config " RESET_CONFIG
			  ", and weir groups reset-offsets" },
		{ "until", "a share group delivers records in no order; use --count" },
		{ "partition", "the group assigns the partitions" },
		{ "isolation-level", "the group decides that; set its config share.isolation.level "
				     "with weir configs set groups/NAME" },
		{ "property",
		  "its properties are those of librdkafka, which --share does not use" },
	};

	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		if (cli_switch(cli, refused[i][0]))
			return cli_fail(cli, CLI_USAGE, "--%s does not apply to --share: %s",
					refused[i][0], refused[i][1]);
	return CLI_OK;
}

static int read_action(struct share_run *r)
{
	const char *text = cli_flag(r->cli, "acknowledge");

	if (!text || strcmp(text, "accept") == 0)
		r->action = SHARE_ACCEPT;
	else if (strcmp(text, "release") == 0)
		r->action = SHARE_RELEASE;
	else if (strcmp(text, "reject") == 0)
		r->action = SHARE_REJECT;
	else
		return cli_fail(r->cli, CLI_USAGE,
				"--acknowledge %s: use accept, release or reject", text);
	if (r->action == SHARE_RELEASE && r->follows && !cli_switch(r->cli, "count"))
		return cli_fail(r->cli, CLI_USAGE,
				"--acknowledge release keeps the records from other members until "
				"the command ends, so with --follow it needs --count");
	return CLI_OK;
}

static int read_flags(struct share_run *r)
{
	struct cli *cli = r->cli;
	int code;

	r->group = cli_flag(cli, "group");
	r->follows = cli_switch(cli, "follow");
	if (!r->group || !*r->group)
		return cli_fail(cli, CLI_USAGE, "--share needs the group's name: add --group NAME");
	if (strlen(r->group) > INT16_MAX)
		return cli_fail(cli, CLI_USAGE, "a group's name has at most %d bytes", INT16_MAX);
	for (int i = 0; i < cli->n_args; i++) {
		int first = 0;

		if (!*cli->args[i] || strlen(cli->args[i]) > INT16_MAX)
			return cli_fail(cli, CLI_USAGE, "\"%.60s\" is not a topic name",
					cli->args[i]);
		while (strcmp(cli->args[first], cli->args[i]) != 0)
			first++;
		if (first == i)
			r->topics[r->n_topics++] = cli->args[i];
	}
	if ((code = refuse_flags(cli)) || (code = read_action(r)))
		return code;
	return record_printer_read_flags(&r->printer);
}

static int check_cluster(struct share_run *r)
{
	struct share_support support;
	int code = bootstrap_check_cluster(r->cli, NULL);

	if (code)
		return code;
	if (!link_find_brokers(r->cli, NULL, &r->brokers))
		return CLI_USAGE;
	if (!share_admin_get_support(r->cli, &r->brokers, &support))
		return cli_fail(r->cli, CLI_UNREACHABLE, "no broker reported its API versions");
	if (!support.has_apis)
		return cli_fail(
			r->cli, CLI_FAILED,
			"--share needs share groups with version 2 of ShareFetch, which this "
			"cluster lacks: upgrade it to Weir 0.3 or Apache Kafka 4.2");
	return CLI_OK;
}

/* ---- records and acknowledgements ------------------------------------------------------------ */

static int64_t count_unread(const struct share_run *r)
{
	return r->printer.count - r->n_read;
}

static void print_record(struct share_run *r, const struct share_source *source,
			 const struct record *from)
{
	struct topic_record_header *headers =
		record_headers_reserve(&r->printer.headers, (size_t)from->n_headers);
	struct topic_record record = { .topic = str_of(r->topics[source->topic]),
				       .partition = source->partition,
				       .offset = from->offset,
				       .timestamp_ms = from->timestamp_ms,
				       .key = from->key,
				       .value = from->value,
				       .headers = headers };
	struct topic_record_header header;
	struct header_walk walk;

	header_walk_init(&walk, from);
	while (header_walk_next(&walk, &header.key, &header.value))
		headers[record.n_headers++] = header;
	record_printer_add(&r->printer, &record);
}

static void on_record(void *user, const struct share_delivery *d, const struct record *record)
{
	struct share_run *r = user;

	if (r->printer.count == r->printer.count_max)
		return;
	if (!count_unread(r)) {
		r->waiting_since_ms = cli_now_ms();
		r->n_before_wait = r->n_read;
	}
	if (!r->n_held)
		r->renew_at_ms = d->requested_ms + d->lock_ms / 3;
	if (r->n_held == r->held_cap) {
		r->held_cap = size_max(64, 2 * r->held_cap);
		r->held = mem_grow(r->held, r->held_cap * sizeof(*r->held));
	}
	r->held[r->n_held++] = *d;
	print_record(r, &d->source, record);
	record_output_mark(&r->printer.output, &r->n_read, r->printer.count);
	r->idle_ms = r->outage_ms = 0;
	r->has_fresh_backlog = r->has_warned_of_outage = false;
}

static void on_result(void *user, const struct share_result *result)
{
	struct share_run *r = user;

	if (result->outcome == SHARE_CONFIRMED || result->action == SHARE_RELEASE)
		return; /* a record that was not released is not ours either */
	r->last_error = result->error;
	if (result->action != SHARE_RENEW) {
		r->n_unconfirmed++;
	} else if (r->action == SHARE_RELEASE && r->phase == READING) {
		r->phase = STOPPING;
		r->code = cli_fail_code(r->cli, result->error, STR(""),
					"stopped, because the same records would arrive again: "
					"their locks cannot be renewed");
	}
}

static void acknowledge_first(struct share_run *r, size_t n, enum share_action action)
{
	for (size_t i = 0; i < n; i++)
		share_consumer_acknowledge(r->consumer, &r->held[i], action);
	if (action == SHARE_RENEW || n == 0)
		return;
	r->n_held -= n;
	memmove(r->held, r->held + n, r->n_held * sizeof(*r->held));
}

static void adapt_fetch_size(struct share_run *r)
{
	int64_t n = r->n_read - r->n_before_wait;
	int64_t read_ms = i64_max(cli_now_ms() - r->waiting_since_ms, READ_MS / FETCH_GROWTH);

	r->per_fetch = (int32_t)i64_max(1, i64_min(n * READ_MS / read_ms, FETCH_RECORDS_MAX));
}

/* A released record would come back at once, so those are held until the end. */
static void pass_to_reader(struct share_run *r)
{
	struct record_output *output = &r->printer.output;
	bool is_closed = record_output_is_closed(output), had_unread = count_unread(r) > 0;

	record_output_offer(output);
	if (is_closed && !output->error &&
	    (count_unread(r) || r->printer.count < r->printer.count_max))
		output->error = EPIPE;
	if (had_unread && !count_unread(r))
		adapt_fetch_size(r);
	if (r->action != SHARE_RELEASE)
		acknowledge_first(r, r->n_held - (size_t)count_unread(r), r->action);
	if (r->n_held && cli_now_ms() >= r->renew_at_ms) {
		r->renew_at_ms = cli_now_ms() + i32_max(r->held[0].lock_ms / 3, POLL_MS);
		acknowledge_first(r, r->n_held, SHARE_RENEW);
	}
}

static const char *describe_unconfirmed(struct share_run *r)
{
	bool is_lost = r->last_error == KERR_NETWORK_EXCEPTION ||
		       r->last_error == KERR_SHARE_SESSION_NOT_FOUND;

	return arena_printf(&r->cli->mem,
			    "%" PRId64
			    " printed record%s may be delivered again, because the broker "
			    "did not confirm the acknowledgement: %s",
			    r->n_unconfirmed, r->n_unconfirmed == 1 ? "" : "s",
			    is_lost ? "the connection was lost" : kerr_text(r->last_error))
		.at;
}

static void warn_of_unconfirmed(struct share_run *r)
{
	struct arena_mark mark = arena_mark(&r->cli->mem);

	if (r->n_unconfirmed)
		fprintf(stderr, "warning: %s\n", describe_unconfirmed(r));
	r->n_unconfirmed = 0;
	arena_release(&r->cli->mem, mark);
}

/* ---- when no record arrives ------------------------------------------------------------------ */

struct backlog_sum {
	int64_t lag;
	bool has_unknown_lag, has_start;
};

static struct backlog_sum sum_backlog(const struct share_run *r, int32_t first, int32_t n_topics)
{
	struct backlog_sum sum = { 0 };
	const struct share_backlog *b;

	for (int32_t topic = first; topic < first + n_topics; topic++) {
		for (int32_t i = 0; (b = share_consumer_get_backlog(r->consumer, topic, i)); i++) {
			sum.lag += i64_max(0, i64_min(b->lag, INT64_MAX - sum.lag));
			sum.has_unknown_lag |= b->lag < 0;
			sum.has_start |= b->start_offset >= 0;
		}
	}
	return sum;
}

static bool starts_at_latest(struct share_run *r)
{
	struct str reset = share_admin_get_config(r->cli, &r->brokers, r->group, RESET_CONFIG);

	return str_null(reset) || str_same(reset, STR("latest"));
}

static const char *quote_word(struct cli *cli, const char *word)
{
	return text_of_user(cli, local_quoted(cli, word));
}

static void explain_missing_records(struct share_run *r, bool is_finished)
{
	int64_t n_others = sum_backlog(r, 0, r->n_topics).lag - (int64_t)r->n_held;
	const char *group = quote_word(r->cli, r->group);

	r->has_explained = true;
	if (n_others > 0)
		fprintf(stderr,
			"note: share group %s has %" PRId64 " unfinished record%s that this member "
			"does not get: others hold them or have their partitions, or they wait for "
			"a transaction or a dead letter; see weir groups describe %s\n",
			group, n_others, n_others == 1 ? "" : "s", group);
	else if (r->printer.count == 0 && r->new_topic && starts_at_latest(r))
		fprintf(stderr,
			"note: share group %s is new to this topic, so it starts at the latest "
			"offset and skips the earlier records.\n"
			"  To get them, stop its members and run: weir groups reset-offsets %s %s "
			"--to earliest\n"
			"  For a group that has not read yet: weir configs set "
			"groups/NAME " RESET_CONFIG "=earliest\n",
			group, group, quote_word(r->cli, r->new_topic));
	else if (r->printer.count == 0 && !r->follows)
		fprintf(stderr, "note: share group %s %s; see weir groups describe %s\n", group,
			is_finished ? "has no records left" : "delivered no record", group);
}

/* An empty fetch proves little, because a leader may still be loading the group's state. */
static void check_idle_group(struct share_run *r, const struct share_status *status)
{
	struct backlog_sum sum = sum_backlog(r, 0, r->n_topics);
	bool is_finished = r->has_fresh_backlog && status->has_backlog && !sum.has_unknown_lag &&
			   sum.lag <= (int64_t)r->n_held;

	if (r->follows && (r->has_explained || r->printer.count))
		return;
	if (is_finished || r->idle_ms >= i64_min(LINGER_MS, r->cli->timeout_ms)) {
		explain_missing_records(r, is_finished);
		r->is_drained = !r->follows;
	} else if (!status->awaits_backlog && cli_now_ms() >= r->backlog_at_ms) {
		share_consumer_request_backlog(r->consumer);
		r->has_fresh_backlog = true;
		r->backlog_at_ms = cli_now_ms() + BACKLOG_MS;
	}
}

static void check_outage(struct share_run *r, const struct share_status *status)
{
	const char *cause = *status->problem          ? status->problem
			    : !status->has_assignment ? "the group has assigned no partitions"
						      : "a leader does not respond";

	if (!r->follows && r->outage_ms > i64_max(r->cli->timeout_ms, REQUEST_MS_MIN)) {
		r->code = cli_fail(r->cli, CLI_UNREACHABLE,
				   "share group %s delivered no record within --timeout: %s",
				   r->group, cause);
	} else if (r->follows && r->outage_ms > OUTAGE_MS && !r->has_warned_of_outage) {
		fprintf(stderr, "warning: %s; retrying\n", text_of_user(r->cli, cause));
		r->has_warned_of_outage = true;
	}
}

/* Only waits for records count towards --timeout, so a slow reader causes no error. */
static void count_wait(struct share_run *r, const struct share_status *status, int64_t waited_ms)
{
	if (status->is_idle) {
		r->idle_ms += waited_ms;
		r->outage_ms = 0;
		r->has_warned_of_outage = false;
		check_idle_group(r, status);
	} else {
		r->outage_ms += waited_ms;
		check_outage(r, status);
	}
}

/* ---- the loop -------------------------------------------------------------------------------- */

static int fail_consumer(struct share_run *r, const struct share_status *status)
{
	int code = cli_fail_code(r->cli, status->failure, STR(""), "%s", status->problem);

	if (status->failure == KERR_GROUP_AUTHORIZATION_FAILED)
		permission_note_print(r->cli, "read", "groups", r->group);
	else if (status->failure == KERR_TOPIC_AUTHORIZATION_FAILED)
		permission_note_print(r->cli, "read", "topics",
				      status->topic ? status->topic : r->topics[0]);
	return code;
}

static bool is_complete(const struct share_run *r)
{
	return r->is_drained || r->printer.count == r->printer.count_max;
}

/* The offsets before the first fetch show whether the group is new to a topic. */
static void advance_phase(struct share_run *r, const struct share_status *status)
{
	if (status->failure && !r->code)
		r->code = fail_consumer(r, status);
	if (r->code || is_complete(r) || stop_signal_get()) {
		r->phase = STOPPING;
	} else if (r->phase == JOINING && status->has_assignment) {
		share_consumer_request_backlog(r->consumer);
		r->phase = DESCRIBING;
	} else if (r->phase == DESCRIBING && !status->awaits_backlog) {
		for (int32_t i = 0; i < r->n_topics && status->has_backlog && !r->new_topic; i++)
			r->new_topic = sum_backlog(r, i, 1).has_start ? NULL : r->topics[i];
		r->phase = READING;
	}
}

/* The records of a fetch in flight are already acquired, so they are printed too. */
static bool is_finished(const struct share_run *r, const struct share_status *status)
{
	return r->printer.output.error || stop_signal_is_overdue() ||
	       (r->phase == STOPPING && !count_unread(r) && (r->code || !status->is_fetching));
}

static void print_records(struct share_run *r)
{
	struct share_status status = share_consumer_get_status(r->consumer);

	for (advance_phase(r, &status); !is_finished(r, &status); advance_phase(r, &status)) {
		int64_t began_ms = cli_now_ms(), count = r->printer.count;
		bool awaits_reader = count_unread(r) > 0;

		/* No event tells that a pipe has been emptied. */
		share_consumer_poll(
			r->consumer,
			r->phase == READING && !awaits_reader ? r->printer.count_max - count : 0,
			r->per_fetch,
			awaits_reader ? 1 + (began_ms - r->waiting_since_ms) / 8 : POLL_MS);
		status = share_consumer_get_status(r->consumer);
		if (r->phase != STOPPING && !awaits_reader && count == r->printer.count &&
		    !status.failure)
			count_wait(r, &status, cli_now_ms() - began_ms);
		pass_to_reader(r);
		warn_of_unconfirmed(r);
	}
}

/* Prints the held records that have had at least `count` deliveries, as ranges of offsets. */
static void print_held_ranges(const struct share_run *r, int64_t count)
{
	for (const struct share_delivery *d = r->held, *end = d + r->n_held; d < end; d++) {
		int64_t first = d->offset;

		if (d->count < count)
			continue;
		while (d + 1 < end && d[1].count >= count && d[1].offset == d->offset + 1 &&
		       d[1].source.topic == d->source.topic &&
		       d[1].source.partition == d->source.partition)
			d++;
		fprintf(stderr,
			"  weir topics consume %s -p %d --from %" PRId64 " --until %" PRId64 "\n",
			r->topics[d->source.topic], d->source.partition, first, d->offset + 1);
	}
}

/* The fetch has already counted the delivery, so no acknowledgement can keep these records. */
static void warn_of_last_deliveries(struct share_run *r)
{
	struct str topic,
		text = share_admin_get_config(r->cli, &r->brokers, r->group, LIMIT_CONFIG);
	int64_t limit = 0, n_last = 0, n_next = 0;
	bool is_known = !parse_i64(text, &limit);

	limit = is_known ? limit : LIMIT_MIN;
	for (size_t i = 0; i < r->n_held; i++) {
		n_last += r->held[i].count >= limit;
		n_next += r->held[i].count + 1 == limit;
	}
	if (is_known && n_next > 0)
		fprintf(stderr,
			"warning: %" PRId64
			" released record%s one delivery left; reading without --share uses none\n",
			n_next, n_next == 1 ? " has" : "s have");
	if (n_last == 0)
		return;
	fprintf(stderr, "warning: %" PRId64 " released record%s ", n_last, n_last == 1 ? "" : "s");
	topic = is_known ? share_admin_get_config(r->cli, &r->brokers, r->group, DEAD_LETTER_CONFIG)
			 : text;
	if (!is_known)
		fputs("may have reached the delivery limit (" LIMIT_CONFIG " cannot be read)",
		      stderr);
	else if (topic.n > 0)
		fprintf(stderr,
			"reached the delivery limit and will go to %s; see weir topics redrive",
			text_of_user_str(r->cli, topic));
	else
		fputs("reached the delivery limit and will not be delivered again", stderr);
	fputs(". To read them:\n", stderr);
	print_held_ranges(r, limit);
}

static void leave_group(struct share_run *r)
{
	struct record_output *output = &r->printer.output;

	if (count_unread(r) && !output->error)
		output->error = EINTR; /* the rest of the buffer is released, and not written */
	for (size_t i = 0; i < r->n_held; i++)
		share_consumer_acknowledge(r->consumer, &r->held[i], SHARE_RELEASE);
	share_consumer_close(r->consumer,
			     r->code ? LINGER_MS : i64_max(r->cli->timeout_ms, REQUEST_MS_MIN));
	if (r->n_held)
		warn_of_last_deliveries(r);
	if (r->n_unconfirmed && !r->code)
		r->code = cli_fail(r->cli, CLI_FAILED, "%s", describe_unconfirmed(r));
	else
		warn_of_unconfirmed(r);
}

static int consume_records(struct share_run *r)
{
	struct share_consumer_conf conf = {
		.bootstrap = &r->brokers,
		.group = r->group,
		.topics = r->topics,
		.n_topics = r->n_topics,
		.request_ms = (int32_t)i64_max(r->cli->timeout_ms, REQUEST_MS_MIN),
		.wait_ms = r->follows ? FOLLOW_WAIT_MS : DRAIN_WAIT_MS,
		.metadata_ms = METADATA_MS,
		.on_record = on_record,
		.on_result = on_result,
		.user = r,
	};

	r->consumer = share_consumer_new(r->cli, &conf);
	stop_signal_catch();
	record_printer_begin(&r->printer);
	print_records(r);
	leave_group(r);
	share_consumer_free(r->consumer);
	record_printer_end(&r->printer);
	return record_printer_choose_ending(&r->printer, r->follows || is_complete(r), &r->code);
}

int consume_share_run(struct cli *cli)
{
	struct share_run r = { .cli = cli, .per_fetch = 1 };
	int ending_signal = 0;

	record_printer_init(&r.printer, cli);
	if (!(r.code = read_flags(&r)) && !(r.code = check_cluster(&r)) &&
	    !(r.code = record_printer_open_registry(&r.printer)))
		ending_signal = consume_records(&r);
	record_printer_fini(&r.printer);
	mem_free(r.held);
	stop_signal_finish(ending_signal);
	return r.code;
}
