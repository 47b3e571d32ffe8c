/* conn_write.c - from spans to the socket.
 *
 * Output is a ring of spans.  A turn's worth of memory spans and short file spans, read into the
 * loop's stage, leaves in one sendmsg; a long file span leaves by sendfile, and the bytes before
 * it say MSG_MORE so that header and data share packets.  The stage is forgotten with the turn:
 * what the socket did not take is read again next time.
 *
 * With TLS all spans are copied into the stage and sealed there, unless the kernel encrypts.
 *
 * The sender has found a file span in the page cache.  If it has waited since, behind another
 * response or for a slow peer, it is tested again, and a job loads what was evicted. */
#include "common/net/tls.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include "common/env/files_posix.h"
#include <errno.h>
#include <sys/sendfile.h>
#include <unistd.h>

enum { SHORT_BYTES = 256, CACHED_US = 500000 };
static_assert(COPY_SPAN_MAX + FILE_BUFFERED_MAX <= STAGE_BYTES, "a short span must fit the stage");

struct span_load {
	struct job job;
	struct conn *conn; /* NULL: it has closed or moved */
	struct span span;
};

struct gather {
	int n; /* entries of loop->iov */
	size_t bytes, staged;
	bool before_file; /* what follows is for sendfile */
	enum err err;
};

static struct conn_out *push(struct conn *);
static struct conn_out *nth(struct conn *, uint32_t i);
static void pop(struct conn *);
static bool is_long(const struct conn_out *);
static void gather(struct conn *, size_t budget, struct gather *);
static bool gather_one(struct conn *, const struct conn_out *, struct gather *);
static enum err stage_read(const struct conn_out *, size_t n, uint8_t *to);
static enum err stage_first(struct conn *, const struct conn_out *);
static enum err send_memory(struct conn *, size_t *budget);
static enum err send_file(struct conn *, size_t *budget);
static void sent(struct conn *, size_t n);
static enum err send_sealed(struct conn *, size_t *budget);

/* ---- evicted spans --------------------------------------------------------------------------- */

static void set_span(struct conn *c, struct conn_out *o, const struct span *s)
{
	o->span = *s;
	o->cached_to = s->may_be_cold ? s->at : s->at + s->n;
	o->cached_us = s->file ? env_mono_us(&c->loop->env) : 0;
}

/* Twice what a turn sends, so that a test or a load serves several turns. */
static int64_t get_window(const struct conn_out *o)
{
	return i64_min(o->span.n, 2 * (int64_t)BYTES_PER_TURN);
}

static void note_cached(struct conn *c, struct conn_out *o)
{
	o->cached_to = o->span.at + get_window(o);
	o->cached_us = env_mono_us(&c->loop->env);
}

/* Can this turn send from the span without waiting for the disk? */
static bool check_cached(struct conn *c, struct conn_out *o)
{
	struct file *f = o->span.file;

	if (!f || !f->ops->is_warm)
		return true;
	if (o->span.at + i64_min(o->span.n, BYTES_PER_TURN) <= o->cached_to &&
	    env_mono_us(&c->loop->env) - o->cached_us <= CACHED_US)
		return true;
	if (!f->ops->is_warm(f, o->span.at, get_window(o)))
		return false;
	note_cached(c, o);
	return true;
}

static void run_load(struct job *job)
{
	const struct span *s = &CONTAINER_OF(job, struct span_load, job)->span;

	s->file->ops->warm(s->file, s->at, s->n);
}

/* The span now counts as cached, or memory pressure could stop the output for good. */
static void finish_load(struct job *job)
{
	struct span_load *load = CONTAINER_OF(job, struct span_load, job);
	struct conn *c = load->conn;

	if (c) {
		c->load = NULL;
		note_cached(c, nth(c, 0));
		conn_flush_soon(c);
	}
	file_put(load->span.file);
	mem_free(load);
}

/* False: the first span is being loaded. */
static bool prepare_first(struct conn *c)
{
	const struct conn_out *o;

	if (c->load || c->out_n == 0 || check_cached(c, nth(c, 0)))
		return !c->load;
	o = nth(c, 0);
	c->load = mem_alloc(sizeof(*c->load));
	*c->load = (struct span_load){
		.job = { .disk = files_get_disk(o->span.file),
			 .priority = JOB_READ,
			 .bytes = get_window(o),
			 .work = run_load,
			 .done = finish_load },
		.conn = c,
		.span = { .file = file_get(o->span.file), .at = o->span.at, .n = get_window(o) },
	};
	env_submit(&c->loop->env, &c->load->job);
	return false;
}

