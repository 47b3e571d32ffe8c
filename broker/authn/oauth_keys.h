/* oauth_keys.h - the keys of a listener's identity provider (a JWKS), from a file or a web server.
 *
 * A file is read every second, a URL every sasl.oauthbearer.jwks.endpoint.refresh.ms; both sooner
 * for a login that waits, but at most once a second.  A failed read keeps the last keys and is
 * retried; every valid set replaces them, also an empty one.  All of it on shard 0. */
#pragma once
#include "broker/config/sasl_conf.h"
#include "common/crypto/jwt.h"
#include "common/env/download.h"

struct oauth_keys;
/* The options must outlive it.  On failure `why` is a sentence, and *out is to be freed. */
must_check enum err oauth_keys_open(struct env *, const struct download_ops *,
				    const struct sasl_options *, struct oauth_keys **out, char *why,
				    size_t cap);
/* NULL is fine for these. */
void oauth_keys_start(struct oauth_keys *);
struct tls_context *oauth_keys_get_trust(const struct oauth_keys *); /* NULL: there is no URL */
const struct oauth_keys_status *oauth_keys_get_status(const struct oauth_keys *);
void oauth_keys_stop(struct oauth_keys *); /* wakes who waits */
void oauth_keys_free(struct oauth_keys *); /* when the loops have ended */

struct jwks *oauth_keys_get(struct oauth_keys *); /* a reference; NULL: there never were any */

struct oauth_wait {
	struct list node;
	int64_t bytes; /* that are held meanwhile */
	/* is_fresh: the keys were read after it began to wait */
	void (*wake)(struct oauth_wait *, bool is_fresh);
};
/* False: too many wait, or it has stopped. */
must_check bool oauth_keys_wait(struct oauth_keys *, struct oauth_wait *);
