/* sock.c - poll before every blocking step, against one deadline for the whole exchange. */
#include "controller/cli/client/sock.h"
#include "common/base/endian.h"
#include "common/base/text.h"
#include "common/env/address.h"
#include "common/net/tls_fd.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAME_BYTES_MAX (1 << 30)
#define ADDRS_MAX 8    /* of one name */
#define STAGGER_MS 250 /* RFC 8305, section 8 */
#define SAMPLE_MS 100
#define PROGRESS_BYTES (16 << 10) /* less does not extend a deadline */

/* As in Kafka's clients, the NAME:// of a listener is ignored: security.protocol decides. */
static bool parse_with_port(struct str text, struct peer_addr *out)
{
	struct str name;

	return !address_parse(text, out) || !address_parse_listener(text, &name, out);
}

bool addr_parse(struct cli *cli, struct str text, int32_t port, struct addr *out)
{
	const char *given = cli_z(cli, str_trim(text)), *colon = strrchr(given, ':');
	/* The last colon may also be that of NAME:// or of a bracketed IPv6 address. */
	bool has_port = colon && !strpbrk(colon, "/]");
	struct peer_addr at;

	if (!parse_with_port(
		    has_port ? str_of(given) : arena_printf(&cli->mem, "%s:%d", given, port), &at))
		return false;
	*out = (struct addr){ cli_z(cli, str_of(at.host)), at.port };
	return at.host[0] && at.port > 0;
}

/* ERR_OK: the fd is ready for `events`. */
static enum err wait_for(int fd, short events, int64_t deadline_ms)
{
	struct pollfd p = { .fd = fd, .events = events };

	for (;;) {
		int64_t left = i64_max(0, deadline_ms - cli_now_ms());
		int n = poll(&p, 1, (int)i64_min(left, INT32_MAX));

		if (n > 0)
			return ERR_OK;
		if (n == 0)
			return ERR_TIMEOUT;
		if (errno != EINTR)
			return err_of_errno(errno);
	}
}

/* Addresses under way at the same time; who has failed has the fd -1, which poll passes over. */
struct tries {
	struct pollfd v[ADDRS_MAX];
	nfds_t n;
	int n_open;
	enum err last;
};

static enum err connect_err(int code)
{
	return code == ECONNREFUSED ? ERR_REFUSED : err_of_errno(code);
}

/* Without waiting, so that a host that swallows packets costs our deadline and not the kernel's two
 * minutes. */
static void begin(struct tries *t, const struct addrinfo *ai)
{
	int fd = socket(ai->ai_family, ai->ai_socktype | SOCK_NONBLOCK | SOCK_CLOEXEC,
			ai->ai_protocol);

	if (fd < 0 || (connect(fd, ai->ai_addr, ai->ai_addrlen) < 0 && errno != EINPROGRESS)) {
		t->last = connect_err(errno);
		if (fd >= 0)
			close(fd);
		return;
	}
	t->v[t->n++] = (struct pollfd){ .fd = fd, .events = POLLOUT };
	t->n_open++;
}

/* The first that is connected, taken out; -1: somebody failed, or nothing happened until then.
 * Writable also means failed; only SO_ERROR tells (connect(2), EINPROGRESS). */
static int look(struct tries *t, int64_t until_ms)
{
	int64_t left = i64_max(0, until_ms - cli_now_ms());

	if (poll(t->v, t->n, (int)i64_min(left, INT32_MAX)) <= 0)
		return -1;
	for (nfds_t i = 0; i < t->n; i++) {
		int fd = t->v[i].fd, failed = 0;
		socklen_t n = sizeof(failed);

		if (fd < 0 || !t->v[i].revents)
			continue;
		t->v[i].fd = -1;
		t->n_open--;
		(void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &n);
		if (!failed)
			return fd;
		t->last = connect_err(failed);
		close(fd);
	}
	return -1;
}

/* An address that says nothing holds up the next one for a moment only (RFC 8305); one that refuses
 * does not at all.  localhost is ::1 and 127.0.0.1, and a broker mostly listens on one of them. */
static int race(struct tries *t, const struct addrinfo *next, int64_t deadline_ms)
{
	int fd = -1;

	while (fd < 0 && (next || t->n_open > 0)) {
		int64_t now_ms = cli_now_ms();

		if (now_ms >= deadline_ms) {
			t->last = ERR_TIMEOUT;
			break;
		}
		if (next) {
			begin(t, next);
			next = t->n < ADDRS_MAX ? next->ai_next : NULL;
		}
		if (t->n_open > 0)
			fd = look(t,
				  next ? i64_min(now_ms + STAGGER_MS, deadline_ms) : deadline_ms);
	}
	for (nfds_t i = 0; i < t->n; i++)
		if (t->v[i].fd >= 0)
			close(t->v[i].fd);
	return fd;
}

enum err sock_dial(struct addr to, int64_t deadline_ms, int *fd)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *all = NULL;
	struct tries t = { .last = ERR_NOT_FOUND };
	int64_t left_ms = deadline_ms - cli_now_ms();
	char port[16];
	int one = 1;

	snprintf(port, sizeof(port), "%d", to.port);
	if (getaddrinfo(to.host, port, &hints, &all) != 0)
		return ERR_NOT_FOUND;
	*fd = race(&t, all, cli_now_ms() + i64_min(left_ms, INT32_MAX));
	freeaddrinfo(all);
	if (*fd < 0)
		return t.last;
	setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	return ERR_OK;
}

int64_t sock_get_round_trip_ms(int fd)
{
	struct tcp_info info = { 0 };
	socklen_t n = sizeof(info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &n) == 0 ? info.tcpi_rtt / 1000 : 0;
}

