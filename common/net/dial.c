/* dial.c - connecting: look the name up (resolver.h), then try its addresses.
 *
 *   dial_conn -> the resolver  -> looked_up -> try_next -> start -> on_decided -> conn_opened
 *                                                 ^---- refused, or silent for STAGGER_MS
 *
 * An address that says nothing holds up nobody: the next one is tried beside it, and who answers
 * first is taken (RFC 8305, section 5).
 *
 * Every outcome is told from the loop, never from inside dial: callers need not expect to be called
 * back before they have stored the conn.  A conn closed while the result of its lookup is in the
 * mail leaves the struct dial to looked_up. */
#include "common/net/tls.h"
#include "common/base/log.h"
#include "common/env/descriptors.h"
#include "common/net/resolver.h"
#include <errno.h>
#include <unistd.h>

#define STAGGER_MS 250 /* RFC 8305, section 8 */

struct attempt {
	struct dial *dial;
	int fd; /* -1: not under way */
	struct event decided;
};
struct dial {
	struct name_request lookup;
	struct conn *conn; /* NULL: closed while the lookup was on its way */
	bool looking_up;
	struct attempt attempt[ADDRS_MAX]; /* of the address in the same place */
	int at, n_open;
	enum err last;
	struct timer deadline, stagger;
};

static void looked_up(struct mail *);
static void try_next(void *conn);
static enum err start(struct conn *, int i);
static void on_decided(evutil_socket_t, short, void *);
static int take_fd(struct attempt *);
static bool is_self(int fd);
static void on_deadline(void *);

/* A numeric address needs no lookup, so dialling it begins in this turn. */
struct conn *dial_conn(struct env *env, const struct peer_addr *addr, const struct conn_events *on,
		       void *arg)
{
	ASSERT(on->frame && on->down);
	struct conn *c = conn_new(loop_of(env), -1, CONN_DIALLING);
	struct dial *d = mem_alloc(sizeof(*d));
	c->on = on;
	c->arg = arg;
	c->dial = d;
	d->conn = c;
	d->lookup.addr = *addr;
	d->last = ERR_NOT_FOUND;
	timer_init(&d->stagger, try_next, c);
	timer_init(&d->deadline, on_deadline, c);
	timer_after_ms(env, &d->deadline, c->loop->group->options.dial_timeout_ms);
	if (addr->port <= 0 || addr->port > UINT16_MAX) {
		conn_fail_later(c, ERR_INVALID);
	} else if (addr_numeric(addr, &d->lookup.found.v[0], &d->lookup.found.len[0])) {
		d->lookup.found.n = 1;
		try_next(c);
	} else {
		d->lookup.home = env;
		d->lookup.done.fn = looked_up;
		d->looking_up = resolver_submit(c->loop->group->resolver, &d->lookup) == ERR_OK;
		if (!d->looking_up)
			conn_fail_later(c, ERR_LIMIT);
	}
	return c;
}

void dial_tls(struct conn *c, struct tls_context *context)
{
	ASSERT(c->state == CONN_DIALLING && !c->tls);
	c->tls = tls_new(context, c->dial->lookup.addr.host);
}

/* The deadline starts again, so that a slow lookup leaves time to connect. */
static void looked_up(struct mail *m)
{
	struct dial *d = CONTAINER_OF(m, struct dial, lookup.done);
	d->looking_up = false;
	if (!d->conn) {
		mem_free(d);
		return;
	}
	timer_after_ms(d->lookup.home, &d->deadline, d->conn->loop->group->options.dial_timeout_ms);
	try_next(d->conn);
}

/* Skips addresses that fail at once (no route); the last error is the one told, when nobody is left
 * who might answer. */
static void try_next(void *arg)
{
	struct conn *c = arg;
	struct dial *d = c->dial;
	timer_clear(&c->loop->env, &d->stagger);
	while (d->at < d->lookup.found.n) {
		enum err e = start(c, d->at++);
		if (e) {
			d->last = e;
			continue;
		}
		if (d->at < d->lookup.found.n)
			timer_after_ms(&c->loop->env, &d->stagger, STAGGER_MS);
		return;
	}
	if (d->n_open == 0)
		conn_fail_later(c, d->last);
}

static enum err start(struct conn *c, int i)
{
	struct dial *d = c->dial;
	struct attempt *a = &d->attempt[i];
	const struct sockaddr_storage *to = &d->lookup.found.v[i];
	int fd = socket(to->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return sock_err(errno);
	if (descriptors_is_reserved(fd, RESERVE_AFTER_DIALS)) {
		close(fd);
		return sock_err(EMFILE);
	}
	sock_tune(fd, to);
	sock_doubt(fd, c->loop->group->options.dial_timeout_ms);
	if (connect(fd, (const struct sockaddr *)to, d->lookup.found.len[i]) != 0 &&
	    errno != EINPROGRESS) {
		enum err e = sock_err(errno);
		close(fd);
		return e;
	}
	c->peer = *to;
	*a = (struct attempt){ .dial = d, .fd = fd };
	d->n_open++;
	event_assign(&a->decided, c->loop->base, fd, EV_WRITE, on_decided, a);
	event_add(&a->decided, NULL);
	return ERR_OK;
}

/* Writable means decided: SO_ERROR says how.  The first that is connected ends the others. */
static void on_decided(evutil_socket_t fd, short what, void *arg)
{
	struct attempt *a = arg;
	struct dial *d = a->dial;
	struct conn *c = d->conn;
	int code = 0;
	socklen_t n = sizeof(code);
	(void)what;
	getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &n);
	if (code == 0 && is_self(fd))
		code = ECONNREFUSED;
	take_fd(a);
	if (code == 0) {
		c->peer = d->lookup.found.v[a - d->attempt];
		dial_fini(c);
		conn_attach(c, fd);
		conn_opened(c);
		return;
	}
	close(fd);
	d->last = sock_err(code);
	try_next(c);
}

static int take_fd(struct attempt *a)
{
	int fd = a->fd;
	event_del(&a->decided);
	a->fd = -1;
	a->dial->n_open--;
	return fd;
}

/* Dialling a dead port in the ephemeral range of one's own host can meet itself: the kernel picks
 * the very port as source and the two ends of the handshake are one socket. */
static bool is_self(int fd)
{
	struct sockaddr_storage a, b;
	socklen_t na = sizeof(a), nb = sizeof(b);
	memset(&a, 0, sizeof(a));
	memset(&b, 0, sizeof(b));
	return getsockname(fd, (struct sockaddr *)&a, &na) == 0 &&
	       getpeername(fd, (struct sockaddr *)&b, &nb) == 0 && na == nb &&
	       memcmp(&a, &b, na) == 0;
}

static void on_deadline(void *arg)
{
	conn_fail(arg, ERR_TIMEOUT);
}

void dial_fini(struct conn *c)
{
	struct dial *d = c->dial;
	if (!d)
		return;
	c->dial = NULL;
	d->conn = NULL;
	timer_clear(&c->loop->env, &d->deadline);
	timer_clear(&c->loop->env, &d->stagger);
	for (int i = 0; i < d->at; i++)
		if (d->attempt[i].dial && d->attempt[i].fd >= 0)
			close(take_fd(&d->attempt[i]));
	if (!d->looking_up || resolver_cancel(c->loop->group->resolver, &d->lookup))
		mem_free(d);
}
