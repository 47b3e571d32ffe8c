/* cmd_clients.c - weir clients list and metrics: the connections of every broker, and the metrics
 * that clients have pushed to it.  The brokers filter them. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/client/view.h"
#include "controller/cli/commands.h"
#include "kafka/weir_client_metrics.h"
#include "kafka/weir_clients.h"

#include <arpa/inet.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define REQUEST_MS 10000
#define FENCED_REQUEST_MS 2000 /* it may still serve clients, but more likely it hangs */

static bool is_ip_address(const char *text)
{
	struct in6_addr bytes;

	return inet_pton(AF_INET, text, &bytes) == 1 || inet_pton(AF_INET6, text, &bytes) == 1;
}

static struct str read_principal(struct cli *cli)
{
	const char *user = cli_flag(cli, "user");

	return !user || str_has_prefix(str_of(user), STR("User:"))
		       ? str_of(user)
		       : arena_printf(&cli->mem, "User:%s", user);
}

static int read_filters(struct cli *cli, struct weir_clients_request *in)
{
	const char *host = cli_flag(cli, "host");
	int64_t limit;

	schema_init(&weir_clients_request_schema, in);
	if (!cli_number(cli, "limit", INT32_MAX, &limit) ||
	    !cli_age(cli, "idle", 0, &in->min_idle_ms))
		return CLI_USAGE;
	if (host && !is_ip_address(host))
		return cli_fail(cli, CLI_USAGE,
				"--host %s: brokers know only the IP addresses of their clients, "
				"such as 127.0.0.1",
				host);
	in->principal = read_principal(cli);
	in->limit = (int32_t)i64_min(limit, INT32_MAX);
	in->host = str_of(host);
	in->listener = str_of(cli_flag(cli, "listener"));
	in->client_id = str_of(cli_flag(cli, "client-id"));
	in->software = str_of(cli_flag(cli, "software"));
	return CLI_OK;
}

/* Returns an exit code after a note on stderr.  The last two point into the call's response. */
static int request_clients(struct cli *cli, const struct image_broker *b,
			   const struct kafka_call *call, const int16_t *error_code,
			   const struct str *error_message)
{
	int64_t timeout_ms = b->is_fenced ? FENCED_REQUEST_MS : REQUEST_MS;
	enum err e = cluster_request(cli, b->id, *call, timeout_ms);

	if (!e && *error_code)
		return cli_fail_code(cli, *error_code, *error_message,
				     "broker %d does not list its clients", b->id);
	if (!e)
		return CLI_OK;
	/* A broker closes the connection when it does not know an API. */
	if (e == ERR_CLOSED &&
	    !kafka_knock(cli, cluster_find_address(cli, b->id), cli_now_ms() + timeout_ms)) {
		(void)fprintf(
			stderr,
			"note: broker %d runs an older release, which cannot list its clients\n",
			b->id);
		return CLI_FAILED;
	}
	(void)fprintf(stderr, "note: broker %d %s (%s): its clients are not listed\n", b->id,
		      b->is_fenced ? "is fenced and does not respond" : "does not respond",
		      err_text(e));
	return CLI_UNREACHABLE;
}

static int compare_clients(const void *a, const void *b)
{
	const struct weir_clients_response_client *x = a, *y = b;
	int order = str_cmp(x->host, y->host);

	if (!order)
		order = str_cmp(x->client_id, y->client_id);
	if (!order)
		order = str_cmp(x->listener, y->listener);
	return order ? order : (x->port > y->port) - (x->port < y->port);
}

static void add_rows(struct out *o, int32_t broker, struct weir_clients_response *r)
{
	int64_t now_ms = time_now_ms();

	if (r->n_clients > 0)
		qsort(r->clients, (size_t)r->n_clients, sizeof(*r->clients), compare_clients);
	for (int32_t i = 0; i < r->n_clients; i++) {
		const struct weir_clients_response_client *c = &r->clients[i];

		if (i > 0 && compare_clients(c - 1, c) == 0)
			continue; /* it moved to another shard during the listing */
		out_client_id(o, c->client_id);
		out_i64(o, broker);
		out_str(o, c->host);
		out_i64(o, c->port);
		out_str(o, c->listener);
		out_str(o, c->principal);
		out_str(o, c->software_name);
		out_str(o, c->software_version);
		out_z(o, text_of_time(o->cli, now_ms - c->age_ms));
		out_duration(o, c->age_ms);
		out_duration(o, c->idle_ms);
	}
}

