/* s3.c - see s3.h.
 *
 * Each operation is a function that makes one attempt, which run_attempts repeats.  A payload is
 * covered by its signed Content-MD5, so it is not hashed a second time for the signature. */
#include "common/store/s3.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/crypto/crypto.h"
#include "common/crypto/md5.h"
#include "common/net/clock.h"
#include "common/store/checks.h"
#include "common/store/credentials.h"
#include "common/store/s3_response.h"
#include "common/store/sigv4.h"

#define ATTEMPTS 4
#define BACKOFF_MS 50u
#define PAGES_MAX 100000
#define LARGE_BYTES (1 << 20)
#define PUT_BYTES_MAX (INT64_C(5) << 30)

struct s3 {
	struct store base;
	struct arena mem;
	struct s3_location location;
	struct credentials *credentials;
	struct http_pool *pool;
	_Atomic bool is_cancelled;
};

struct operation {
	struct s3 *s3;
	const char *verb, *key;
	enum err (*attempt)(struct operation *);
	int n_failures;
	bool was_rejected; /* the access key, by an earlier attempt */
	/* Of the current attempt: */
	struct arena mem;
	struct http_call call;
	enum s3_retry retry;
	struct text cause;
};

static struct s3 *get_s3(struct store *s)
{
	return CONTAINER_OF(s, struct s3, base);
}

static enum err fail_attempt(struct operation *op, enum err e, const char *cause)
{
	text_init(&op->cause, op->cause.at, op->cause.cap);
	text_str(&op->cause, str_of(cause));
	return e;
}

static struct str make_full_key(struct operation *op)
{
	return arena_printf(&op->mem, "%s%s", op->s3->location.prefix, op->key);
}

/* A query goes to the bucket.  ERR_OK: the status is 2xx. */
static enum err send_request(struct operation *op, const char *method, const char *query)
{
	const struct s3_location *at = &op->s3->location;
	const char *name = query[0] ? "" : sigv4_encode_uri(&op->mem, make_full_key(op), true);
	const char *path = arena_printf(&op->mem, "%s/%s", at->bucket_path, name).at;
	struct http_call *call = &op->call;
	struct access_key key;
	enum err e = credentials_get_key(op->s3->credentials, op->s3->pool, op->was_rejected, &key,
					 &op->cause);
	struct sigv4_request signing = {
		at->host, at->region, "UNSIGNED-PAYLOAD",
		path,     query,      clock_read_ms(CLOCK_REALTIME) / 1000
	};

	if (e) {
		op->retry = e == ERR_DENIED || e == ERR_CLOSED ? S3_NO_RETRY : S3_RETRY;
		return e;
	}
	call->method = method;
	call->url =
		arena_printf(&op->mem, "%s%s%s%s", at->origin, path, query[0] ? "?" : "", query).at;
	sigv4_sign_call(call, &signing, &key);
	/* It costs a round trip, but a refusal in the middle of a body may be lost in a reset. */
	if (call->upload && (call->upload->bytes > LARGE_BYTES || op->n_failures > 0))
		http_call_add_header(call, "expect", "100-continue");
	else
		http_call_add_header(call, "expect", "");
	e = http_pool_send(op->s3->pool, call, &op->cause);
	if (call->is_transient) {
		op->retry = S3_RETRY;
		text_printf(&op->cause, "; check the endpoint %s", at->origin);
	}
	if (e || call->status / 100 == 2)
		return e;
	if ((e = s3_explain_error(call, &op->retry, &op->cause)) == ERR_DENIED)
		text_printf(&op->cause, "; the credentials are from %s",
			    credentials_describe_source(op->s3->credentials));
	return e;
}

static bool wait_for_retry(struct operation *op)
{
	uint32_t backoff_ms = BACKOFF_MS << op->n_failures;

	if (op->retry == S3_NO_RETRY || ++op->n_failures == ATTEMPTS ||
	    (op->retry == S3_RETRY_WITH_NEW_KEY && op->was_rejected))
		return false;
	op->was_rejected = op->retry == S3_RETRY_WITH_NEW_KEY;
	http_pool_pause(op->s3->pool, (int)(backoff_ms + arc4random_uniform(backoff_ms)));
	return true;
}

