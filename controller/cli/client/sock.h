/* sock.h - blocking sockets with a deadline, for frames: an int32 size and that many bytes.
 *
 * Deadlines are cli_now_ms() times.  Whoever dialled closes. */
#pragma once
#include "controller/cli/base/cli.h"

struct iovec;
struct tls;
struct addr {
	const char *host;
	int32_t port;
};

/* Makes a deadline limit the time without progress instead of the total, so that large frames pass
 * slow links.  Calls with the same deadline belong to one exchange and share its extension. */
struct sock_extension { /* one for each connection; zeroed at first */
	int64_t deadline_ms, extra_ms;
};

/* An address or listener of address.h, with `port` as the default.  The host is in cli->mem. */
must_check bool addr_parse(struct cli *, struct str, int32_t port, struct addr *);
/* ERR_NOT_FOUND: no such host; ERR_REFUSED: nobody listens; ERR_TIMEOUT.  The time of the name
 * lookup does not count. */
must_check enum err sock_dial(struct addr, int64_t deadline_ms, int *fd);
int64_t sock_get_round_trip_ms(int fd); /* as the kernel has measured it; 0: unknown */
/* Could somebody listen there now? */
must_check bool sock_is_free(int32_t loopback_port);
/* A non-blocking listener on every address; -1: see errno. */
int sock_listen(int32_t port);
must_check enum err sock_complete_handshake(int fd, struct tls *, int64_t deadline_ms);
/* tls: NULL in the clear; after an error ask tls_fd_why.  Without an extension the deadline is
 * fixed, so that an unauthenticated peer cannot extend it. */
must_check enum err sock_send(int fd, struct tls *, const void *, size_t n, int64_t deadline_ms,
			      struct sock_extension *);
/* One frame without its size, in the arena.  ERR_CLOSED, ERR_TIMEOUT, ERR_LIMIT. */
must_check enum err sock_recv_frame(int fd, struct tls *, struct arena *, int64_t deadline_ms,
				    struct sock_extension *, struct str *frame);