void conn_abandon_load(struct conn *c)
{
	if (c->load)
		c->load->conn = NULL;
	c->load = NULL;
}

/* ---- output ---------------------------------------------------------------------------------- */

/* Takes the references of all spans.  The frame's four-byte size, if there are frames, travels in
 * the ring entry of its first span, so a frame costs no buffer of its own. */
void conn_push(struct conn *c, const struct span *v, int n)
{
	int64_t size = 0;
	for (int i = 0; i < n; i++) {
		ASSERT(v[i].n >= 0 && v[i].at >= 0 && !v[i].buf != !v[i].file);
		ASSERT(!v[i].buf || v[i].at + v[i].n <= v[i].buf->len);
		size += v[i].n;
	}
	ASSERT(size <= INT32_MAX);
	struct conn_out *first = c->unframed ? NULL : push(c);
	bool taken = c->unframed; /* the size travels with the first span */
	if (first) {
		*first = (struct conn_out){ .size_left = SIZE_BYTES };
		store_be32(first->size, (uint32_t)size);
	}
	for (int i = 0; i < n; i++) {
		if (v[i].n == 0) {
			buf_put(v[i].buf);
			file_put(v[i].file);
		} else if (!taken) {
			set_span(c, first, &v[i]);
			taken = true;
		} else {
			struct conn_out *o = push(c);

			*o = (struct conn_out){ 0 };
			set_span(c, o, &v[i]);
		}
	}
	c->out_bytes += size + (c->unframed ? 0 : SIZE_BYTES);
}

/* Returns when the ring is empty, the socket is full (blocked) or the share is used up (more). */
enum err conn_flush(struct conn *c, bool *more)
{
	size_t budget = BYTES_PER_TURN;
	enum err e = ERR_OK;
	int64_t before = c->out_bytes;
	bool seals = c->tls && tls_seals(c->tls);
	while (seals && conn_has_output(c) && !c->blocked && budget > 0 && !e && prepare_first(c))
		e = send_sealed(c, &budget);
	while (!seals && c->out_n > 0 && !c->blocked && budget > 0 && !e && prepare_first(c)) {
		const struct conn_out *o = nth(c, 0);
		e = o->size_left == 0 && is_long(o) ? send_file(c, &budget)
						    : send_memory(c, &budget);
	}
	if (c->tls && !seals && (c->blocked || c->load))
		tls_push(c);
	if (c->tls && c->state == CONN_FINISHING && c->out_n == 0 &&
	    !(seals && conn_has_output(c)) && !e)
		tls_bye(c);
	if (c->state == CONN_FINISHING && c->out_bytes < before)
		c->progress_us = env_mono_us(&c->loop->env);
	*more = !e && conn_has_output(c) && !c->blocked && !c->load;
	return e;
}

bool conn_has_output(const struct conn *c)
{
	return c->out_n > 0 || (c->tls && tls_unsent(c->tls) > 0);
}

void conn_write_fini(struct conn *c)
{
	conn_abandon_load(c);
	while (c->out_n > 0)
		pop(c);
	mem_free(c->ring);
	c->ring = NULL;
	c->out_cap = c->out_at = 0;
	c->out_bytes = 0;
}

/* ---- the ring -------------------------------------------------------------------------------- */

static struct conn_out *nth(struct conn *c, uint32_t i)
{
	return &c->ring[(c->out_at + i) & (c->out_cap - 1)];
}

/* The ring doubles and never shrinks; how much may be queued is the owner's business (pending). */
static struct conn_out *push(struct conn *c)
{
	if (c->out_n == c->out_cap) {
		uint32_t cap = c->out_cap ? c->out_cap * 2 : 16;
		struct conn_out *ring = mem_alloc(cap * sizeof(*ring));
		for (uint32_t i = 0; i < c->out_n; i++)
			ring[i] = *nth(c, i);
		mem_free(c->ring);
		c->ring = ring;
		c->out_cap = cap;
		c->out_at = 0;
	}
	return nth(c, c->out_n++);
}