static enum err run_attempts(struct operation *op, struct text *why)
{
	char cause[STORE_WHY_BYTES] = "";
	enum err e = store_check_key(op->key, why);

	if (e)
		return e;
	op->n_failures = 0;
	op->was_rejected = false;
	do {
		arena_init(&op->mem, SIZE_MAX / 2);
		text_init(&op->cause, cause, sizeof(cause));
		op->call = (struct http_call){ .mem = &op->mem };
		op->retry = S3_NO_RETRY;
		e = op->attempt(op);
		arena_fini(&op->mem);
	} while (e && wait_for_retry(op));
	if (e && cause[0]) {
		text_printf(why, "cannot %s %s/", op->verb, op->s3->base.url);
		text_shown(why, str_of(op->key));
		text_printf(why, ": %s", cause);
	}
	return e;
}

/* ---- get ------------------------------------------------------------------------------------- */

struct download {
	struct operation op;
	struct store_sink sink;
	int64_t next, end;    /* what the sink still needs; INT64_MAX: all the rest */
	int64_t position;     /* of the response in the object; -1 before its headers */
	int64_t object_bytes; /* -1: unknown */
	char etag[128];       /* of the first response */
	const char *problem;  /* with the response */
};

static const char *check_headers(struct download *d)
{
	struct str etag = d->op.call.etag;

	if (etag.n == 0 || !s3_parse_range(&d->op.call, &d->position, &d->object_bytes))
		return S3_NOT_S3;
	if (d->position > d->next)
		return "the server sent another range than was requested";
	etag.n = size_min(etag.n, sizeof(d->etag) - 1);
	if (d->etag[0] && !str_eq(etag, str_of(d->etag)))
		return "the object was replaced during the download";
	memcpy(d->etag, etag.at, etag.n);
	return NULL;
}

static enum err receive_bytes(void *arg, struct str bytes)
{
	struct download *d = arg;
	int64_t skipped, n;
	enum err e;

	if (d->position < 0 && (d->problem = check_headers(d)))
		return ERR_IO;
	skipped = d->next - d->position;
	d->position += (int64_t)bytes.n;
	if ((n = i64_min(d->position, d->end) - d->next) > 0) {
		if (d->sink.write &&
		    (e = d->sink.write(d->sink.arg, (struct str){ bytes.at + skipped, (size_t)n })))
			return e;
		d->next += n;
	}
	/* The error only cuts off a server that ignores the range. */
	return d->position > d->end ? ERR_LIMIT : ERR_OK;
}

static const char *format_range(struct download *d)
{
	if (d->end < INT64_MAX)
		return arena_printf(&d->op.mem, "bytes=%" PRId64 "-%" PRId64, d->next, d->end - 1)
			.at;
	return d->next > 0 ? arena_printf(&d->op.mem, "bytes=%" PRId64 "-", d->next).at : NULL;
}

/* A retry resumes behind the last byte that the sink has. */
static enum err attempt_get(struct operation *op)
{
	struct download *d = CONTAINER_OF(op, struct download, op);
	int64_t start = d->next;
	enum err e;

	d->position = -1;
	op->call.sink = (struct store_sink){ receive_bytes, d };
	http_call_add_header(&op->call, "range", format_range(d));
	if (!(e = send_request(op, "GET", "")) && d->position < 0)
		d->problem = check_headers(d);
	if (d->problem)
		return fail_attempt(op, ERR_IO, d->problem);
	if (d->next == (d->end < INT64_MAX ? d->end : d->object_bytes))
		return ERR_OK;
	if (d->next - start >= LARGE_BYTES)
		op->n_failures = 0;
	if (e)
		return e;
	if (d->position < d->object_bytes) {
		op->retry = S3_RETRY;
		return fail_attempt(op, ERR_IO, "the response ends early");
	}
	if (d->end == INT64_MAX && d->position == d->next)
		return ERR_OK;
	return fail_attempt(op, ERR_CORRUPT, "the object is truncated");
}

/* Reads the first byte: the response to a HEAD cannot tell a missing key from a missing bucket. */
static enum err attempt_get_size(struct operation *op)
{
	struct download *d = CONTAINER_OF(op, struct download, op);
	enum err e = attempt_get(op);

