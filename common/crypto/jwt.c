/* jwt.c - see jwt.h. */
#include "common/crypto/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <stdatomic.h>

#include "common/base/text.h"
#include "common/crypto/crypto.h"

#define KEYS_ARENA_BYTES ((size_t)128 << 20) /* is always enough for JWKS_TEXT_MAX */
#define RSA_BITS_MIN 2048
#define POINT_BYTES_MAX 66 /* a coordinate of P-521 */

enum family { RS, PS, ES };
static const struct algorithm {
	const char *name;
	enum family family;
	const char *digest;
	const char *curve; /* of ES, as a JWK names it */
	size_t point_bytes;
} algorithms[] = {
	{ "RS256", RS, "SHA256", NULL, 0 },     { "RS384", RS, "SHA384", NULL, 0 },
	{ "RS512", RS, "SHA512", NULL, 0 },     { "PS256", PS, "SHA256", NULL, 0 },
	{ "PS384", PS, "SHA384", NULL, 0 },     { "PS512", PS, "SHA512", NULL, 0 },
	{ "ES256", ES, "SHA256", "P-256", 32 }, { "ES384", ES, "SHA384", "P-384", 48 },
	{ "ES512", ES, "SHA512", "P-521", 66 },
};

struct key {
	EVP_PKEY *is;
	struct str id, algorithm, curve; /* null: it does not say; of RSA */
};
struct jwks {
	_Atomic uint32_t refs;
	struct arena arena;
	struct key *v;
	int n;
};

/* ---- pieces ---------------------------------------------------------------------------------- */

/* RFC 4648, section 5, without padding. */
static bool base64url_read(struct arena *a, struct str s, struct str *out)
{
	size_t n = (s.n + 3) / 4 * 4;
	char *text = arena_alloc(a, n + 1);

	if (!text || s.n % 4 == 1)
		return false;
	for (size_t i = 0; i < n; i++) {
		char c = i < s.n ? s.at[i] : '=';

		if (i < s.n && (c == '+' || c == '/' || c == '='))
			return false;
		text[i] = c;
		if (c == '-')
			text[i] = '+';
		else if (c == '_')
			text[i] = '/';
	}
	return base64_read(a, (struct str){ text, n }, out);
}

/* Null: no such member, or it is no text. */
static struct str text_of(const struct json_value *v, const char *key)
{
	const struct json_value *m = json_member(v, key);

	return m && m->kind == JSON_TEXT ? m->text : (struct str){ 0 };
}

/* ---- keys ------------------------------------------------------------------------------------ */

static EVP_PKEY *key_of(const char *type, OSSL_PARAM_BLD *b)
{
	EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
	OSSL_PARAM *p = OSSL_PARAM_BLD_to_param(b);
	EVP_PKEY *key = NULL;

	if (!c || !p || EVP_PKEY_fromdata_init(c) <= 0 ||
	    EVP_PKEY_fromdata(c, &key, EVP_PKEY_PUBLIC_KEY, p) <= 0)
		key = NULL;
	OSSL_PARAM_free(p);
	EVP_PKEY_CTX_free(c);
	return key;
}

static BIGNUM *number_of(struct arena *a, const struct json_value *v, const char *name)
{
	struct str bytes;

	if (!base64url_read(a, text_of(v, name), &bytes) || bytes.n == 0 || bytes.n > 4096)
		return NULL;
	return BN_bin2bn((const uint8_t *)bytes.at, (int)bytes.n, NULL);
}

static EVP_PKEY *rsa_of(struct arena *a, const struct json_value *v)
{
	BIGNUM *n = number_of(a, v, "n"), *e = number_of(a, v, "e");
	OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
	EVP_PKEY *key = NULL;

	if (n && e && b && OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, n) &&
	    OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, e))
		key = key_of("RSA", b);
	OSSL_PARAM_BLD_free(b);
	BN_free(n);
	BN_free(e);
	if (!key || EVP_PKEY_get_bits(key) >= RSA_BITS_MIN)
		return key;
	EVP_PKEY_free(key);
	return NULL;
}

