/* cmd_produce.c - weir topics produce: writes the records of its input to a topic.
 *
 * The first failure stops the reading.  The records that were queued by then are still delivered,
 * so that the error can name a line before which everything was written. */
#include "controller/cli/base/out.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/commands.h"
#include "controller/cli/records/produce_input.h"
#include "controller/cli/records/record_client.h"
#include "controller/cli/records/record_schemas.h"
#include "controller/cli/records/stop_signal.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define QUEUE_BYTES_MAX (8 << 20) /* of records that await their acknowledgement */
#define QUEUE_BYTES_MIN (64 << 10)
#define QUEUE_RECORDS_MAX 50000
#define BATCH_BYTES_DEFAULT 1000000
#define BATCH_OVERHEAD_MIN 68 /* a batch's header, and the smallest framing of its one record */
#define DESCRIBE_MS 2000
#define POLL_MS 100
#define POLL_BUSY_MS 5

struct partition_total {
	int64_t records, first_offset, last_offset;
};

struct produce {
	struct cli *cli;
	struct produce_input input;
	struct record_encoder encoder;
	rd_kafka_t *client;
	struct record_topic topic;
	const char *acks, *codec;
	int64_t batch_bytes_max; /* the topic's max.message.bytes; 0: unknown */
	bool needs_keys;         /* the topic is known to be compacted */
	bool is_interactive;
	bool keeps_partitions; /* the input has chosen the partition of a record */
	int64_t window_bytes;  /* the current limit of queued_bytes */
	int64_t queued_bytes, queued_records, delivered;
	struct partition_total *totals;
	int32_t n_totals;
	struct {
		int64_t number; /* the lowest of the lines that failed; 0: none did */
		rd_kafka_resp_err_t error;
		const char *problem; /* NULL: the record was sent, and `error` is the response */
		bool may_be_written;
	} failure;
};

/* ---- acknowledgements ------------------------------------------------------------------------ */

static bool note_failure(struct produce *p, int64_t number, rd_kafka_resp_err_t e,
			 const char *problem)
{
	if (p->failure.number && p->failure.number < number)
		return false;
	p->failure.number = number;
	p->failure.error = e;
	p->failure.problem = problem;
	p->failure.may_be_written = false;
	return true;
}

static int64_t count_message_bytes(const rd_kafka_message_t *m)
{
	size_t bytes = m->len + m->key_len, n;
	rd_kafka_headers_t *headers;
	const void *value;
	const char *name;

	if (!rd_kafka_message_headers(m, &headers))
		for (size_t i = 0; !rd_kafka_header_get_all(headers, i, &name, &value, &n); i++)
			bytes += strlen(name) + n;
	return (int64_t)bytes;
}

static void count_delivery(struct produce *p, int32_t partition, int64_t offset)
{
	struct partition_total *total;

	if (partition >= p->n_totals) {
		p->totals = mem_grow(p->totals, ((size_t)partition + 1) * sizeof(*p->totals));
		while (p->n_totals <= partition)
			p->totals[p->n_totals++] = (struct partition_total){ 0 };
	}
	total = &p->totals[partition];
	if (!total->records++)
		total->first_offset = offset;
	total->last_offset = offset;
	p->delivered++;
}

/* A record's timeout includes its time in the queue, so the queue must not hold more than the link
 * carries well within it.  The window doubles with each round trip until records are late. */
static void adapt_window(struct produce *p, int64_t bytes, int64_t latency_ms)
{
	p->window_bytes += latency_ms < p->cli->timeout_ms / 4 ? bytes : -bytes;
	p->window_bytes = i64_max(QUEUE_BYTES_MIN, i64_min(p->window_bytes, QUEUE_BYTES_MAX));
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *m, void *opaque)
{
	struct produce *p = opaque;
	int64_t bytes = count_message_bytes(m);

	(void)client;
	p->queued_records--;
	p->queued_bytes -= bytes;
	adapt_window(p, bytes, rd_kafka_message_latency(m) / 1000);
	if (m->err) {
		if (note_failure(p, (int64_t)(uintptr_t)m->_private, m->err, NULL))
			p->failure.may_be_written =
				m->err < 0 ||
				rd_kafka_message_status(m) != RD_KAFKA_MSG_STATUS_NOT_PERSISTED;
		return;
	}
	count_delivery(p, m->partition, m->offset);
	if (!p->is_interactive || !out_is_for_people(p->cli))
		return;
	if (m->offset >= 0)
		printf("%s-%d offset %" PRId64 "\n", p->topic.name, m->partition, m->offset);
	else
		printf("%s-%d sent\n", p->topic.name, m->partition);
	fflush(stdout);
}

