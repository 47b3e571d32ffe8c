/* cmd_clients.c - weir clients list: the connections of every broker.  The brokers filter them. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/broker_request.h"
#include "controller/cli/client/view.h"
#include "controller/cli/commands.h"
#include "kafka/apis.h"
#include "kafka/weir_clients.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#define REQUEST_MS 10000
#define FENCED_REQUEST_MS 2000 /* it may still serve clients, but more likely it hangs */

static bool is_ip_address(const char *text)
{
	struct in6_addr bytes;

	return inet_pton(AF_INET, text, &bytes) == 1 || inet_pton(AF_INET6, text, &bytes) == 1;
}

static int read_filters(struct cli *cli, struct weir_clients_request *in, int64_t *broker)
{
	const char *user = cli_flag(cli, "user"), *host = cli_flag(cli, "host");
	int64_t limit;

	schema_init(&weir_clients_request_schema, in);
	if (!cli_number(cli, "broker", -1, broker) ||
	    !cli_number(cli, "limit", INT32_MAX, &limit) ||
	    !cli_age(cli, "idle", 0, &in->min_idle_ms))
		return CLI_USAGE;
	if (cli_flag(cli, "saved"))
		return cli_fail(cli, CLI_USAGE,
				"clients list needs a running cluster, not --saved");
	if (host && !is_ip_address(host))
		return cli_fail(cli, CLI_USAGE,
				"--host %s: brokers know only the IP addresses of their clients, "
				"such as 127.0.0.1",
				host);
	if (user)
		in->principal = str_has_prefix(str_of(user), STR("User:"))
					? str_of(user)
					: arena_printf(&cli->mem, "User:%s", user);
	in->limit = (int32_t)i64_min(limit, INT32_MAX);
	in->host = str_of(host);
	in->listener = str_of(cli_flag(cli, "listener"));
	in->client_id = str_of(cli_flag(cli, "client-id"));
	in->software = str_of(cli_flag(cli, "software"));
	return CLI_OK;
}

/* Returns an exit code after a note on stderr. */
static int request_clients(struct cli *cli, const struct image_broker *b,
			   const struct weir_clients_request *in, struct weir_clients_response *out)
{
	int64_t timeout_ms = b->is_fenced ? FENCED_REQUEST_MS : REQUEST_MS;
	enum err e = broker_request(cli, b,
				    &(struct kafka_call){ API_WEIR_CLIENTS, 0,
							  &weir_clients_request_schema,
							  &weir_clients_response_schema, in, out },
				    timeout_ms);

	if (!e && out->error_code)
		return cli_fail_code(cli, out->error_code, out->error_message,
				     "broker %d does not list its clients", b->id);
	if (!e)
		return CLI_OK;
	/* A broker closes the connection when it does not know an API. */
	if (e == ERR_CLOSED && !kafka_knock(cli, kafka_addr(cli, b), cli_now_ms() + timeout_ms)) {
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

/* A cell ends at a zero byte, which would let a client pass for another one. */
static void add_client_id(struct out *o, struct str id)
{
	if (id.n > 0 && memchr(id.at, 0, id.n) &&
	    (out_is_for_people(o->cli) || o->cli->format == FORMAT_NAME))
		id = str_of(text_of_user_str(o->cli, id));
	out_str(o, id);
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
		add_client_id(o, c->client_id);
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

static int list_clients(struct cli *cli, const struct image *image,
			const struct weir_clients_request *in, int64_t only_broker)
{
	static const struct out_column columns[] = {
		{ "CLIENT", "client_id", OUT_LEFT },  { "BROKER", "broker", OUT_RIGHT },
		{ "HOST", "host", OUT_LEFT },         { "PORT", "port", OUT_RIGHT | OUT_WIDE },
		{ "LISTENER", "listener", OUT_LEFT }, { "PRINCIPAL", "principal", OUT_LEFT },
		{ "SOFTWARE", "software", OUT_LEFT }, { "VERSION", "version", OUT_LEFT },
		{ "SINCE", "since", OUT_WIDE },       { "AGE", "age_ms", OUT_RIGHT },
		{ "IDLE", "idle_ms", OUT_RIGHT },
	};
	int failure = CLI_OK, n_listed = 0;
	struct out o;

	out_begin(&o, cli, "ClientList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < image->n_brokers; i++) {
		const struct image_broker *b = image->brokers[i];
		struct weir_clients_response r;
		int code;

		if (only_broker >= 0 && b->id != only_broker)
			continue;
		if ((code = request_clients(cli, b, in, &r))) {
			failure = failure == CLI_DENIED ? failure : code;
			continue;
		}
		n_listed++;
		add_rows(&o, b->id, &r);
		if (r.matches > r.n_clients)
			(void)fprintf(stderr,
				      "note: broker %d has %d such connections; %d are listed\n",
				      b->id, r.matches, r.n_clients);
		if (r.matches > r.n_clients && r.n_clients < in->limit)
			failure = CLI_PARTLY;
	}
	if (failure && n_listed == 0) {
		out_drop(&o);
		return failure;
	}
	out_end(&o);
	return failure ? CLI_PARTLY : CLI_OK;
}

static int cmd_clients_list(struct cli *cli)
{
	struct weir_clients_request in;
	int64_t broker;
	struct view v;
	int code = read_filters(cli, &in, &broker);

	if (code || (code = view_load(cli, &v)))
		return code;
	if (broker > INT32_MAX || (broker >= 0 && !image_broker(v.image, (int32_t)broker)))
		code = cli_fail(cli, CLI_MISSING, "there is no broker %lld; see: weir brokers list",
				(long long)broker);
	else
		code = list_clients(cli, v.image, &in, broker);
	view_fini(&v);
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
	  "runs an older release. Needs the permission to describe the cluster.",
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
	{ 0 },
};
