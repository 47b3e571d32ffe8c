/* jwt.h - JSON Web Tokens signed by an identity provider, and its public keys (a JWKS).
 *
 * libjose and Jansson decode and verify; this module decides which algorithms and keys count: RS,
 * PS and ES with 256, 384 and 512.  "none" and shared secrets (HS) are refused.
 * Functions that read or check return NULL on success, else a reason for the log, never for the
 * client.  Sources: RFC 7515 (signatures), 7517 (keys), 7518 (algorithms), 7519 (claims). */
#pragma once
#include "common/base/base.h"

#define JWT_TEXT_MAX  (64 << 10)
#define JWKS_TEXT_MAX (1 << 20)

struct json_t;

/* Immutable, for any thread.  A valid set may have no usable key: it then verifies no token. */
struct jwks;
const char *jwks_read(struct str file, struct jwks **out); /* in any encoding of utf8.h */
size_t jwks_count(const struct jwks *);
struct jwks *jwks_get(struct jwks *);
void jwks_put(struct jwks *); /* NULL is fine */

struct jwt {
	struct json_t *header, *claims;
	struct json_t *jws; /* the three parts, still encoded */
};
const char *jwt_read(struct str token, struct jwt *out); /* jwt_fini follows in any case */
const char *jwt_check(const struct jwt *, const struct jwks *);
void jwt_fini(struct jwt *);
extern const char JWT_NO_KEY[]; /* what jwt_check returns when newer keys might help */