/* ---- the client ------------------------------------------------------------------------------ */

static int read_client_flags(struct produce *p)
{
	static const char *const codecs[] = { "none", "gzip", "snappy", "lz4", "zstd" };
	const char *acks = cli_flag(p->cli, "acks"), *codec = cli_flag(p->cli, "compression");

	p->acks = !acks || strcmp(acks, "-1") == 0 ? "all" : acks;
	if (strcmp(p->acks, "all") != 0 && strcmp(p->acks, "1") != 0 && strcmp(p->acks, "0") != 0)
		return cli_fail(p->cli, CLI_USAGE, "--acks %s: use all, 1 or 0", acks);
	for (size_t i = 0; i < ARRAY_LEN(codecs); i++)
		if (str_same(str_of(codec ? codec : "none"), str_of(codecs[i])))
			p->codec = codecs[i];
	if (!p->codec)
		return cli_fail(p->cli, CLI_USAGE,
				"--compression %s: use none, gzip, snappy, lz4 or zstd", codec);
	return CLI_OK;
}

static const char *format_number(struct cli *cli, int64_t n)
{
	return arena_printf(&cli->mem, "%" PRId64, n).at;
}

static int open_client(struct produce *p, int64_t batch_bytes)
{
	struct cli *cli = p->cli;
	bool is_idempotent = strcmp(p->acks, "all") == 0;
	const struct record_property properties[] = {
		{ "acks", p->acks, true },
		{ "compression.codec", p->codec, true },
		{ "compression.type", NULL, true },
		{ "delivery.report.only.error", NULL, true },
		{ "transactional.id", NULL, true },
		{ "partitioner", "murmur2_random", false }, /* Java's */
		/* Either of these keeps the order of records across retries. */
		{ "enable.idempotence", is_idempotent ? "true" : "false", false },
		{ "max.in.flight", is_idempotent ? "5" : "1", false },
		{ "message.timeout.ms", format_number(cli, i64_max(cli->timeout_ms, POLL_MS)),
		  false },
		{ "message.max.bytes", format_number(cli, 2ll * PRODUCE_INPUT_BYTES_MAX), false },
		{ "batch.size", format_number(cli, batch_bytes), false },
		{ "socket.nagle.disable", "true", false },
	};
	rd_kafka_conf_t *conf = record_client_new_conf(cli, properties, ARRAY_LEN(properties));

	if (!conf)
		return CLI_USAGE;
	rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
	rd_kafka_conf_set_opaque(conf, p);
	p->client = rdkafka_new_client(cli, RD_KAFKA_PRODUCER, conf);
	return p->client ? record_client_open_topic(cli, p->client, cli->args[0], &p->topic)
			 : CLI_USAGE;
}

static void close_client(struct produce *p)
{
	if (p->topic.handle)
		rd_kafka_topic_destroy(p->topic.handle);
	if (p->client)
		rd_kafka_destroy(p->client);
	p->topic.handle = NULL;
	p->client = NULL;
}

static void apply_topic_configs(struct produce *p, const rd_kafka_ConfigResource_t *resource)
{
	size_t n;
	const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(resource, &n);

	for (size_t i = 0; i < n; i++) {
		const char *name = rd_kafka_ConfigEntry_name(entries[i]);
		const char *value = rd_kafka_ConfigEntry_value(entries[i]);

		if (value && strcmp(name, "cleanup.policy") == 0)
			p->needs_keys = strstr(value, "compact") != NULL;
		if (strcmp(name, "max.message.bytes") == 0 &&
		    parse_i64(str_of(value), &p->batch_bytes_max))
			p->batch_bytes_max = 0;
	}
}

/* A broker rejects a whole batch for one bad record; with the topic's configs, that record is
 * refused before it is sent.  They are optional, because ACLs may hide them. */
