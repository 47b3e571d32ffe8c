/* cmd_redrive.c - weir topics redrive: sends dead letters back to their topics.
 *
 * One record is in flight at a time.  A failure therefore belongs to exactly one dead letter, none
 * after it has been written, and the next run continues with it. */
#include "common/base/map.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/commands.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/records/consume_sink.h"
#include "controller/cli/records/letter_origin.h"
#include "controller/cli/records/record_lookup.h"
#include "controller/cli/records/stop_signal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define GROUP_PREFIX "weir-redrive."
#define POLL_MS 100
#define TEXT_BYTES 1024

struct redrive_target {
	struct record_topic topic;
	int code; /* of its lookup */
	int64_t records;
	struct redrive_target *next;
};

struct redrive {
	struct cli *cli;
	struct consume_sink sink;
	const char *to; /* NULL: each record goes to the topic that it came from */
	rd_kafka_t *producer;
	struct record_lookup originals;
	struct strmap by_name; /* -> struct redrive_target */
	struct redrive_target *targets;
	const struct topic_record *letter; /* the current one */
	bool is_in_flight;
	rd_kafka_resp_err_t result; /* of the last write */
	int64_t n_sent, n_skipped;
};

/* ---- errors ---------------------------------------------------------------------------------- */

/* For a fault of the current dead letter alone.  Returns CLI_OK if the letter is skipped. */
static printf_like(3, 4) int refuse_letter(struct redrive *r, int code, const char *fmt, ...)
{
	struct arena_mark mark = arena_mark(&r->cli->mem);
	char reason[TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(reason, sizeof(reason), fmt, ap);
	va_end(ap);
	if (!cli_switch(r->cli, "skip-failed"))
		return cli_fail(r->cli, code,
				"%s-%d offset %" PRId64 ": %s. --skip-failed continues without it",
				r->cli->args[0], r->letter->partition, r->letter->offset, reason);
	fprintf(stderr, "warning: skipped %s-%d offset %" PRId64 ": %s\n", r->cli->args[0],
		r->letter->partition, r->letter->offset, text_of_user(r->cli, reason));
	arena_release(&r->cli->mem, mark);
	r->n_skipped++;
	return CLI_OK;
}

static int fail_write(struct redrive *r, const char *topic, rd_kafka_resp_err_t e)
{
	const char *hint;
	int code;

	e = record_client_find_write_error(r->producer, e);
	if (e == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)
		return refuse_letter(r, CLI_FAILED,
				     "the record exceeds max.message.bytes of %s; raise that, or "
				     "try --compression",
				     topic);
	if (e == RD_KAFKA_RESP_ERR_INVALID_RECORD)
		return refuse_letter(r, CLI_FAILED,
				     "%s rejects the record; a compacted topic needs keys", topic);
	code = rdkafka_fail(r->cli, e, "%s-%d offset %" PRId64 ": write to %s", r->cli->args[0],
			    r->letter->partition, r->letter->offset, topic);
	record_client_note_refusal(r->cli, e, "write", topic);
	if ((hint = record_client_find_write_hint(e)))
		fprintf(stderr, "note: %s\n", hint);
	return code;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *m, void *opaque)
{
	struct redrive *r = opaque;

	(void)client;
	r->is_in_flight = false;
	r->result = m->err;
}

static int open_producer(struct redrive *r)
{
	struct cli *cli = r->cli;
	const char *timeout =
		arena_printf(&cli->mem, "%" PRId64, i64_max(cli->timeout_ms, POLL_MS)).at;
	const struct record_property properties[] = {
		{ "enable.idempotence", "true", true }, /* which implies acks=all */
		{ "compression.codec", cli_flag(cli, "compression"), true },
		{ "partitioner", "murmur2_random", true },
		{ "linger.ms", "0", true },
		{ "message.timeout.ms", timeout, true },
		{ "message.max.bytes", "1000000000", true }, /* the topic's limit decides */
		{ "socket.nagle.disable", "true", true },
	};
	rd_kafka_conf_t *conf = record_client_new_conf(cli, properties, ARRAY_LEN(properties));

	if (!conf)
		return CLI_USAGE;
	rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
	rd_kafka_conf_set_opaque(conf, r);
	r->producer = rdkafka_new_client(cli, RD_KAFKA_PRODUCER, conf);
	return r->producer ? CLI_OK : CLI_USAGE;
}

static struct redrive_target *get_target(struct redrive *r, struct str name)
{
	struct redrive_target *t = strmap_find(&r->by_name, name);

	if (t)
		return t;
	t = arena_must(&r->cli->mem, sizeof(*t));
	t->code = record_client_open_topic(r->cli, r->producer, cli_z(r->cli, name), &t->topic);
	t->next = r->targets;
	r->targets = t;
	strmap_put(&r->by_name, str_of(t->topic.name), t);
	return t;
}

static rd_kafka_resp_err_t write_record(struct redrive *r, const struct record_topic *t,
					const struct topic_record *record)
{
	rd_kafka_resp_err_t e = record_client_produce(r->producer, t, record, NULL);

	for (r->is_in_flight = !e; r->is_in_flight;) /* until message.timeout.ms at most */
		rd_kafka_poll(r->producer, POLL_MS);
	return e ? e : r->result;
}

static int send_record(struct redrive *r, struct redrive_target *t,
		       const struct letter_origin *origin, struct topic_record record)
{
	rd_kafka_resp_err_t e;

	record.timestamp_ms = -1; /* now: retention may delete an old record at once */
	record.partition =
		r->to || origin->partition >= t->topic.n_partitions ? -1 : origin->partition;
	if (!r->sink.is_dry && (e = write_record(r, &t->topic, &record)))
		return fail_write(r, t->topic.name, e);
	t->records++;
	r->n_sent++;
	return CLI_OK;
}

/* ---- dead letters ---------------------------------------------------------------------------- */

static int send_copy(struct redrive *r, struct redrive_target *t,
		     const struct letter_origin *origin)
{
	const struct topic_record *letter = r->letter;
	struct topic_record_header *headers = mem_alloc(letter->n_headers * sizeof(*headers));
	struct topic_record record = { .key = origin->key,
				       .value = letter->value,
				       .headers = headers };
	int code;

	for (size_t i = 0; i < letter->n_headers; i++)
		if (!letter_origin_is_header(letter->headers[i].key))
			headers[record.n_headers++] = letter->headers[i];
	code = send_record(r, t, origin, record);
	mem_free(headers);
	return code;
}

static int send_original(struct redrive *r, struct redrive_target *t,
			 const struct letter_origin *origin)
{
	struct record_headers headers = { 0 };
	struct topic_record record = { 0 };
	char topic[TEXT_BYTES];
	rd_kafka_message_t *m;
	rd_kafka_resp_err_t e;
	int code;

	snprintf(topic, sizeof(topic), "%.*s", (int)origin->topic.n, origin->topic.at);
	e = record_lookup_read(&r->originals, topic, origin->partition, origin->offset,
			       r->cli->timeout_ms, &m);
	e = e ? e : record_client_view_message(m, &headers, &record);
	if (e == RD_KAFKA_RESP_ERR__NOENT ||
	    (!e && record.timestamp_ms > r->letter->timestamp_ms)) {
		code = refuse_letter(
			r, CLI_FAILED, "its record, %s-%d offset %" PRId64 ", %s", topic,
			origin->partition, origin->offset,
			e ? "no longer exists"
			  : "is newer than the dead letter, so the log may have been replaced");
	} else if (e) {
		code = rdkafka_fail(r->cli, e, "read %s-%d at offset %" PRId64, topic,
				    origin->partition, origin->offset);
		record_client_note_refusal(r->cli, e, "read", topic);
	} else {
		code = send_record(r, t, origin, record);
	}
	if (m)
		rd_kafka_message_destroy(m);
	mem_free(headers.v);
	return code;
}

static bool is_valid_target(const struct redrive *r, struct str name)
{
	return !compat_is_internal(name) && !str_eq(name, str_of(r->cli->args[0]));
}

static int take_letter(void *arg, const struct topic_record *letter)
{
	struct letter_origin origin;
	struct redrive *r = arg;
	struct redrive_target *t;

	r->letter = letter;
	if (!letter_origin_parse(letter, &origin))
		return refuse_letter(r, CLI_FAILED,
				     "it is not a dead letter: a header __dlq.errors.topic, "
				     ".partition or .offset is missing or invalid");
	if (!is_valid_target(r, origin.topic))
		return refuse_letter(r, CLI_FAILED,
				     "it names an internal topic, or the dead-letter topic itself");
	if (!origin.has_copy && !cli_switch(r->cli, "originals")) {
		struct str why = origin.omitted.n
					 ? origin.omitted
					 : STR("errors.deadletterqueue.copy.record.enable was off");

		return refuse_letter(
			r, CLI_FAILED,
			"it has no copy of its record (%.*s); --originals reads that from %.*s",
			(int)size_min(why.n, 100), why.at, (int)origin.topic.n, origin.topic.at);
	}
	t = get_target(r, r->to ? str_of(r->to) : origin.topic);
	if (t->code == CLI_MISSING)
		return refuse_letter(r, CLI_MISSING, "its topic %s is missing; --to names another",
				     t->topic.name);
	if (t->code)
		return t->code;
	return origin.has_copy ? send_copy(r, t, &origin) : send_original(r, t, &origin);
}

/* ---- the command ----------------------------------------------------------------------------- */

static void print_totals(const struct redrive *r)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "RECORDS", "records", OUT_RIGHT },
		{ "RESULT", "result", OUT_LEFT },
	};
	struct out o;

	if (r->n_sent == 0 && out_is_for_people(r->cli)) {
		printf("no dead letters to send; group %s has the progress\n",
		       text_of_user(r->cli, r->sink.group));
		return;
	}
	out_begin(&o, r->cli, "RedriveList", columns, ARRAY_LEN(columns));
	for (const struct redrive_target *t = r->targets; t; t = t->next) {
		if (t->records == 0)
			continue;
		out_z(&o, t->topic.name);
		out_i64(&o, t->records);
		out_z(&o, r->sink.is_dry ? "would be sent" : "sent");
	}
	out_end(&o);
}

