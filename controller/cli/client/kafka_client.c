/* kafka_client.c - blocking requests and responses, on the wire code that the brokers use.
 *
 * Each call names a version that both Weir and current Kafka support.  Nothing is negotiated, which
 * saves a round trip for each broker. */
#include "controller/cli/client/kafka_client.h"
#include "common/base/text.h"
#include "common/net/tls_fd.h"
#include "common/wire/header.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_authn.h"
#include "kafka/apis.h"
#include "kafka/metadata.h"

#include <stdio.h>
#include <unistd.h>

#define METADATA_VERSION 12

enum err kafka_dial(struct kafka *k, struct cli *cli, struct addr to, int64_t deadline_ms)
{
	enum err e;

	*k = (struct kafka){ .cli = cli, .fd = -1, .to = to, .opened_ms = cli_now_ms() };
	e = sock_dial(to, deadline_ms, &k->fd);
	if (!e && cli->tls)
		k->tls = tls_fd_new(cli->tls, k->fd, to.host);
	return e;
}

enum err kafka_open(struct kafka *k, struct cli *cli, struct addr to, int64_t deadline_ms)
{
	enum err e = kafka_dial(k, cli, to, deadline_ms);

	if (!e && cli->authn && (e = client_authn(k, deadline_ms))) {
		k->refusal = kafka_refusal(k); /* that of TLS would be gone after the close */
		kafka_close(k);
	}
	return e;
}

const char *kafka_refusal(const struct kafka *k)
{
	const char *why = k->tls ? tls_fd_why(k->tls) : NULL;

	if (k->refusal)
		return k->refusal;
	return why ? arena_printf(&k->cli->mem, "%s:%d: %s", k->to.host, k->to.port, why).at : NULL;
}

struct addr kafka_addr(struct cli *cli, const struct image_broker *b)
{
	const struct image_endpoint *at = NULL;
	struct str protocol = client_conf_get(cli, "security.protocol");

	if (protocol.n == 0)
		protocol = STR("PLAINTEXT");
	for (int32_t i = 0; i < b->n_endpoints && !at; i++)
		if (str_same(b->endpoints[i].protocol, protocol))
			at = &b->endpoints[i];
	at = at ? at : &b->endpoints[0];
	return (struct addr){ cli_z(cli, at->host), at->port };
}

void kafka_close(struct kafka *k)
{
	if (k->fd >= 0)
		close(k->fd);
	tls_free(k->tls);
	k->tls = NULL;
	k->fd = -1;
}

enum err kafka_exchange(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	enum err e = kafka_send(k, c, deadline_ms);

	return e ? e : kafka_receive(k, c, deadline_ms);
}

/* --explain: what goes over the wire, one line each. */
static void explain(struct kafka *k, const struct kafka_call *c, const char *arrow, size_t bytes)
{
	const char *name = "?";

	if (!cli_switch(k->cli, "explain"))
		return;
	for (int i = 0; i < KAFKA_APIS; i++)
		if (kafka_apis[i].key == c->key)
			name = kafka_apis[i].name;
	fprintf(stderr, "%s %s:%d   %s v%d   %zu bytes\n", arrow, k->to.host, k->to.port, name,
		c->version, bytes);
}

enum err kafka_receive(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	struct str frame;
	struct reader r;
	int32_t id;
	enum err e;

	ASSERT(k->fd >= 0 && k->answered_id < k->correlation_id);
	if ((e = sock_recv_frame(k->fd, k->tls, &k->cli->mem, deadline_ms, &frame)))
		return e;
	explain(k, c, "<-", frame.n);
	reader_init(&r, frame.at, frame.n);
	if ((e = response_header_decode(&r, c->key, c->version, &id)))
		return e;
	/* Kafka answers a connection's requests in order, so two can be under way without a table
	 * of them. */
	if (id != ++k->answered_id)
		return ERR_CORRUPT;
	return schema_decode(c->out_schema, c->version, &r, &k->cli->mem, c->out);
}

enum err kafka_send(struct kafka *k, const struct kafka_call *c, int64_t deadline_ms)
{
	struct request_header h = { .api_key = (int16_t)c->key,
				    .api_version = (int16_t)c->version,
				    .correlation_id = ++k->correlation_id,
				    .client_id = STR("weir") };
	struct buf *frame = request_frame(k->cli->bufs, &h, c->in_schema, c->in);
	enum err e;

	ASSERT(k->fd >= 0);
	if (!frame)
		return ERR_LIMIT;
	explain(k, c, "->", frame->len);
	e = sock_send(k->fd, k->tls, frame->at, frame->len, deadline_ms);
	buf_put(frame);
	return e;
}

enum err kafka_knock(struct cli *cli, struct addr at, int64_t deadline_ms)
{
	struct metadata_request in;
	struct metadata_response out;
	struct kafka k;
	enum err e = kafka_open(&k, cli, at, deadline_ms);

	schema_init(&metadata_request_schema, &in);
	if (!e)
		e = kafka_exchange(&k,
				   &(struct kafka_call){ API_METADATA, METADATA_VERSION,
							 &metadata_request_schema,
							 &metadata_response_schema, &in, &out },
				   deadline_ms);
	kafka_close(&k);
	return e;
}