/* Adds the rows of one broker, and returns an exit code; with CLI_PARTLY it has added some. */
typedef int add_broker_fn(struct out *, const struct image_broker *, void *arg);

/* Fills and prints the table; only_broker -1 means all. */
static int print_brokers(struct out *o, const struct image *image, int64_t only_broker,
			 add_broker_fn *add_broker, void *arg)
{
	int failure = CLI_OK, n_listed = 0;

	if (only_broker < 0) {
		silent_brokers_detect(o->cli, BROKERS_IN_SERVICE, REQUEST_MS);
		silent_brokers_detect(o->cli, BROKERS_FENCED, FENCED_REQUEST_MS);
	}
	for (int32_t i = 0; i < image->n_brokers; i++) {
		int code;

		if (only_broker >= 0 && image->brokers[i]->id != only_broker)
			continue;
		code = add_broker(o, image->brokers[i], arg);
		n_listed += code == CLI_OK || code == CLI_PARTLY;
		if (code && failure != CLI_DENIED)
			failure = code;
	}
	if (failure && n_listed == 0) {
		out_drop(o);
		return failure;
	}
	out_end(o);
	return failure ? CLI_PARTLY : CLI_OK;
}

static int list_brokers(struct out *o, const char *command, add_broker_fn *add_broker, void *arg)
{
	struct cli *cli = o->cli;
	int64_t broker;
	struct view v;
	int code;

	if (!cli_number(cli, "broker", -1, &broker))
		return CLI_USAGE;
	if (cli_flag(cli, "saved"))
		return cli_fail(cli, CLI_USAGE, "%s needs a running cluster, not --saved", command);
	if ((code = view_load(cli, &v)))
		return code;
	if (broker > INT32_MAX || (broker >= 0 && !image_broker(v.image, (int32_t)broker)))
		code = cli_fail(cli, CLI_MISSING, "there is no broker %lld; see: weir brokers list",
				(long long)broker);
	else
		code = print_brokers(o, v.image, broker, add_broker, arg);
	view_fini(&v);
	return code;
}

static int add_connections(struct out *o, const struct image_broker *b, void *arg)
{
	const struct weir_clients_request *in = arg;
	struct weir_clients_response r = { 0 };
	struct kafka_call call = requests_make_call(API_WEIR_CLIENTS, 0, in, &r);
	int code = request_clients(o->cli, b, &call, &r.error_code, &r.error_message);

	if (code)
		return code;
	add_rows(o, b->id, &r);
	if (r.matches <= r.n_clients)
		return CLI_OK;
	(void)fprintf(stderr, "note: broker %d has %d such connections; %d are listed\n", b->id,
		      r.matches, r.n_clients);
	return r.n_clients < in->limit ? CLI_PARTLY : CLI_OK;
}

static int cmd_clients_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "CLIENT", "client_id", OUT_LEFT },  { "BROKER", "broker", OUT_RIGHT },
		{ "HOST", "host", OUT_LEFT },         { "PORT", "port", OUT_RIGHT | OUT_WIDE },
		{ "LISTENER", "listener", OUT_LEFT }, { "PRINCIPAL", "principal", OUT_LEFT },
		{ "SOFTWARE", "software", OUT_LEFT }, { "VERSION", "version", OUT_LEFT },
		{ "SINCE", "since", OUT_WIDE },       { "AGE", "age_ms", OUT_RIGHT },
		{ "IDLE", "idle_ms", OUT_RIGHT },
	};
	struct weir_clients_request in;
	struct out o;
	int code = read_filters(cli, &in);

	if (code)
		return code;
	out_begin(&o, cli, "ClientList", columns, ARRAY_LEN(columns));
	return list_brokers(&o, "clients list", add_connections, &in);
}

/* ---- metrics --------------------------------------------------------------------------------- */

struct metrics_listing {
	struct weir_client_metrics_request filter;
	bool lacks_subscriptions;
};