static void pop(struct conn *c)
{
	struct conn_out *o = nth(c, 0);
	buf_put(o->span.buf);
	file_put(o->span.file);
	c->out_at = (c->out_at + 1) & (c->out_cap - 1);
	c->out_n--;
}

/* ---- memory and short file spans ------------------------------------------------------------- */

/* Below 64 KiB a copy into the stage costs less than sendfile's two system calls per span. */
static bool is_long(const struct conn_out *o)
{
	return o->span.file &&
	       file_count_written(o->span.file, o->span.at, o->span.n) >= COPY_SPAN_MAX;
}

/* Copying a short answer into one piece costs less than the kernel's reading of a vector. */
static ssize_t send_gathered(struct conn *c, const struct gather *g)
{
	struct msghdr m = { .msg_iov = c->loop->iov, .msg_iovlen = (size_t)g->n };
	int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (g->before_file ? MSG_MORE : 0);
	not_zeroed uint8_t whole[SHORT_BYTES];
	uint8_t *at = whole;

	if (g->bytes > sizeof(whole))
		return sendmsg(c->fd, &m, flags);
	for (int i = 0; i < g->n; i++)
		at = mempcpy(at, m.msg_iov[i].iov_base, m.msg_iov[i].iov_len);
	return send(c->fd, whole, g->bytes, flags);
}

/* Less taken than offered means that the socket's buffer is full: wait for EV_WRITE. */
static enum err send_memory(struct conn *c, size_t *budget)
{
	struct gather g = { 0 };
	gather(c, *budget, &g);
	if (g.err)
		return g.err;
	ssize_t n = send_gathered(c, &g);
	if (n < 0 && errno == EINTR)
		return ERR_OK;
	if (n < 0 && errno != EAGAIN)
		return sock_err(errno);
	c->blocked = n < (ssize_t)g.bytes;
	if (n > 0) {
		sent(c, (size_t)n);
		*budget -= size_min(*budget, (size_t)n);
	}
	return ERR_OK;
}

/* Two entries per span at most: the size and the bytes. */
static void gather(struct conn *c, size_t budget, struct gather *g)
{
	for (uint32_t i = 0; i < c->out_n && !g->err; i++) {
		if (g->bytes >= budget || g->n + 2 > IOV_MAX_OUT)
			return;
		if ((i > 0 && !check_cached(c, nth(c, i))) || !gather_one(c, nth(c, i), g))
			return;
	}
}

/* False: nothing behind this one can be added. */
static bool gather_one(struct conn *c, const struct conn_out *o, struct gather *g)
{
	struct iovec *iov = c->loop->iov;
	size_t n = (size_t)o->span.n;
	bool fits = !o->span.file || (!is_long(o) && g->staged + n <= STAGE_BYTES);
	if (o->size_left > 0) {
		const uint8_t *at = o->size + SIZE_BYTES - o->size_left;
		iov[g->n++] = (struct iovec){ (void *)(uintptr_t)at, o->size_left };
		g->bytes += o->size_left;
	}
	if (!fits) {
		g->before_file = true;
		return false;
	}
	if (n == 0)
		return true;
	uint8_t *at;
	if (o->span.file) {
		at = c->loop->stage + g->staged;
		g->staged += n;
		g->err = at == c->loop->stage ? stage_first(c, o) : stage_read(o, n, at);
	} else {
		at = o->span.buf->at + o->span.at;
	}
	iov[g->n++] = (struct iovec){ at, n };
	g->bytes += n;
	return true;
}

static enum err stage_read(const struct conn_out *o, size_t n, uint8_t *to)
{
	size_t got;
	enum err e = o->span.file->ops->read(o->span.file, to, n, o->span.at, &got);
	if (!e && got < n) {
		log_error("net", "a file is shorter than the range to be sent from it",
			  F_I64("at", o->span.at), F_I64("want", n), F_I64("got", got));
		e = ERR_IO;
	}
	return e;
}

/* A new batch goes to each follower, and to each reader that waited, in the same turn. */
static enum err stage_first(struct conn *c, const struct conn_out *o)
{
	struct span *had = &c->loop->staged;
	enum err e;

