/* wrong_protocol.c - logs connections that speak another protocol than their port.
 *
 * Other protocols are recognized by their first four bytes, which are not a valid frame size.
 * Without a log line such a connection would close silently, and the user would look for the fault
 * in the network. */
#include "common/net/tls.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include <stdio.h>

static bool is_http(const uint8_t head[SIZE_BYTES])
{
	static const char words[][SIZE_BYTES + 1] = { "GET ", "HEAD", "POST", "PUT ",
						      "DELE", "OPTI", "PATC", "CONN",
						      "TRAC", "PRI ", "HTTP" };
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (memcmp(head, words[i], SIZE_BYTES) == 0)
			return true;
	return false;
}

/* A record of type handshake or alert, version 3.x (RFC 8446, 5.1). */
static bool is_tls(const uint8_t head[SIZE_BYTES])
{
	return (head[0] == 0x16 || head[0] == 0x15) && head[1] == 3 && head[2] <= 4;
}

void wrong_protocol_log(const struct conn *c)
{
	char peer[80], port[300];
	struct peer_addr here;
	uint32_t size = load_be32(c->head);
	net_peers.name(c, peer, sizeof(peer));
	net_peers.local_addr(c, &here);
	snprintf(port, sizeof(port), "%s:%d", here.host, here.port);
	if (is_tls(c->head))
		log_warn("net",
			 "TLS received on a plaintext port, connection closed: set the client to "
			 "PLAINTEXT (security.protocol)",
			 F_Z("peer", peer), F_Z("port", port));
	else if (is_http(c->head))
		log_warn("net",
			 "HTTP received on a non-HTTP port, connection closed: a browser, a probe "
			 "or a proxy has the wrong port",
			 F_Z("peer", peer), F_Z("port", port));
	else if (size > INT32_MAX)
		log_warn("net", "the bytes received are not a request, connection closed",
			 F_Z("peer", peer), F_Z("port", port), F_I64("first_bytes", size));
	else
		log_warn("net",
			 "a request exceeds the size limit, connection closed: send smaller "
			 "requests, or raise socket.request.max.bytes",
			 F_Z("peer", peer), F_Z("port", port), F_I64("bytes", size),
			 F_I64("limit", c->frame_max));
}

void wrong_protocol_log_not_tls(const struct conn *c)
{
	char peer[80], port[300];
	struct peer_addr here;

	net_peers.name(c, peer, sizeof(peer));
	net_peers.local_addr(c, &here);
	snprintf(port, sizeof(port), "%s:%d", here.host, here.port);
	if (is_http(c->head))
		log_warn("net",
			 "HTTP received on a TLS port, connection closed: a browser, a probe or a "
			 "proxy has the wrong port",
			 F_Z("peer", peer), F_Z("port", port));
	else
		log_warn("net",
			 "plaintext received on a TLS port, connection closed: set the client to "
			 "SSL or SASL_SSL (security.protocol)",
			 F_Z("peer", peer), F_Z("port", port));
}
