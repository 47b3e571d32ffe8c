/* http_client.h - blocking HTTP GETs from one service, for the CLI and for worker threads.
 *
 * One thread at a time uses a client.  common/net/http_client.h implements it with libcurl. */
#pragma once
#include "common/base/text.h"

struct tls_context;
struct http_client_conf {
	const char *urls;          /* base URLs, separated by commas, tried in turn */
	const char *user_info;     /* USER:PASSWORD, or NULL */
	const char *bearer_token;  /* or NULL */
	struct tls_context *trust; /* CAs and the client's certificate; NULL for the system's CAs */
	int64_t timeout_ms;
	size_t bytes_max;
	bool (*is_cancelled)(void *arg); /* polled by a GET, at least each second; may be NULL */
	void *arg;
};

struct http_client {
	/* ERR_OK for any HTTP status.  The body lasts until the next call.  `why` has no secret. */
	enum err (*get)(struct http_client *, const char *path, int *status, struct str *body,
			struct text *why);
	int64_t (*read_clock_ms)(struct http_client *); /* monotonic, for the caller's retries */
	void (*destroy)(struct http_client *);
};

/* Checks and copies the conf, and sends nothing. */
typedef enum err http_client_create_fn(const struct http_client_conf *, struct http_client **out,
				       struct text *why);