	if (e == ERR_CORRUPT)
		d->object_bytes = 0;
	else if (e)
		return e;
	return d->object_bytes < 0 ? fail_attempt(op, ERR_IO, "the server states no size") : ERR_OK;
}

static enum err get_object_size(struct store *s, const char *key, int64_t *bytes, struct text *why)
{
	struct download d = { { get_s3(s), "read", key, .attempt = attempt_get_size }, .end = 1 };
	enum err e = run_attempts(&d.op, why);

	*bytes = d.object_bytes;
	return e;
}

static enum err get_object(struct store *s, const char *key, struct store_range range,
			   struct store_sink sink, struct text *why)
{
	struct download d = { { get_s3(s), "read", key, .attempt = attempt_get },
			      .sink = sink,
			      .next = range.at,
			      .end = range.bytes < 0 ? INT64_MAX : range.at + range.bytes,
			      .object_bytes = -1 };
	int64_t bytes;
	enum err e;

	/* HTTP cannot express an empty range. */
	if (range.bytes == 0 || (range.bytes < 0 && range.at > 0)) {
		if ((e = get_object_size(s, key, &bytes, why)) || range.at == bytes ||
		    (range.at < bytes && range.bytes == 0))
			return e;
		d.end = INT64_MAX;
	}
	return run_attempts(&d.op, why);
}

/* ---- put and remove -------------------------------------------------------------------------- */

struct upload {
	struct operation op;
	const struct store_body *body;
	uint8_t md5[MD5_BYTES];
	bool is_confirmed;
};

static enum err hash_body(struct upload *u)
{
	char buffer[64 << 10] not_zeroed;
	struct md5 *md5 = md5_begin();
	enum err e = ERR_OK;

	if (!md5)
		return fail_attempt(&u->op, ERR_UNSUPPORTED, "OpenSSL is configured without MD5");
	for (int64_t at = 0; !e && at < u->body->bytes; at += (int64_t)sizeof(buffer)) {
		size_t n = size_min((size_t)(u->body->bytes - at), sizeof(buffer));

		if (u->op.s3->is_cancelled)
			e = fail_attempt(&u->op, ERR_CLOSED, "cancelled");
		else if ((e = u->body->read(u->body->arg, buffer, n, at)))
			fail_attempt(&u->op, e, "its source cannot be read");
		else
			md5_add_bytes(md5, (struct str){ buffer, n });
	}
	md5_finish(md5, u->md5);
	return e;
}

static enum err attempt_put(struct operation *op)
{
	struct upload *u = CONTAINER_OF(op, struct upload, op);
	struct str md5 = { (char *)u->md5, MD5_BYTES };
	struct http_call *call = &op->call;
	enum err e;

	if (u->body->bytes > PUT_BYTES_MAX)
		return fail_attempt(op, ERR_LIMIT, "an object may have at most 5 GiB");
	if (op->n_failures == 0 && (e = hash_body(u)))
		return e;
	call->upload = u->body;
	http_call_add_header(call, "content-md5", base64_of(&op->mem, md5).at);
	http_call_add_header(call, "if-none-match", "*");
	if ((e = send_request(op, "PUT", "")))
		return call->status == 412 ? ERR_OK : e;
	if (call->etag.n == 0)
		return s3_explain_error(call, &op->retry, &op->cause);
	/* With KMS the ETag is no MD5, but the server has checked Content-MD5. */
	u->is_confirmed =
		str_has_prefix(call->encryption, STR("aws:kms")) ||
		str_contains(call->etag, str_of(sigv4_encode_hex(&op->mem, u->md5, MD5_BYTES)));
	return ERR_OK;
}

/* An object that exists may be that of an attempt whose response was lost, so it is read back. */
static enum err put_object(struct store *s, const char *key, const struct store_body *body,
			   struct text *why)
{
	struct upload u = { { get_s3(s), "write", key, .attempt = attempt_put }, .body = body };
	enum err e = run_attempts(&u.op, why);

	return e || u.is_confirmed ? e : store_compare_object(s, key, body, why);
}

static enum err attempt_remove(struct operation *op)
{
	enum err e = send_request(op, "DELETE", "");

