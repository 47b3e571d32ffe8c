/* cmd_requests.c - weir requests slow: merges the slowest requests of all brokers. */
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/view.h"
#include "controller/cli/commands.h"
#include "kafka/weir_slow_requests.h"

#include <stdio.h>
#include <stdlib.h>

#define AROUND_MS 300000
#define DEFAULT_LIMIT 20

struct slow_row {
	const struct weir_slow_requests_response_row *request;
	int32_t broker;
	int64_t total_us;
};

static int read_filters(struct cli *cli, struct weir_slow_requests_request *in)
{
	int64_t limit, around_ms = 0;

	*in = (struct weir_slow_requests_request){ .until_ms = INT64_MAX,
						   .topic = str_of(cli_flag(cli, "topic")),
						   .client_id =
							   str_of(cli_flag(cli, "client-id")) };
	if (!cli_number(cli, "limit", DEFAULT_LIMIT, &limit) ||
	    !time_read_flag(cli, "around", &around_ms) ||
	    !time_read_flag(cli, "since", &in->since_ms) ||
	    !time_read_flag(cli, "until", &in->until_ms))
		return CLI_USAGE;
	in->limit = (int32_t)i64_min(limit, INT32_MAX);
	if (cli_flag(cli, "around")) {
		if (cli_flag(cli, "since") || cli_flag(cli, "until"))
			return cli_fail(cli, CLI_USAGE,
					"use either --around, or --since and --until");
		in->since_ms = i64_max(around_ms, 0) - AROUND_MS;
		in->until_ms = i64_min(around_ms, INT64_MAX - AROUND_MS) + AROUND_MS;
	}
	if (in->since_ms > in->until_ms)
		return cli_fail(cli, CLI_USAGE, "--since must be earlier than --until");
	if (cli_flag(cli, "saved"))
		return cli_fail(cli, CLI_USAGE,
				"requests slow needs a running cluster, not --saved");
	return CLI_OK;
}

/* Says on stderr how far back the broker's records go, or why it has sent none. */
static int report_broker(struct cli *cli, const struct cluster_part *part)
{
	const struct weir_slow_requests_response *r = part->call.out;

	if (!part->err && r->error_code)
		return cli_fail_code(cli, r->error_code, r->error_message,
				     "broker %d does not list its slow requests", part->broker);
	if (!part->err) {
		(void)fprintf(stderr, "note: broker %d has records since %s\n", part->broker,
			      text_of_time(cli, r->recorded_since_ms));
		return CLI_OK;
	}
	/* A broker closes the connection when it does not know an API. */
	if (part->err == ERR_CLOSED &&
	    !kafka_knock(cli, part->to, cli_now_ms() + CLUSTER_REQUEST_MS)) {
		(void)fprintf(
			stderr,
			"note: broker %d runs an older release, which records no slow requests\n",
			part->broker);
		return CLI_FAILED;
	}
	(void)fprintf(stderr,
		      "note: broker %d does not respond (%s): its requests are not listed\n",
		      part->broker, part->problem);
	return CLI_UNREACHABLE;
}

static void add_time(struct out *o, int64_t us)
{
	out_cell(o, arena_printf(&o->cli->mem, "%.0f", (double)us / 1000).at,
		 arena_printf(&o->cli->mem, "%.3f", (double)us / 1000).at);
}

static void add_row(struct out *o, const struct slow_row *row)
{
	const struct weir_slow_requests_response_row *r = row->request;
	const char *error = r->error ? kerr_name(r->error) : NULL;

	out_z(o, text_of_time(o->cli, r->arrived_ms));
	out_i64(o, row->broker);
	out_str(o, r->api);
	out_client_id(o, r->client_id);
	out_str(o, r->principal);
	out_str(o, r->host);
	out_i64(o, r->port);
	out_str(o, r->topic);
	out_known(o, r->partition);
	add_time(o, row->total_us);
	add_time(o, r->queue_us);
	add_time(o, r->local_us);
	add_time(o, r->disk_us);
	add_time(o, r->remote_us);
	out_known(o, r->follower);
	add_time(o, r->throttle_us);
	add_time(o, r->response_queue_us);
	add_time(o, r->send_us);
	out_bool(o, r->is_closed);
	out_str(o, str_of(error));
}

static int compare_rows(const void *a, const void *b)
{
	const struct slow_row *x = a, *y = b;

	return (x->total_us < y->total_us) - (x->total_us > y->total_us);
}

