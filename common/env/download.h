/* download.h - HTTP GET of one URL, repeatedly, without blocking the actor.
 *
 * Redirects are followed, but never from https to http, and to no other scheme.  The proxy comes
 * from the environment: https_proxy, http_proxy, all_proxy and no_proxy.
 * Only weir-broker links the implementation, common/net/download.h, and with it libcurl. */
#pragma once
#include "common/env/env.h"

struct download;
struct download_conf {
	struct env *env;
	const char *url;
	struct tls_context *trust; /* holds the CAs of https servers */
	size_t bytes_max;          /* of headers and bodies, redirects included */
	int64_t timeout_ms;        /* from the first name lookup to the last byte */
	/* Runs on the actor, once for each begin.  `why` is NULL, or a sentence for the log that
	 * has no secret.  Both texts live until it returns. */
	void (*done)(void *arg, struct str body, const char *why);
	void *arg;
};

struct download_ops {
	/* Before the loops run.  The conf is copied; its pointers must outlive the download. */
	enum err (*open)(const struct download_conf *, struct download **out);
	void (*begin)(struct download *); /* one at a time */
	void (*stop)(struct download *);  /* for good; no done follows */
	void (*close)(struct download *); /* after the loops have ended; may wait a second */
};