static void load_topic_configs(struct produce *p)
{
	rd_kafka_ConfigResource_t *resource =
		rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, p->topic.name);
	rd_kafka_AdminOptions_t *options =
		rd_kafka_AdminOptions_new(p->client, RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS);
	rd_kafka_queue_t *queue = rd_kafka_queue_new(p->client);
	int timeout_ms = (int)i64_max(p->cli->timeout_ms / 3, DESCRIBE_MS);
	const rd_kafka_ConfigResource_t **results = NULL;
	rd_kafka_event_t *event;
	char why[128];
	size_t n = 0;

	rd_kafka_AdminOptions_set_request_timeout(options, timeout_ms, why, sizeof(why));
	rd_kafka_AdminOptions_set_broker(options, p->topic.broker, why, sizeof(why));
	rd_kafka_DescribeConfigs(p->client, &resource, 1, options, queue);
	event = rd_kafka_queue_poll(queue, 2 * timeout_ms);
	if (event && !rd_kafka_event_error(event))
		results = rd_kafka_DescribeConfigs_result_resources(
			rd_kafka_event_DescribeConfigs_result(event), &n);
	if (n == 1)
		apply_topic_configs(p, results[0]);
	rd_kafka_event_destroy(event);
	rd_kafka_queue_destroy(queue);
	rd_kafka_AdminOptions_destroy(options);
	rd_kafka_ConfigResource_destroy(resource);
}

static int connect_to_topic(struct produce *p)
{
	int32_t partition = p->input.given.partition;
	int code;

	if ((code = bootstrap_check_cluster(p->cli, NULL)) ||
	    (code = record_encoder_open(&p->encoder, p->cli, p->cli->args[0])) ||
	    (code = open_client(p, BATCH_BYTES_DEFAULT)))
		return code;
	if (partition >= p->topic.n_partitions)
		return cli_fail(p->cli, CLI_MISSING, "there is no partition %s-%d; the last is %d",
				p->topic.name, partition, p->topic.n_partitions - 1);
	load_topic_configs(p);
	if (p->batch_bytes_max <= 0 || p->batch_bytes_max >= BATCH_BYTES_DEFAULT)
		return CLI_OK;
	/* librdkafka never splits a rejected batch, and cannot change batch.size later. */
	close_client(p);
	return open_client(p, p->batch_bytes_max);
}

/* ---- sending --------------------------------------------------------------------------------- */

/* Counts as count_message_bytes does, for which a header's name ends at its first NUL. */
static int64_t count_record_bytes(const struct topic_record *r)
{
	size_t bytes = r->key.n + r->value.n;

	for (size_t i = 0; i < r->n_headers; i++)
		bytes += strnlen(r->headers[i].key.at, r->headers[i].key.n) + r->headers[i].value.n;
	return (int64_t)bytes;
}

/* Returns NULL, or the reason why the topic would reject the record. */
static const char *check_record(struct produce *p, const struct topic_record *r, int64_t bytes)
{
	struct arena *mem = &p->cli->mem;

	if (r->partition >= p->topic.n_partitions)
		return arena_printf(mem,
				    "there is no partition %s-%d; add partitions, or choose them "
				    "by key with --repartition",
				    p->topic.name, r->partition)
			.at;
	if (p->needs_keys && str_null(r->key))
		return "a compacted topic needs a key in every record; see --key-separator";
	if (p->batch_bytes_max > 0 && bytes + BATCH_OVERHEAD_MIN > p->batch_bytes_max &&
	    strcmp(p->codec, "none") == 0)
		return arena_printf(mem,
				    "a record of %" PRId64 " bytes is too large for the topic's "
				    "max.message.bytes=%" PRId64 "; raise it, or try --compression",
				    bytes, p->batch_bytes_max)
			.at;
	return NULL;
}

static void send_record(struct produce *p, struct topic_record *r)
{
	const char *problem = record_encoder_encode(&p->encoder, r);
	int64_t bytes = count_record_bytes(r);
	void *line = (void *)(uintptr_t)p->input.splitter.number;
	rd_kafka_resp_err_t e = RD_KAFKA_RESP_ERR_NO_ERROR;

	if (!problem)
		problem = check_record(p, r, bytes);
	/* The queue is full only if --property has made it smaller than our own limits. */
	while (!problem &&
	       (e = record_client_produce(p->client, &p->topic, r, line)) ==
		       RD_KAFKA_RESP_ERR__QUEUE_FULL &&
	       p->queued_records)
		rd_kafka_poll(p->client, POLL_MS);
	if (problem || e) {
		note_failure(p, p->input.splitter.number, e, problem);
		return;
	}
	p->queued_records++;
	p->queued_bytes += bytes;
	p->keeps_partitions |= r->partition >= 0 && p->input.given.partition < 0;
	/* Every queued record gets its report within message.timeout.ms. */
	while (p->queued_records &&
	       (p->queued_records >= QUEUE_RECORDS_MAX || p->queued_bytes >= p->window_bytes))
		rd_kafka_poll(p->client, POLL_MS);
}

