/* jwt.h - JSON Web Tokens that an identity provider has signed, and the keys that tell (a JWKS).
 *
 * RS, PS and ES with 256, 384 and 512; "none" and secrets that both sides share (HS) are refused.
 * Functions of their arguments.  What reads or checks gives NULL when all is well, else why not, as
 * the end of a sentence: for logs, never for the other side.
 * Sources: RFC 7515 (signatures), 7517 (keys), 7518 (algorithms), 7519 (claims). */
#pragma once
#include "common/base/json_read.h"

#define JWT_TEXT_MAX    (64 << 10)
#define JWT_ARENA_BYTES (16 << 20) /* is always enough for a token */
#define JWKS_TEXT_MAX   (1 << 20)

/* Public keys; immutable, any thread. */
struct jwks;
const char *jwks_read(struct str json, struct jwks **out);
struct jwks *jwks_get(struct jwks *);
void jwks_put(struct jwks *); /* NULL is fine */

struct jwt {
	struct str algorithm, key; /* "RS256"; which key, null: it does not say */
	struct str text, signature; /* what was signed */
	const struct json_value *claims;
};
const char *jwt_read(struct arena *, struct str token, struct jwt *out);
const char *jwt_check(const struct jwt *, const struct jwks *);
extern const char JWT_NO_KEY[]; /* what jwt_check says when newer keys might help */