	if (had->file == o->span.file && had->at == o->span.at && had->n == o->span.n)
		return ERR_OK;
	conn_forget_stage(c->loop);
	if ((e = stage_read(o, (size_t)o->span.n, c->loop->stage)))
		return e;
	*had = (struct span){ .file = file_get(o->span.file), .at = o->span.at, .n = o->span.n };
	return ERR_OK;
}

void conn_forget_stage(struct loop *l)
{
	file_put(l->staged.file);
	l->staged.file = NULL;
}

/* Books n bytes against the ring's head; a span that is done drops its reference. */
static void sent(struct conn *c, size_t n)
{
	c->out_bytes -= (int64_t)n;
	while (c->out_n > 0) {
		struct conn_out *o = nth(c, 0);
		size_t k = size_min(n, o->size_left);
		o->size_left = (uint8_t)(o->size_left - k);
		n -= k;
		k = size_min(n, (size_t)o->span.n);
		o->span.at += (int64_t)k;
		o->span.n -= (int64_t)k;
		n -= k;
		if (o->size_left > 0 || o->span.n > 0)
			break;
		pop(c);
	}
	ASSERT(n == 0);
}

/* ---- long file spans ------------------------------------------------------------------------- */

/* sendfile for a file that is only in memory. */
static ssize_t send_copy(struct conn *c, const struct conn_out *o, size_t n)
{
	n = size_min(n, STAGE_BYTES);
	conn_forget_stage(c->loop);
	if (stage_read(o, n, c->loop->stage))
		return 0;
	return send(c->fd, c->loop->stage, n, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* EIO here is the disk's, not the socket's: the connection closes, the log's owner finds out by
 * itself at its next read. */
static enum err send_file(struct conn *c, size_t *budget)
{
	struct conn_out *o = nth(c, 0);
	off_t at = o->span.at;
	size_t want = size_min((size_t)file_count_written(o->span.file, at, o->span.n), *budget);
	ssize_t n = o->span.file->fd < 0 ? send_copy(c, o, want)
					 : sendfile(c->fd, o->span.file->fd, &at, want);
	if (n < 0 && errno == EINTR)
		return ERR_OK;
	if (n < 0 && errno == EAGAIN) {
		c->blocked = true;
		return ERR_OK;
	}
	if (n < 0 && (errno == EIO || errno == ENOSPC)) {
		log_error("net", "sendfile could not read", F_I64("errno", errno));
		return ERR_IO;
	}
	if (n < 0)
		return sock_err(errno);
	if (n == 0) {
		log_error("net", "a file is shorter than the range to be sent from it",
			  F_I64("at", o->span.at), F_I64("want", want), F_I64("got", 0));
		return ERR_IO;
	}
	sent(c, (size_t)n);
	*budget -= size_min(*budget, (size_t)n);
	return ERR_OK;
}

/* ---- TLS ------------------------------------------------------------------------------------- */

/* As much of the ring as one sealing takes, in one piece: a record has 16 KiB, and its price is the
 * same when it has less. */
static enum err stage_all(struct conn *c, size_t room, size_t *n)
{
	uint8_t *to = c->loop->stage;
	enum err e = ERR_OK;

	conn_forget_stage(c->loop);
	for (uint32_t i = 0; i < c->out_n && *n < room && !e; i++) {
		const struct conn_out *o = nth(c, i);
		size_t k = size_min(o->size_left, room - *n);

		if (i > 0 && !check_cached(c, nth(c, i)))
			break;
		memcpy(to + *n, o->size + SIZE_BYTES - o->size_left, k);
		*n += k;
		k = size_min((size_t)o->span.n, room - *n);
		if (o->span.file && k > 0)
			e = stage_read(o, k, to + *n);
		else if (k > 0)
			memcpy(to + *n, o->span.buf->at + o->span.at, k);
		*n += k;
	}
	return e;
}

static enum err send_sealed(struct conn *c, size_t *budget)
{
	size_t n = 0;
	enum err e = ERR_OK;

	if (tls_unsent(c->tls) == 0) {
		e = stage_all(c, size_min(*budget, SEAL_BYTES), &n);
		e = e ? e : tls_seal(c, c->loop->stage, n);
		if (e)
			return e;
		sent(c, n);
		*budget -= n;
	}
	return tls_send(c);
}
