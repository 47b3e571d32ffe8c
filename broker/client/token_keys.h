/* token_keys.h - the keys of a listener's identity provider (a JWKS), from a file or a web server.
 *
 * A file is read every second, a URL every sasl.oauthbearer.jwks.endpoint.refresh.ms; both sooner
 * for a login that waits, but at most once a second.  A failed read keeps the last keys and is
 * retried; every valid set replaces them, also an empty one.  All of it on shard 0. */
#pragma once
#include "broker/shard/sasl_conf.h"
#include "common/crypto/jwt.h"
#include "common/env/download.h"

struct token_keys;
/* The options must outlive it.  On failure `why` is a sentence, and *out is to be freed. */
must_check enum err token_keys_open(struct env *, const struct download_ops *,
				    const struct sasl_options *, struct token_keys **out, char *why,
				    size_t cap);
/* NULL is fine for these. */
void token_keys_start(struct token_keys *);
struct tls_context *token_keys_get_trust(const struct token_keys *); /* NULL: there is no URL */
const struct token_keys_status *token_keys_get_status(const struct token_keys *);
void token_keys_stop(struct token_keys *); /* wakes who waits */
void token_keys_free(struct token_keys *); /* when the loops have ended */

struct jwks *token_keys_get(struct token_keys *); /* a reference; NULL: there never were any */

struct token_wait {
	struct list node;
	int64_t bytes; /* that are held meanwhile */
	/* is_fresh: the keys were read after it began to wait */
	void (*wake)(struct token_wait *, bool is_fresh);
};
/* False: too many wait, or it has stopped. */
must_check bool token_keys_wait(struct token_keys *, struct token_wait *);