/* A point is 04, x, y. */
static EVP_PKEY *ec_of(struct arena *a, const struct json_value *v, struct str curve)
{
	uint8_t point[1 + 2 * POINT_BYTES_MAX] = { 4 };
	OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
	EVP_PKEY *key = NULL;
	struct str x, y;

	if (b && base64url_read(a, text_of(v, "x"), &x) && base64url_read(a, text_of(v, "y"), &y) &&
	    x.n > 0 && x.n == y.n && x.n <= POINT_BYTES_MAX) {
		memcpy(point + 1, x.at, x.n);
		memcpy(point + 1 + x.n, y.at, y.n);
		if (OSSL_PARAM_BLD_push_utf8_string(b, OSSL_PKEY_PARAM_GROUP_NAME, curve.at,
						    curve.n) &&
		    OSSL_PARAM_BLD_push_octet_string(b, OSSL_PKEY_PARAM_PUB_KEY, point,
						     1 + 2 * x.n))
			key = key_of("EC", b);
	}
	OSSL_PARAM_BLD_free(b);
	return key;
}

/* Of a kind that nobody here knows, or for encryption: left out, for others may need it. */
static void add_key(struct jwks *s, const struct json_value *v)
{
	struct str type = text_of(v, "kty"), use = text_of(v, "use"), curve = text_of(v, "crv");
	struct key k = { .id = text_of(v, "kid"), .algorithm = text_of(v, "alg") };

	if (!str_null(use) && !str_eq(use, STR("sig")))
		return;
	if (str_eq(type, STR("RSA"))) {
		k.is = rsa_of(&s->arena, v);
	} else if (str_eq(type, STR("EC")) && !str_null(curve)) {
		k.is = ec_of(&s->arena, v, curve);
		k.curve = curve;
	}
	if (k.is)
		s->v[s->n++] = k;
}

const char *jwks_read(struct str json, struct jwks **out)
{
	struct jwks *s = mem_alloc(sizeof(*s));
	const struct json_value *keys;
	struct json_value *all;
	size_t at;

	*out = NULL;
	atomic_init(&s->refs, 1);
	arena_init(&s->arena, KEYS_ARENA_BYTES);
	if (json.n > JWKS_TEXT_MAX || json_read(&s->arena, json, &all, &at) ||
	    !(keys = json_member(all, "keys")) || keys->kind != JSON_LIST) {
		jwks_put(s);
		return "is no JSON Web Key Set: it needs {\"keys\": [...]}";
	}
	s->v = arena_must(&s->arena, (size_t)(keys->n + 1) * sizeof(*s->v));
	for (const struct json_value *v = keys->first; v; v = v->next)
		add_key(s, v);
	if (s->n == 0) {
		jwks_put(s);
		return "has no key for signatures: RSA of 2048 bits or more, or EC with P-256, "
		       "P-384 or P-521";
	}
	*out = s;
	return NULL;
}

struct jwks *jwks_get(struct jwks *s)
{
	atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
	return s;
}

void jwks_put(struct jwks *s)
{
	if (!s || atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) != 1)
		return;
	for (int i = 0; i < s->n; i++)
		EVP_PKEY_free(s->v[i].is);
	arena_fini(&s->arena);
	mem_free(s);
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static bool read_part(struct arena *a, struct str part, struct json_value **out)
{
	struct str json;
	size_t at;

	return base64url_read(a, part, &json) && !json_read(a, json, out, &at) &&
	       (*out)->kind == JSON_OBJECT;
}

