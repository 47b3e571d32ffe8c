/* channel.c - see channel.h. */
#include "controller/cli/node/channel.h"

#include "common/base/arena_pb.h"
#include "common/base/endian.h"

#include <unistd.h>

struct tls_conf channel_make_tls_conf(void)
{
	struct conf_row rows[TLS_CONF_ROWS];
	struct tls_conf conf = { 0 };
	int n = tls_conf_rows(rows, 0);

	for (int i = 0; i < n; i++) {
		struct str value = str_of(rows[i].def);

		if (rows[i].type != CONF_ENUM && rows[i].type != CONF_BOOL)
			memcpy((char *)&conf + rows[i].at, &value, sizeof(value));
	}
	return conf;
}

static bool note_result(struct channel *c, enum err e)
{
	const char *why = e ? tls_fd_why(c->tls) : NULL;

	if (!why && e == ERR_CLOSED)
		why = "the connection was closed; see the journal of that host, and try again";
	if (e)
		c->why = cli_z(c->cli, str_of(why ? why : err_text(e)));
	return !e;
}

bool channel_dial(struct channel *c, struct cli *cli, struct addr to)
{
	enum err e;

	*c = (struct channel){ .cli = cli, .fd = -1 };
	e = sock_dial(to, cli_now_ms() + CHANNEL_STEP_MS, &c->fd);
	if (e == ERR_NOT_FOUND)
		c->why = "the name does not resolve; add it to DNS or /etc/hosts";
	else if (e == ERR_REFUSED)
		c->why = "connection refused; check the name's address, the firewall and the "
			 "service";
	else if (e)
		c->why = "no response; check the name's address, the firewall and that the host is "
			 "up";
	return !e;
}

bool channel_start_tls(struct channel *c, const struct tls_conf *conf, const char *host)
{
	struct tls_context *context;
	char why[TLS_WHY_MAX];

	if (net_tls.open(NULL, "TLS", conf, &context, why, sizeof(why))) {
		c->why = cli_z(c->cli, str_of(why));
		return false;
	}
	c->tls = tls_fd_new(context, c->fd, host);
	net_tls.close(context);
	return true;
}

bool channel_complete_handshake(struct channel *c)
{
	return note_result(c,
			   sock_complete_handshake(c->fd, c->tls, cli_now_ms() + CHANNEL_STEP_MS));
}

bool channel_send(struct channel *c, const ProtobufCMessage *m)
{
	size_t n = protobuf_c_message_get_packed_size(m);
	uint8_t *frame = arena_must(&c->cli->mem, sizeof(uint32_t) + n);

	store_be32(frame, (uint32_t)protobuf_c_message_pack(m, frame + sizeof(uint32_t)));
	return note_result(c, sock_send(c->fd, c->tls, frame, sizeof(uint32_t) + n,
					cli_now_ms() + CHANNEL_STEP_MS, NULL));
}

void *channel_receive(struct channel *c, const ProtobufCMessageDescriptor *type, size_t max_bytes,
		      int64_t timeout_ms)
{
	ProtobufCAllocator memory = arena_pb(&c->cli->mem);
	struct arena bounded;
	struct str frame;
	void *m = NULL;

	arena_init(&bounded, max_bytes);
	if (note_result(c, sock_recv_frame(c->fd, c->tls, &bounded, cli_now_ms() + timeout_ms, NULL,
					   &frame))) {
		m = protobuf_c_message_unpack(type, &memory, frame.n, (const uint8_t *)frame.at);
		(void)note_result(c, m ? ERR_OK : ERR_CORRUPT);
	}
	arena_fini(&bounded);
	return m;
}

void channel_close(struct channel *c)
{
	tls_free(c->tls);
	if (c->fd >= 0)
		close(c->fd);
	c->tls = NULL;
	c->fd = -1;
}