static int compare_instances(const void *a, const void *b)
{
	const struct weir_client_metrics_response_client *x = a, *y = b;
	int order = str_cmp(x->client_id, y->client_id);

	return order ? order : memcmp(x->instance_id.b, y->instance_id.b, sizeof(struct uuid));
}

static int compare_samples(const void *a, const void *b)
{
	const struct weir_client_metrics_response_sample *x = a, *y = b;
	int order = str_cmp(x->name, y->name);

	for (int32_t i = 0; !order && i < i32_min(x->n_labels, y->n_labels); i++)
		order = str_cmp(x->labels[i].value, y->labels[i].value);
	return order ? order : x->n_labels - y->n_labels;
}

/* node_id=1 for people, and a list of names and values in JSON. */
static void add_labels(struct out *o, const struct weir_client_metrics_response_sample *s)
{
	struct text shown, json;
	size_t cap = 8;

	for (int32_t i = 0; i < s->n_labels; i++)
		cap += 6 * (s->labels[i].name.n + s->labels[i].value.n) +
		       32; /* \u0001 for a byte */
	text_init(&shown, arena_must(&o->cli->mem, cap), cap);
	text_init(&json, arena_must(&o->cli->mem, cap), cap);
	text_str(&json, STR("["));
	for (int32_t i = 0; i < s->n_labels; i++) {
		text_printf(&shown, "%s%.*s=", i ? "," : "", (int)s->labels[i].name.n,
			    s->labels[i].name.at);
		text_str(&shown, s->labels[i].value);
		text_printf(&json, "%s{\"name\":", i ? "," : "");
		text_json(&json, s->labels[i].name);
		text_str(&json, STR(",\"value\":"));
		text_json(&json, s->labels[i].value);
		text_str(&json, STR("}"));
	}
	text_str(&json, STR("]"));
	out_cell(o, shown.n > 0 ? shown.at : "-", json.at);
}

static void add_samples(struct out *o, int32_t broker,
			struct weir_client_metrics_response_client *c)
{
	struct arena *mem = &o->cli->mem;
	char id[UUID_TEXT];

	uuid_text(c->instance_id, id);
	if (c->n_samples > 0)
		qsort(c->samples, (size_t)c->n_samples, sizeof(*c->samples), compare_samples);
	for (int32_t i = 0; i < c->n_samples; i++) {
		const struct weir_client_metrics_response_sample *s = &c->samples[i];
		struct str name = s->name;

		if (!isfinite(s->value)) /* JSON has no such number */
			continue;
		if (out_is_for_people(o->cli))
			(void)str_skip_prefix(&name, STR("org.apache.kafka."));
		out_client_id(o, c->client_id);
		out_z(o, id);
		out_i64(o, broker);
		out_str(o, c->host);
		out_str(o, c->principal);
		out_str(o, c->software_name);
		out_str(o, c->software_version);
		out_str(o, c->group_id.n > 0 ? c->group_id : (struct str){ 0 });
		out_str(o, name);
		add_labels(o, s);
		out_cell(o, arena_printf(mem, fabs(s->value) < 1e6 ? "%.6g" : "%.15g", s->value).at,
			 arena_printf(mem, "%.15g", s->value).at);
		out_duration(o, s->age_ms);
	}
}

static int add_metrics(struct out *o, const struct image_broker *b, void *arg)
{
	struct metrics_listing *listing = arg;
	struct weir_client_metrics_response r = { 0 };
	struct kafka_call call =
		requests_make_call(API_WEIR_CLIENT_METRICS, 0, &listing->filter, &r);
	int code = request_clients(o->cli, b, &call, &r.error_code, &r.error_message);

	if (code)
		return code;
	listing->lacks_subscriptions |= r.subscriptions == 0;
	if (r.n_clients > 0)
		qsort(r.clients, (size_t)r.n_clients, sizeof(*r.clients), compare_instances);
	for (int32_t i = 0; i < r.n_clients; i++)
		add_samples(o, b->id, &r.clients[i]);
	if (r.dropped > 0 && r.subscriptions > 0)
		(void)fprintf(
			stderr,
			"note: broker %d has dropped %lld samples or clients since it started; "
			"weir_telemetry_dropped_total has the reasons\n",
			b->id, (long long)r.dropped);
	return CLI_OK;
}

