/* share_link.c - a connection of a share consumer, with one request in flight.
 *
 * Only the wait for a response is shared with the other connections.  Connecting, sending, and
 * reading a response that has begun to arrive all block. */
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/share/share_consumer_priv.h"

#include <stdarg.h>
#include <stdio.h>

#define SHORT_TIMEOUT_MS 2000
#define DOUBLINGS_MAX 3

void share_note_problem(struct share_consumer *c, const char *format, ...)
{
	va_list args;

	if (c->failure)
		return;
	va_start(args, format);
	vsnprintf(c->problem, sizeof(c->problem), format, args);
	va_end(args);
}

void share_note_error(struct share_consumer *c, bool is_fatal, const char *topic, int error,
		      struct str message, const char *what)
{
	if (c->failure)
		return;
	if (message.n == 0)
		message = str_of(kerr_text(error));
	share_note_problem(c, "%s %.255s: %.*s", what, topic ? topic : c->conf.group,
			   (int)message.n, message.at);
	if (is_fatal) {
		c->failure = (enum kerr)error;
		c->failed_topic = topic;
	}
}

bool share_link_is_ready(const struct share_link *l)
{
	return !l->on_response && cli_now_ms() >= l->retry_ms;
}

int64_t share_link_get_short_timeout(const struct share_consumer *c, const struct share_link *l)
{
	int64_t timeout_ms = SHORT_TIMEOUT_MS << i32_min(l->n_failures, DOUBLINGS_MAX);

	/* SCRAM can take seconds on a busy machine, even where requests have less time. */
	return l->n_failures && c->cli.authn ? timeout_ms : i64_min(timeout_ms, c->conf.request_ms);
}

void share_link_drop(struct share_consumer *c, struct share_link *l)
{
	kafka_close(&l->conn);
	l->on_response = NULL;
	l->retry_ms = cli_now_ms() + (SHARE_RETRY_MS << l->n_failures) / 2;
	l->n_failures = i32_min(l->n_failures + 1, DOUBLINGS_MAX);
	l->on_lost(c, l);
}

static void fail_link(struct share_consumer *c, struct share_link *l, enum err e)
{
	struct cluster_part failed = { 0 };

	cluster_fail_part(&failed, &l->conn, e);
	share_note_problem(c, "%s", failed.problem);
	share_link_drop(c, l);
}

void share_link_send(struct share_consumer *c, struct share_link *l, struct kafka_call call,
		     int64_t timeout_ms, share_handler *on_response)
{
	enum err e = ERR_OK;

	if (l->conn.fd < 0)
		e = kafka_open(&l->conn, &c->cli, (struct addr){ l->address.host, l->address.port },
			       cli_now_ms() + share_link_get_short_timeout(c, l));
	l->sent_ms = cli_now_ms();
	if (e ||
	    (e = kafka_send(&l->conn, &call, l->sent_ms + share_link_get_short_timeout(c, l)))) {
		fail_link(c, l, e);
		return;
	}
	l->call = call;
	l->on_response = on_response;
	l->deadline_ms = cli_now_ms() + timeout_ms;
}

static void receive_response(struct share_consumer *c, struct share_link *l)
{
	share_handler *on_response = l->on_response;
	enum err e;

	l->call.out = schema_new(l->call.out_schema, &c->cli.mem, 1);
	/* The request's own deadline may have passed while the caller did not poll. */
	if ((e = kafka_receive(&l->conn, &l->call, cli_now_ms() + c->conf.request_ms))) {
		fail_link(c, l, e);
		return;
	}
	l->on_response = NULL;
	l->n_failures = 0;
	on_response(c, l, l->call.out);
}

void share_link_check(struct share_consumer *c, struct share_link *l, bool is_readable)
{
	if (is_readable && l->on_response)
		receive_response(c, l);
	else if (is_readable) /* only its end makes an idle connection readable */
		fail_link(c, l, ERR_CLOSED);
	else if (l->on_response && cli_now_ms() >= l->deadline_ms)
		fail_link(c, l, ERR_TIMEOUT);
}
