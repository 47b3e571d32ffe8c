/* http_pool.h - blocking HTTP requests with streamed bodies, from any number of threads.
 *
 * Connections are reused.  Redirects are not followed, and only https uses a proxy. */
#pragma once
#include "common/base/arena.h"
#include "common/env/store.h"

#define HTTP_CALL_HEADERS 12

struct http_call {
	struct arena *mem;
	const char *method, *url;
	struct http_call_header {
		const char *name, *value;
	} headers[HTTP_CALL_HEADERS];
	int n_headers;
	const struct store_body *upload; /* or NULL */
	struct store_sink sink;          /* if set, it takes the body of a 2xx response */

	/* The response.  Its headers are set before the sink is called, and are "" if absent. */
	int status;
	struct str etag, content_range, content_length, encryption, bucket_region, body;
	bool is_transient; /* after an error: the network failed, so a retry may work */
};
void http_call_add_header(struct http_call *, const char *name, const char *value); /* NULL: none */

struct http_pool;
/* `ca_file` is NULL or outlives the pool.  A call fails after `stall_ms` without progress. */
must_check enum err http_pool_create(const char *ca_file, int32_t stall_ms, struct http_pool **out,
				     struct text *why);
void http_pool_destroy(struct http_pool *); /* NULL is fine */
/* ERR_OK for any HTTP status.  An error of the upload's source or of the sink is passed on. */
must_check enum err http_pool_send(struct http_pool *, struct http_call *, struct text *why);
/* Running and later calls return ERR_CLOSED, and pauses end. */
void http_pool_cancel(struct http_pool *);
void http_pool_pause(struct http_pool *, int ms);