static void send_input(struct produce *p)
{
	struct produce_input *in = &p->input;
	struct topic_record r;

	while (!in->splitter.is_at_end && !p->failure.number && !stop_signal_get()) {
		produce_input_read(in, p->queued_records ? POLL_BUSY_MS : POLL_MS);
		/* Ctrl-C also ends the writer of a pipe, maybe within a line. */
		if (stop_signal_get())
			in->splitter.is_at_end = false;
		while (!p->failure.number && produce_input_next(in, &r))
			send_record(p, &r);
		if (in->problem)
			note_failure(p, in->splitter.number, RD_KAFKA_RESP_ERR_NO_ERROR,
				     in->problem);
		rd_kafka_poll(p->client, 0);
	}
	while (p->queued_records)
		rd_kafka_flush(p->client, POLL_MS);
}

/* ---- the result ------------------------------------------------------------------------------ */

static int report_failure(struct produce *p)
{
	const char *unit = produce_input_get_unit(&p->input);
	rd_kafka_resp_err_t e = record_client_find_write_error(p->client, p->failure.error);
	int64_t number = p->failure.number;
	int code;

	if (p->failure.problem)
		code = cli_fail(p->cli, CLI_FAILED, "%s %" PRId64 ": %s", unit, number,
				p->failure.problem);
	else
		code = rdkafka_fail(p->cli, e, "%s %" PRId64 ": write to %s", unit, number,
				    p->topic.name);
	if (!p->failure.problem)
		record_client_note_refusal(p->cli, e, "write", p->topic.name);
	if (!p->failure.problem && record_client_find_write_hint(e))
		fprintf(stderr, "note: %s\n", record_client_find_write_hint(e));
	fprintf(stderr, "note: produced %" PRId64 " record%s", p->delivered,
		p->delivered == 1 ? "" : "s");
	if (p->delivered && number > 1)
		fprintf(stderr, ", including all before %s %" PRId64, unit, number);
	fputs(p->failure.may_be_written ? "; unacknowledged ones may have been written too\n"
					: "\n",
	      stderr);
	return code;
}

static void print_totals(const struct produce *p)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "RECORDS", "records", OUT_RIGHT },
		{ "FIRST", "first_offset", OUT_RIGHT },
		{ "LAST", "last_offset", OUT_RIGHT },
	};
	struct out o;

	if (p->cli->format == FORMAT_TABLE) {
		if (!p->failure.number)
			printf("produced %" PRId64 " record%s to %s\n", p->delivered,
			       p->delivered == 1 ? "" : "s", p->topic.name);
		return;
	}
	out_begin(&o, p->cli, "ProducedList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < p->n_totals; i++) {
		if (!p->totals[i].records)
			continue;
		out_str(&o, arena_printf(&p->cli->mem, "%s-%d", p->topic.name, i));
		out_i64(&o, p->totals[i].records);
		out_known(&o, p->totals[i].first_offset);
		out_known(&o, p->totals[i].last_offset);
	}
	out_end(&o);
}

static void note_unused_partitions(const struct produce *p)
{
	if (p->keeps_partitions && p->delivered && p->n_totals < p->topic.n_partitions)
		fprintf(stderr,
			"note: the records kept their partition numbers, up to %d, but %s has %d "
			"partitions. If their source has fewer, producers will send the same keys "
			"elsewhere; --repartition places them by key\n",
			p->n_totals - 1, p->topic.name, p->topic.n_partitions);
}

int cmd_topics_produce(struct cli *cli)
{
	struct produce p = { .cli = cli, .window_bytes = QUEUE_BYTES_MIN };
	int code, ending_signal = 0;

	if (!(code = produce_input_open(cli, &p.input)) && !(code = read_client_flags(&p)) &&
	    !(code = connect_to_topic(&p))) {
		p.is_interactive = isatty(p.input.fd);
		if (p.is_interactive)
			fprintf(stderr, "Type one record per %s; Ctrl-D ends.\n",
				str_null(p.input.splitter.delimiter) ? "line" : "delimiter");
		stop_signal_catch();
		send_input(&p);
		print_totals(&p);
		note_unused_partitions(&p);
		if (p.failure.number)
			code = report_failure(&p);
		else if (!p.is_interactive && !p.input.splitter.is_at_end)
			ending_signal = stop_signal_get();
	}
	if (code == CLI_UNREACHABLE && p.client)
		record_client_name_silent(cli);
	close_client(&p);
	produce_input_close(&p.input);
	record_encoder_close(&p.encoder);
	mem_free(p.totals);
	if (ending_signal)
		fflush(stdout);
	stop_signal_finish(ending_signal);
	return code;
}
