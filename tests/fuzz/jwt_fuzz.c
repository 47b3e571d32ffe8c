/* jwt_fuzz.c - any bytes as a set of keys and as a token: nobody gets in whom no key has signed. */
#include "broker/authn/core/oauth_claims.h"
#include "common/base/text.h"
#include "common/crypto/jwt.h"

/* Nobody has the other half of it. */
static const char known[] = "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\","
			    "\"x\":\"TXUOK60-hNK22VxNmQmYlYG72l-L3gsPCyoUXkKRoB8\","
			    "\"y\":\"pVAKi2-cKK34eGpcxnLvCyW3B17XwdYven6fmjqxcB4\"}]}";

static void judge(const struct json_t *claims)
{
	struct oauth_conf c = { .user_claim = STR("sub"), .skew_s = 30 };
	struct oauth_identity is;

	if (!oauth_check_claims(&c, claims, 1700000000000, &is))
		ASSERT(is.user.n > 0 && is.ends_ms > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct str text = { (const char *)at, n };
	static struct jwks *keys;
	struct jwks *own;
	struct jwt t;

	if (!keys)
		ASSERT(!jwks_read(STR(known), &keys));
	if (!jwks_read(text, &own))
		jwks_put(own);
	if (!jwt_read(text, &t)) {
		ASSERT(jwt_check(&t, keys));
		judge(t.claims);
	}
	jwt_fini(&t);
	return 0;
}
