#include "common/crypto/sasl.h"

#include "common/base/text.h"

#define BEARER "auth=Bearer "

static const struct str names[SASL_MECHANISMS] = {
	[SASL_PLAIN] = { "PLAIN", 5 },
	[SASL_SCRAM_256] = { "SCRAM-SHA-256", 13 },
	[SASL_SCRAM_512] = { "SCRAM-SHA-512", 13 },
	[SASL_BEARER] = { "OAUTHBEARER", 11 },
	[SASL_GSSAPI] = { "GSSAPI", 6 },
};

struct str sasl_name(enum sasl_mechanism m)
{
	return names[m];
}

bool sasl_find(struct str name, enum sasl_mechanism *out)
{
	for (int i = 0; i < SASL_MECHANISMS; i++)
		if (str_eq(names[i], name)) {
			*out = (enum sasl_mechanism)i;
			return true;
		}
	return false;
}

enum hash sasl_hash(enum sasl_mechanism m)
{
	return m == SASL_SCRAM_512 ? HASH_SHA512 : HASH_SHA256;
}

bool sasl_uses_password(enum sasl_mechanism m)
{
	return m != SASL_BEARER && m != SASL_GSSAPI;
}

struct str sasl_nonce(struct arena *a, struct prng *p)
{
	uint64_t chance[4];
	uint8_t out[HASH_SIZE_MAX];

	for (size_t i = 0; i < ARRAY_LEN(chance); i++)
		chance[i] = prng_u64(p);
	hash_of(HASH_SHA256, (struct str){ (char *)chance, sizeof(chance) }, out);
	return base64_of(a, (struct str){ (char *)out, 24 });
}

/* ---- tokens of one message ------------------------------------------------------------------- */

const char *sasl_read_plain(struct str token, struct str *user, struct str *password)
{
	struct str as;

	if (!str_cut(&token, '\0', &as) || !str_cut(&token, '\0', user) ||
	    !str_cut(&token, '\0', password) || !str_null(token))
		return "the token is malformed";
	if (user->n == 0 || password->n == 0)
		return "the user or the password is empty";
	return as.n == 0 || str_eq(as, *user)
		       ? NULL
		       : "the authorization id differs from the authenticated user";
}

/* gs2 header, 01, then key=value 01 for each, and another 01. */
const char *sasl_read_bearer(struct str token, struct str *authzid, struct str *jwt)
{
	size_t n = sizeof(BEARER) - 1;
	struct str gs2, one;

	*authzid = *jwt = (struct str){ 0 };
	if (!str_cut(&token, '\1', &gs2))
		return "the message is malformed";
	if (gs2.n >= 5 && memcmp(gs2.at, "n,a=", 4) == 0 && gs2.at[gs2.n - 1] == ',')
		*authzid = (struct str){ gs2.at + 4, gs2.n - 5 };
	else if (!str_eq(gs2, STR("n,,")))
		return "the message is malformed";
	while (str_cut(&token, '\1', &one) && one.n > 0)
		if (one.n > n && memcmp(one.at, BEARER, n) == 0)
			*jwt = (struct str){ one.at + n, one.n - n };
	return str_null(*jwt) ? "the message has no bearer token" : NULL;
}

bool sasl_authzid_fits(struct str authzid, struct str user)
{
	size_t at = 0;

	if (authzid.n == 0 || str_eq(authzid, user))
		return true;
	for (size_t i = 0; i < user.n; i++) {
		struct str escaped = user.at[i] == ','   ? STR("=2C")
				     : user.at[i] == '=' ? STR("=3D")
							 : (struct str){ user.at + i, 1 };

		if (authzid.n - at < escaped.n ||
		    memcmp(authzid.at + at, escaped.at, escaped.n) != 0)
			return false;
		at += escaped.n;
	}
	return at == authzid.n;
}

/* ---- the client ------------------------------------------------------------------------------ */

static struct str plain_token(const struct sasl_client *c)
{
	size_t n = c->user.n + c->password.n + 2;
	char *at = arena_must(c->scram.arena, n + 1);

	memcpy(at + 1, c->user.at, c->user.n);
	memcpy(at + 2 + c->user.n, c->password.at, c->password.n);
	return (struct str){ at, n };
}

static const char *step_scram(struct sasl_client *c, struct str nonce, struct str in,
			      struct str *out)
{
	switch (c->step++) {
	case 0:
		c->scram.hash = sasl_hash(c->mechanism);
		*out = scram_hello(&c->scram, c->user, nonce);
		return NULL;
	case 1: return scram_answer(&c->scram, c->password, in, out);
	default: *out = (struct str){ 0 }; return scram_trust(&c->scram, in);
	}
}

/* Who refuses a token says so in JSON, as if it asked something. */
static const char *step_bearer(struct sasl_client *c, struct str in, struct str *out)
{
	if (c->step++ == 0) {
		*out = arena_printf(c->scram.arena, "n,,\1" BEARER "%.*s\1\1", (int)c->password.n,
				    c->password.at);
		return NULL;
	}
	*out = (struct str){ 0 };
	return in.n ? "the server refuses the token" : NULL;
}

const char *sasl_step(struct sasl_client *c, struct str nonce, struct str in, struct str *out)
{
	if (c->mechanism == SASL_BEARER)
		return step_bearer(c, in, out);
	if (c->mechanism != SASL_PLAIN)
		return step_scram(c, nonce, in, out);
	*out = c->step++ == 0 ? plain_token(c) : (struct str){ 0 };
	return NULL;
}