static int cmd_clients_metrics(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "CLIENT", "client_id", OUT_LEFT },
		{ "INSTANCE", "instance_id", OUT_LEFT },
		{ "BROKER", "broker", OUT_RIGHT | OUT_WIDE },
		{ "HOST", "host", OUT_WIDE },
		{ "PRINCIPAL", "principal", OUT_WIDE },
		{ "SOFTWARE", "software", OUT_WIDE },
		{ "VERSION", "version", OUT_WIDE },
		{ "GROUP", "group", OUT_WIDE },
		{ "METRIC", "metric", OUT_LEFT },
		{ "LABELS", "labels", OUT_LEFT },
		{ "VALUE", "value", OUT_RIGHT },
		{ "AGE", "age_ms", OUT_RIGHT },
	};
	struct metrics_listing listing = { .filter = { read_principal(cli),
						       str_of(cli_flag(cli, "client-id")),
						       str_of(cli_flag(cli, "metric")) } };
	struct out o;
	int code;

	out_begin(&o, cli, "ClientMetricList", columns, ARRAY_LEN(columns));
	code = list_brokers(&o, "clients metrics", add_metrics, &listing);
	if (listing.lacks_subscriptions)
		(void)fputs(
			"note: clients push metrics only for a subscription, such as: weir configs "
			"set client-metrics/all metrics=org.apache.kafka. interval.ms=30s\n",
			stderr);
	return code;
}

const struct cmd clients_commands[] = {
	{ "clients list", "", 0, 0, "list the connections to the brokers, with user and library",
	  "One row per connection, including those of other brokers and of this command. CLIENT "
	  "is\n"
	  "the client id that the connection began with. SOFTWARE and VERSION are what the client\n"
	  "reports in ApiVersions; old clients report none. PRINCIPAL is empty until the client\n"
	  "has authenticated. IDLE is the time since its last request. A broker lists at most\n"
	  "100,000 connections. Exit code 4 if the list is incomplete, as when a broker is down "
	  "or\n"
	  "runs an older release. Needs the permission to describe the cluster.\n"
	  "weir clients metrics shows the latency and errors that the clients report.",
	  "weir clients list\nweir clients list --user alice --idle 5m\n"
	  "weir clients list --software rdkafka --columns host,client_id,version -o csv",
	  .json = "ClientList[client_id:str? broker:int host:str port:int listener:str "
		  "principal:str? software:str? version:str? since:str age_ms:int idle_ms:int]",
	  .can_watch = true, .run = cmd_clients_list,
	  .flags = { { "broker", 0, "ID", "only connections to this broker" },
		     { "user", 0, "NAME", "only this principal; User: may be omitted" },
		     { "host", 0, "IP", "only from this IP address, as the HOST column has it" },
		     { "listener", 0, "NAME", "only on this listener" },
		     { "client-id", 0, "TEXT", "only client ids that contain this text" },
		     { "software", 0, "TEXT", "only libraries whose name contains this text" },
		     { "idle", 0, "TIME", "only connections without a request for this long" },
		     { "limit", 0, "N", "at most this many connections per broker" } } },
	{ "clients metrics", "", 0, 0, "show the metrics that clients push, such as their latency",
	  "Clients push their own metrics (KIP-714) while a subscription requests them; see\n"
	  "weir configs set. One row per client instance and series. Counters are the sums of\n"
	  "what that broker has received. AGE is the time since the push. Tables leave out the\n"
	  "prefix org.apache.kafka. Exit code 4 if a broker is down or runs an older release.\n"
	  "Needs the permission to describe the cluster.",
	  "weir clients metrics --metric latency\n"
	  "weir clients metrics --client-id billing --metric error -o wide",
	  .json = "ClientMetricList[client_id:str instance_id:str broker:int host:str "
		  "principal:str software:str version:str group:str? metric:str "
		  "labels:[{name:str value:str}] value:num age_ms:int]",
	  .can_watch = true, .run = cmd_clients_metrics,
	  .flags = { { "broker", 0, "ID", "only clients that push to this broker" },
		     { "user", 0, "NAME", "only this principal; User: may be omitted" },
		     { "client-id", 0, "TEXT", "only client ids that contain this text" },
		     { "metric", 0, "TEXT", "only metrics whose name contains this text" } } },
	{ 0 },
};