bool sock_is_free(int32_t loopback_port)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_port = htons((uint16_t)loopback_port),
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
	bool is_free;

	if (fd < 0)
		return true; /* whoever listens will say what is wrong */
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)); /* as the daemons do */
	is_free = bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 || errno != EADDRINUSE;
	close(fd);
	return is_free;
}

int sock_listen(int32_t port)
{
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port) };
	struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = v6.sin6_port };
	int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, on = 1, off = 0, failure;
	int fd = socket(AF_INET6, type, 0);
	bool is_v6 = fd >= 0;

	if (is_v6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	else if ((fd = socket(AF_INET, type, 0)) < 0)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(fd, is_v6 ? (struct sockaddr *)&v6 : (struct sockaddr *)&v4,
		 is_v6 ? sizeof(v6) : sizeof(v4)) == 0 &&
	    listen(fd, SOMAXCONN) == 0)
		return fd;
	failure = errno;
	close(fd);
	errno = failure;
	return -1;
}

enum err sock_complete_handshake(int fd, struct tls *tls, int64_t deadline_ms)
{
	enum err e = ERR_OK;
	short events;

	while (!e && !tls_fd_continue_handshake(tls, &events))
		e = events ? wait_for(fd, events, deadline_ms) : ERR_CLOSED;
	return e;
}

struct transfer {
	int fd;
	struct tls *tls;
	int64_t deadline_ms;
	struct sock_extension *extension;
	int64_t bytes; /* passed to or taken from the kernel */
	int64_t sampled_ms;
	int64_t progress_ms, progress_bytes; /* at the last progress; INT64_MAX: no sample yet */
};

static struct transfer begin_transfer(int fd, struct tls *tls, int64_t deadline_ms,
				      struct sock_extension *extension)
{
	int64_t now_ms = cli_now_ms();

	if (extension && extension->deadline_ms != deadline_ms)
		*extension = (struct sock_extension){ deadline_ms, 0 };
	return (struct transfer){ fd, tls, deadline_ms, extension, 0, now_ms, now_ms, INT64_MAX };
}

/* Sent bytes count when the peer acknowledges them: the kernel's buffer may hold megabytes, which
 * are still leaving while the caller waits for the response. */
static void sample_progress(struct transfer *t, int64_t now_ms)
{
	int unacknowledged = 0;
	int64_t moved;

	(void)ioctl(t->fd, SIOCOUTQ, &unacknowledged);
	moved = t->bytes - unacknowledged;
	t->sampled_ms = now_ms;
	t->progress_bytes = i64_min(t->progress_bytes, moved);
	if (moved - t->progress_bytes < PROGRESS_BYTES)
		return;
	t->extension->extra_ms += now_ms - t->progress_ms;
	t->progress_ms = now_ms;
	t->progress_bytes = moved;
}

static enum err await_transfer(struct transfer *t, short events)
{
	enum err e = t->extension ? ERR_TIMEOUT : wait_for(t->fd, events, t->deadline_ms);

	for (bool has_time = t->extension != NULL; e == ERR_TIMEOUT && has_time;) {
		int64_t now_ms = cli_now_ms(), left_ms;

		if (now_ms - t->sampled_ms >= SAMPLE_MS)
			sample_progress(t, now_ms);
		left_ms = t->deadline_ms - (now_ms - t->extension->extra_ms);
		has_time = left_ms > 0;
		e = wait_for(t->fd, events, now_ms + i64_min(left_ms, SAMPLE_MS));
	}
	return e;
}

enum err sock_send(int fd, struct tls *tls, const void *bytes, size_t n, int64_t deadline_ms,
		   struct sock_extension *extension)
{
	struct transfer t = begin_transfer(fd, tls, deadline_ms, extension);
	const char *at = bytes;
	short events = POLLOUT;

	while (n > 0) {
		ssize_t sent =
			tls ? tls_fd_send(tls, at, n, &events) : send(fd, at, n, MSG_NOSIGNAL);
		enum err e;

		if (sent >= 0) {
			at += sent;
			n -= (size_t)sent;
			t.bytes += sent;
			continue;
		}
		if (errno == EPIPE || errno == ECONNRESET)
			return ERR_CLOSED;
		if (errno != EAGAIN && errno != EINTR)
			return err_of_errno(errno);
		if ((e = await_transfer(&t, events)))
			return e;
	}
	return ERR_OK;
}

static enum err recv_all(struct transfer *t, void *to, size_t n)
{
	short events = POLLIN;
	char *at = to;

	while (n > 0) {
		ssize_t got = t->tls ? tls_fd_recv(t->tls, at, n, &events) : recv(t->fd, at, n, 0);
		enum err e;

		if (got > 0) {
			at += got;
			n -= (size_t)got;
			t->bytes += got;
			continue;
		}
		if (got == 0 || errno == ECONNRESET)
			return ERR_CLOSED;
		if (errno != EAGAIN && errno != EINTR)
			return err_of_errno(errno);
		if ((e = await_transfer(t, events)))
			return e;
	}
	return ERR_OK;
}

enum err sock_recv_frame(int fd, struct tls *tls, struct arena *mem, int64_t deadline_ms,
			 struct sock_extension *extension, struct str *frame)
{
	struct transfer t = begin_transfer(fd, tls, deadline_ms, extension);
	uint8_t head[4];
	enum err e = recv_all(&t, head, sizeof(head));
	uint32_t n;
	char *at;

	if (e)
		return e;
	n = load_be32(head);
	if (n > FRAME_BYTES_MAX)
		return ERR_LIMIT;
	/* arena_alloc, not arena_must: the size is the peer's word, and it may not even be a
	 * broker. */
	at = arena_alloc(mem, n + 1);
	if (!at)
		return ERR_LIMIT;
	*frame = (struct str){ at, n };
	return recv_all(&t, at, n);
}