static int send_letters(struct redrive *r, int *ending_signal)
{
	int code;

	if (r->to && !is_valid_target(r, str_of(r->to)))
		return cli_fail(r->cli, CLI_USAGE,
				"--to %s: it is internal, or the dead-letter topic itself", r->to);
	if ((code = bootstrap_check_cluster(r->cli, NULL)) || (code = open_producer(r)) ||
	    (r->to && (code = get_target(r, str_of(r->to))->code)))
		return code;
	code = consume_sink_run(r->cli, &r->sink, ending_signal);
	if (r->n_sent > 0 || (!code && !*ending_signal))
		print_totals(r);
	if (code || r->n_skipped == 0)
		return code;
	return cli_fail(r->cli, CLI_PARTLY, "skipped dead letters: %" PRId64 "; they stay in %s",
			r->n_skipped, r->cli->args[0]);
}

int cmd_topics_redrive(struct cli *cli)
{
	struct redrive r = { .cli = cli, .to = cli_flag(cli, "to"), .originals.cli = cli };
	int code, ending_signal = 0;

	r.sink = (struct consume_sink){ cli_flag(cli, "group"), cli_switch(cli, "dry-run"),
					take_letter, &r };
	if (!r.sink.group)
		r.sink.group = arena_printf(&cli->mem, GROUP_PREFIX "%s", cli->args[0]).at;
	strmap_init(&r.by_name, 0);
	code = send_letters(&r, &ending_signal);
	for (const struct redrive_target *t = r.targets; t; t = t->next)
		if (t->topic.handle)
			rd_kafka_topic_destroy(t->topic.handle);
	if (r.producer)
		rd_kafka_destroy(r.producer);
	record_lookup_close(&r.originals);
	strmap_fini(&r.by_name);
	if (ending_signal)
		fflush(stdout);
	stop_signal_finish(ending_signal);
	return code;
}