/* header.claims.signature */
const char *jwt_read(struct arena *a, struct str token, struct jwt *out)
{
	struct str rest = token, head, body;
	struct json_value *header, *claims;

	*out = (struct jwt){ 0 };
	if (token.n > JWT_TEXT_MAX)
		return "the token is too long";
	if (!str_cut(&rest, '.', &head) || !str_cut(&rest, '.', &body) || str_null(rest) ||
	    memchr(rest.at, '.', rest.n) || !read_part(a, head, &header) ||
	    !read_part(a, body, &claims) || !base64url_read(a, rest, &out->signature))
		return "the token is no JSON Web Token";
	if (json_member(header, "crit"))
		return "the token demands an extension that nobody here knows";
	out->algorithm = text_of(header, "alg");
	out->key = text_of(header, "kid");
	out->text = (struct str){ token.at, head.n + 1 + body.n };
	out->claims = claims;
	return NULL;
}

/* ---- signatures ------------------------------------------------------------------------------ */

static const struct algorithm *algorithm_of(struct str name)
{
	for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
		if (str_eq(name, str_of(algorithms[i].name)))
			return &algorithms[i];
	return NULL;
}

static bool fits(const struct key *k, const struct jwt *t, const struct algorithm *a)
{
	return (str_null(t->key) || str_eq(k->id, t->key)) &&
	       (str_null(k->algorithm) || str_eq(k->algorithm, t->algorithm)) &&
	       (a->curve ? str_eq(k->curve, str_of(a->curve)) : str_null(k->curve));
}

/* r and s side by side become what OpenSSL reads. */
static uint8_t *der_of(struct str s, size_t point_bytes, size_t *n)
{
	ECDSA_SIG *sig = ECDSA_SIG_new();
	const uint8_t *at = (const uint8_t *)s.at;
	uint8_t *der = NULL;
	int size = 0;

	if (sig && s.n == 2 * point_bytes &&
	    ECDSA_SIG_set0(sig, BN_bin2bn(at, (int)point_bytes, NULL),
			   BN_bin2bn(at + point_bytes, (int)point_bytes, NULL)))
		size = i2d_ECDSA_SIG(sig, &der);
	ECDSA_SIG_free(sig);
	*n = size > 0 ? (size_t)size : 0;
	return der;
}

static bool verify(const struct key *k, const struct algorithm *a, struct str text, const void *sig,
		   size_t n)
{
	EVP_MD_CTX *m = EVP_MD_CTX_new();
	EVP_PKEY_CTX *c = NULL;
	bool ok = m && EVP_DigestVerifyInit_ex(m, &c, a->digest, NULL, NULL, k->is, NULL) == 1;

	if (ok && a->family == PS)
		ok = EVP_PKEY_CTX_set_rsa_padding(c, RSA_PKCS1_PSS_PADDING) == 1 &&
		     EVP_PKEY_CTX_set_rsa_pss_saltlen(c, RSA_PSS_SALTLEN_DIGEST) == 1;
	ok = ok && EVP_DigestVerify(m, sig, n, (const uint8_t *)text.at, text.n) == 1;
	EVP_MD_CTX_free(m);
	return ok;
}

static bool is_signed(const struct key *k, const struct algorithm *a, const struct jwt *t)
{
	uint8_t *der;
	size_t n;
	bool ok;

	if (a->family != ES)
		return verify(k, a, t->text, t->signature.at, t->signature.n);
	der = der_of(t->signature, a->point_bytes, &n);
	ok = n > 0 && verify(k, a, t->text, der, n);
	OPENSSL_free(der);
	return ok;
}

const char JWT_NO_KEY[] = "no key of the set fits the token";

const char *jwt_check(const struct jwt *t, const struct jwks *s)
{
	const struct algorithm *a = algorithm_of(t->algorithm);
	const char *why = JWT_NO_KEY;

	if (!a)
		return "the token is not signed as RS, PS or ES with 256, 384 or 512";
	for (int i = 0; i < s->n; i++) {
		if (!fits(&s->v[i], t, a))
			continue;
		if (is_signed(&s->v[i], a, t))
			return NULL;
		why = "the token's signature is wrong";
	}
	return why;
}
