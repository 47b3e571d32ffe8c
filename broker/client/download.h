/* download.h - one GET from a web server, on an actor's loop: nobody waits for it.
 * Redirects are not followed, and there is no proxy. */
#pragma once
#include "common/env/address.h"

#define DOWNLOAD_MS 5000 /* from the look-up of the name to the last byte */

struct download {
	struct env *env;
	struct web_address from;
	struct tls_context *tls; /* NULL: in the clear */
	size_t bytes_max;        /* of the answer, with its head */
	/* Once.  why: NULL, or a sentence for the log; both texts live until it returns. */
	void (*done)(struct download *, struct str body, const char *why);
	/* private */
	struct conn *conn;
	struct timer deadline;
	char *bytes;
	size_t n;
};
void download_begin(struct download *);
void download_cancel(struct download *); /* no done follows; fine when none is under way */
