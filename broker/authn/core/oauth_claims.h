/* oauth_claims.h - validates the claims of an OAUTHBEARER token and returns its user and expiry.
 *
 * As in Kafka, a token must have an issue time and an expiration time, this cluster's audience and
 * its identity provider's issuer.  Pure; the caller has verified the signature. */
#pragma once
#include "common/base/base.h"

struct json_t;

struct oauth_conf {
	struct str keys;      /* the URL of a JWKS */
	int64_t refresh_ms;   /* of those from a web server */
	struct str audiences; /* one of them must be the token's; empty: any */
	struct str issuer;    /* empty: any */
	bool any_audience, any_issuer; /* somebody has said that he wants that */
	struct str user_claim;
	int32_t skew_s; /* by which clocks may differ */
};
struct oauth_identity {
	struct str user;
	int64_t ends_ms; /* by the wall clock */
	char why[320]; /* holds a reason that quotes a claim */
};
/* NULL: it is good; else why not, for the log.  Texts stay the token's. */
const char *oauth_check_claims(const struct oauth_conf *, const struct json_t *claims,
			       int64_t now_ms,
			 struct oauth_identity *out);