static void print_rows(struct cli *cli, const struct slow_row *rows, int32_t n)
{
	static const struct out_column columns[] = {
		{ "TIME", "time", OUT_LEFT },
		{ "BROKER", "broker", OUT_RIGHT },
		{ "API", "api", OUT_LEFT },
		{ "CLIENT", "client_id", OUT_LEFT },
		{ "PRINCIPAL", "principal", OUT_WIDE },
		{ "HOST", "host", OUT_WIDE },
		{ "PORT", "port", OUT_RIGHT | OUT_WIDE },
		{ "TOPIC", "topic", OUT_LEFT },
		{ "PARTITION", "partition", OUT_RIGHT },
		{ "TOTAL-MS", "total_ms", OUT_RIGHT },
		{ "QUEUE", "queue_ms", OUT_RIGHT },
		{ "LOCAL", "local_ms", OUT_RIGHT },
		{ "DISK", "disk_ms", OUT_RIGHT },
		{ "REMOTE", "remote_ms", OUT_RIGHT },
		{ "FOLLOWER", "follower", OUT_RIGHT },
		{ "THROTTLE", "throttle_ms", OUT_RIGHT },
		{ "BEHIND", "response_queue_ms", OUT_RIGHT },
		{ "SEND", "send_ms", OUT_RIGHT },
		{ "CLOSED", "closed", OUT_LEFT },
		{ "ERROR", "error", OUT_LEFT },
	};
	struct out o;

	out_begin(&o, cli, "SlowRequestList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < n; i++)
		add_row(&o, &rows[i]);
	out_end(&o);
}

static int merge_responses(struct cli *cli, const struct cluster_parts *parts, int32_t limit)
{
	int32_t n = 0, capacity = 1, matches = 0, n_listed = 0;
	int failure = CLI_OK;
	struct slow_row *rows;

	for (int i = 0; i < parts->n; i++) {
		const struct weir_slow_requests_response *r = parts->v[i].call.out;

		capacity += parts->v[i].err ? 0 : r->n_rows;
	}
	rows = arena_must(&cli->mem, sizeof(*rows) * (size_t)capacity);
	for (int i = 0; i < parts->n && failure != CLI_DENIED; i++) {
		const struct weir_slow_requests_response *response = parts->v[i].call.out;
		int code = report_broker(cli, &parts->v[i]);

		if (code) {
			failure = code;
			continue;
		}
		n_listed++;
		matches += response->matches;
		for (int32_t k = 0; k < response->n_rows; k++) {
			const struct weir_slow_requests_response_row *r = &response->rows[k];
			int64_t total_us = r->queue_us + r->local_us + r->disk_us + r->remote_us +
					   r->throttle_us + r->response_queue_us + r->send_us;

			rows[n++] = (struct slow_row){ r, parts->v[i].broker, total_us };
		}
	}
	if (failure && n_listed == 0)
		return failure;
	qsort(rows, (size_t)n, sizeof(*rows), compare_rows);
	print_rows(cli, rows, i32_min(n, limit));
	if (matches > limit)
		(void)fprintf(stderr, "note: the slowest %d of %d are listed; see --limit\n", limit,
			      matches);
	return failure ? CLI_PARTLY : CLI_OK;
}

/* Fenced brokers are included: their slowness may be the reason. */
static int request_records(struct cli *cli, const struct image *image, int64_t only_broker,
			   const struct weir_slow_requests_request *in)
{
	struct cluster_parts parts = { 0 };

	parts.v = arena_must(&cli->mem, sizeof(*parts.v) * ((size_t)image->n_brokers + 1));
	for (int32_t i = 0; i < image->n_brokers; i++) {
		void *response = schema_new(&weir_slow_requests_response_schema, &cli->mem, 1);

		if (only_broker < 0 || image->brokers[i]->id == only_broker)
			parts.v[parts.n++] = (struct cluster_part){
				.broker = image->brokers[i]->id,
				.call = requests_make_call(API_WEIR_SLOW_REQUESTS, 0, in, response)
			};
	}
	if (only_broker >= 0 && parts.n == 0)
		return cli_fail(cli, CLI_MISSING, "there is no broker %lld; see: weir brokers list",
				(long long)only_broker);
	cluster_send_each(cli, &parts, CLUSTER_REQUEST_MS);
	return merge_responses(cli, &parts, in->limit);
}

static int cmd_requests_slow(struct cli *cli)
{
	struct weir_slow_requests_request in;
	int64_t broker;
	struct view v;
	const char *topic = cli_flag(cli, "topic");
	int code;

	if (!cli_number(cli, "broker", -1, &broker))
		return CLI_USAGE;
	if ((code = read_filters(cli, &in)) || (code = view_load(cli, &v)))
		return code;
	if (!topic || !(code = view_has_topics(cli, &v, &topic, 1)))
		code = request_records(cli, v.image, broker, &in);
	view_fini(&v);
	return code;
}

const struct cmd requests_commands[] = {
	{ "requests slow", "", 0, 0, "show the slowest requests, and where their time went",
	  "Each thread of a broker keeps 8 of its slowest requests per 5 minutes, from 10 ms up,\n"
	  "for at least a day or until it restarts. The parts, in milliseconds, add up to the\n"
	  "total: QUEUE behind earlier requests, LOCAL work, this broker's DISK, REMOTE waiting\n"
	  "for the FOLLOWER or another node, THROTTLE by a quota, BEHIND earlier responses, and\n"
	  "SEND. Intended waits, such as long polls, do not count. The partition is the one that\n"
	  "finished last; it is empty if the topic is deleted or hidden by ACLs. CLOSED: the\n"
	  "connection closed before the response had left. Exit code 4 if only some brokers\n"
	  "are listed, because others are down or run an older release. Needs the permission to\n"
	  "describe the cluster.",
	  "weir requests slow --around 2026-03-01T03:12\n"
	  "weir requests slow --since 1h --topic orders -o wide",
	  .json = "SlowRequestList[time:str broker:int api:str client_id:str principal:str "
		  "host:str port:int topic:str? partition:int? total_ms:num queue_ms:num "
		  "local_ms:num disk_ms:num remote_ms:num follower:int? throttle_ms:num "
		  "response_queue_ms:num send_ms:num closed:bool error:str?]",
	  .can_watch = true, .run = cmd_requests_slow,
	  .flags = { { "around", 0, "TIME", "only within 5 minutes of this time" },
		     { "since", 0, "TIME",
		       "only from this time on: 2h, or 2026-03-01T03:00 (UTC)" },
		     { "until", 0, "TIME", "only up to this time" },
		     { "broker", 0, "ID", "only requests to this broker" },
		     { "topic", 0, "NAME", "only requests in which this topic finished last" },
		     { "client-id", 0, "TEXT", "only client ids that contain this text" },
		     { "limit", 0, "N",
		       "the N slowest in total, also with --sort-by (default: 20)" } } },
	{ 0 },
};