	if (!e && op->call.body.n > 0)
		e = s3_explain_error(&op->call, &op->retry, &op->cause);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static enum err remove_object(struct store *s, const char *key, struct text *why)
{
	struct operation op = { get_s3(s), "delete", key, .attempt = attempt_remove };

	ASSERT(key[0]); /* that would delete the bucket */
	return run_attempts(&op, why);
}

/* ---- list ------------------------------------------------------------------------------------ */

struct listing {
	struct operation op;
	store_visit_fn *visit;
	void *arg;
	char continuation[8192]; /* begins the next page's query; empty after the last page */
	int n_pages;
};

static enum err attempt_list_page(struct operation *op)
{
	struct listing *l = CONTAINER_OF(op, struct listing, op);
	struct str prefix = make_full_key(op), next = STR("");
	struct str query = arena_printf(&op->mem, "%sdelimiter=%%2F&list-type=2&prefix=%s",
					l->continuation, sigv4_encode_uri(&op->mem, prefix, false));
	enum err e = send_request(op, "GET", query.at);
	struct s3_page page;

	if (e)
		return e == ERR_NOT_FOUND ? ERR_INVALID : e;
	if (!s3_parse_page(&op->mem, op->call.body, prefix, &page))
		return fail_attempt(op, ERR_IO, S3_NOT_S3);
	if (page.next_token.n > 0)
		next = arena_printf(&op->mem, "continuation-token=%s&",
				    sigv4_encode_uri(&op->mem, page.next_token, false));
	if (++l->n_pages > PAGES_MAX || next.n >= sizeof(l->continuation) ||
	    (next.n > 0 && str_eq(next, str_of(l->continuation))))
		return fail_attempt(op, ERR_IO, "the server's listing does not end");
	memcpy(l->continuation, next.at, next.n + 1);
	for (int i = 0; !e && i < page.n_entries; i++) {
		(void)str_skip_prefix(&page.entries[i].key, str_of(op->s3->location.prefix));
		e = l->visit(l->arg, &page.entries[i]);
	}
	return e;
}

static enum err list_folder(struct store *s, const char *folder, store_visit_fn *visit, void *arg,
			    struct text *why)
{
	struct listing l = { { get_s3(s), "list", folder, .attempt = attempt_list_page },
			     .visit = visit,
			     .arg = arg };
	enum err e;

	do
		e = run_attempts(&l.op, why);
	while (!e && l.continuation[0]);
	return e;
}

/* ---- opening and closing --------------------------------------------------------------------- */

static void cancel_calls(struct store *s)
{
	get_s3(s)->is_cancelled = true;
	http_pool_cancel(get_s3(s)->pool);
}

static void destroy_store(struct store *s)
{
	http_pool_destroy(get_s3(s)->pool);
	arena_fini(&get_s3(s)->mem);
	mem_free(get_s3(s));
}

static enum err create_pool(struct s3 *s3, const struct store_conf *conf, struct text *why)
{
	const char *ca_file = s3_get_setting(&s3->mem, conf->ca_file, "AWS_CA_BUNDLE");

	if (!ca_file || access(ca_file, R_OK) == 0)
		return http_pool_create(ca_file, conf->timeout_ms, &s3->pool, why);
	text_printf(why, "cannot read the CA file %s: %s", ca_file, strerror(errno));
	return ERR_INVALID;
}

enum err s3_store_open(struct str url, const struct store_conf *conf, struct store **out,
		       struct text *why)
{
	struct s3 *s3 = mem_alloc(sizeof(*s3));
	enum err e;

	arena_init(&s3->mem, SIZE_MAX / 2);
	s3->base = (struct store){ .url = arena_c_string(&s3->mem, url),
				   .put = put_object,
				   .get = get_object,
				   .get_size = get_object_size,
				   .remove = remove_object,
				   .list = list_folder,
				   .cancel = cancel_calls,
				   .destroy = destroy_store };
	if ((e = s3_locate_bucket(&s3->mem, url, conf, &s3->location, why)) ||
	    (e = credentials_open(&s3->mem, conf, &s3->location, &s3->credentials, why)) ||
	    (e = create_pool(s3, conf, why)))
		destroy_store(&s3->base);
	else
		*out = &s3->base;
	return e;
}
