/* jwt.c - see jwt.h. */
#include "common/crypto/jwt.h"

#include <jose/jose.h>
#include <jose/openssl.h>
#include <openssl/err.h>
#include <stdatomic.h>

#include "common/base/text.h"
#include "common/base/utf8_text.h"

#define RSA_BITS_MIN 2048
#define NUMBER_TEXT_MAX 5500 /* base64 of 32,768 bits */

static const struct algorithm {
	const char *name;
	const char *curve; /* NULL: RSA */
} algorithms[] = {
	{ "RS256", NULL },    { "RS384", NULL },    { "RS512", NULL },
	{ "PS256", NULL },    { "PS384", NULL },    { "PS512", NULL },
	{ "ES256", "P-256" }, { "ES384", "P-384" }, { "ES512", "P-521" },
};

struct jwks {
	_Atomic uint32_t refs;
	json_t *keys; /* an array of the usable ones */
};

/* Null: there is no such member, or it is no string. */
static struct str get_string(const json_t *object, const char *name)
{
	return str_of(json_string_value(json_object_get(object, name)));
}

static void ignore_error(void *arg, const char *file, int line, uint64_t code, const char *format,
			 va_list values)
{
	(void)arg, (void)file, (void)line, (void)code, (void)format, (void)values;
}

/* By default libjose prints to stderr. */
static jose_cfg_t *new_quiet_config(void)
{
	jose_cfg_t *cfg = jose_cfg();

	ASSERT(cfg);
	jose_cfg_set_err_func(cfg, ignore_error, NULL);
	return cfg;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* Some providers write padding or the standard base64 alphabet, which libjose refuses. */
static json_t *copy_number(const json_t *jwk, const char *name)
{
	struct str from = get_string(jwk, name);
	char to[NUMBER_TEXT_MAX];

	while (from.n > 0 && from.at[from.n - 1] == '=')
		from.n--;
	if (from.n == 0 || from.n > sizeof(to))
		return NULL;
	for (size_t i = 0; i < from.n; i++)
		to[i] = (char)(from.at[i] == '+' ? '-' : from.at[i] == '/' ? '_' : from.at[i]);
	return json_stringn(to, from.n);
}

/* Copies only the public members, so that libjose sees no shared secret and no nested set. */
static json_t *copy_public_key(const json_t *jwk)
{
	struct str type = get_string(jwk, "kty");
	const char *id = get_string(jwk, "kid").at, *algorithm = get_string(jwk, "alg").at;

	if (str_eq(type, STR("RSA")))
		return json_pack("{s:s, s:s*, s:s*, s:o, s:o}", "kty", "RSA", "kid", id, "alg",
				 algorithm, "n", copy_number(jwk, "n"), "e", copy_number(jwk, "e"));
	if (str_eq(type, STR("EC")))
		return json_pack("{s:s, s:s*, s:s*, s:s, s:o, s:o}", "kty", "EC", "kid", id, "alg",
				 algorithm, "crv", get_string(jwk, "crv").at, "x",
				 copy_number(jwk, "x"), "y", copy_number(jwk, "y"));
	return NULL;
}

/* Keys of other types, weak ones and those for encryption are skipped: others may need them. */
static void add_key(struct jwks *s, jose_cfg_t *cfg, const json_t *jwk)
{
	struct str use = get_string(jwk, "use");
	json_t *copy = str_null(use) || str_eq(use, STR("sig")) ? copy_public_key(jwk) : NULL;
	EVP_PKEY *key = copy ? jose_openssl_jwk_to_EVP_PKEY(cfg, copy) : NULL;

	if (key && (json_object_get(copy, "crv") || EVP_PKEY_get_bits(key) >= RSA_BITS_MIN))
		ASSERT(json_array_append(s->keys, copy) == 0);
	EVP_PKEY_free(key);
	json_decref(copy);
}

static struct jwks *new_set(const json_t *keys)
{
	struct jwks *s = mem_alloc(sizeof(*s));
	jose_cfg_t *cfg = new_quiet_config();

	atomic_init(&s->refs, 1);
	s->keys = json_pack("[]");
	for (size_t i = 0; i < json_array_size(keys); i++)
		add_key(s, cfg, json_array_get(keys, i));
	jose_cfg_decref(cfg);
	ERR_clear_error();
	return s;
}

const char *jwks_read(struct str file, struct jwks **out)
{
	const char *why = NULL;
	json_t *all;
	char *text;
	size_t n;

	*out = NULL;
	if (file.n > JWKS_TEXT_MAX)
		return "is too long: the limit is 1 MiB";
	text = utf8_text_decode(file, &n);
	all = json_loadb(text, n, JSON_DECODE_INT_AS_REAL, NULL);
	if (json_is_array(json_object_get(all, "keys")))
		*out = new_set(json_object_get(all, "keys"));
	else if (json_object_get(all, "jwks_uri"))
		why = "is an OpenID discovery document: use the URL in its jwks_uri";
	else
		why = "is not a JSON Web Key Set: it needs {\"keys\": [...]}";
	json_decref(all);
	mem_free(text);
	return why;
}

size_t jwks_count(const struct jwks *s)
{
	return json_array_size(s->keys);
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
	json_decref(s->keys);
	mem_free(s);
}

/* ---- tokens ---------------------------------------------------------------------------------- */

/* A duplicate member is refused: two readers of the token might not pick the same one. */
static json_t *decode_part(const json_t *jws, const char *name)
{
	const json_t *part = json_object_get(jws, name);
	size_t cap = json_string_length(part) + 1;
	char *text = mem_alloc(cap);
	size_t n = jose_b64_dec(part, text, cap);
	json_t *value =
		n == SIZE_MAX ? NULL
			      : json_loadb(text, n,
					   JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL, NULL);

	mem_free(text);
	return value;
}

/* libjose takes a token as a JSON object of its three parts. */
const char *jwt_read(struct str token, struct jwt *out)
{
	struct str rest = token, header, claims;

	*out = (struct jwt){ 0 };
	if (token.n > JWT_TEXT_MAX)
		return "the token is too long";
	if (str_cut(&rest, '.', &header) && str_cut(&rest, '.', &claims) && !str_null(rest) &&
	    !memchr(rest.at, '.', rest.n))
		out->jws = json_pack("{s:s%, s:s%, s:s%}", "protected", header.at, header.n,
				     "payload", claims.at, claims.n, "signature", rest.at, rest.n);
	if (out->jws) {
		out->header = decode_part(out->jws, "protected");
		out->claims = decode_part(out->jws, "payload");
	}
	if (!json_is_object(out->header) || !json_is_object(out->claims))
		return "the token is not a JSON Web Token";
	if (json_object_get(out->header, "crit"))
		return "the token demands an unsupported extension (crit)";
	return NULL;
}

void jwt_fini(struct jwt *t)
{
	json_decref(t->header);
	json_decref(t->claims);
	json_decref(t->jws);
	*t = (struct jwt){ 0 };
}

/* ---- signatures ------------------------------------------------------------------------------ */

static const struct algorithm *find_algorithm(struct str name)
{
	for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
		if (str_eq(name, str_of(algorithms[i].name)))
			return &algorithms[i];
	return NULL;
}

/* libjose checks neither the key's id nor its curve, and not every mismatch of its algorithm. */
static bool key_fits(const json_t *key, struct str id, const struct algorithm *a)
{
	struct str algorithm = get_string(key, "alg");

	return (str_null(id) || str_eq(get_string(key, "kid"), id)) &&
	       (str_null(algorithm) || str_eq(algorithm, str_of(a->name))) &&
	       str_eq(get_string(key, "crv"), str_of(a->curve));
}

const char JWT_NO_KEY[] = "no key in the key set matches the token";

const char *jwt_check(const struct jwt *t, const struct jwks *s)
{
	const struct algorithm *a = find_algorithm(get_string(t->header, "alg"));
	const char *why = JWT_NO_KEY;
	jose_cfg_t *cfg;

	if (!a)
		return "the token is not signed as RS, PS or ES with 256, 384 or 512";
	cfg = new_quiet_config();
	for (size_t i = 0; why && i < jwks_count(s); i++) {
		const json_t *key = json_array_get(s->keys, i);

		if (key_fits(key, get_string(t->header, "kid"), a))
			why = jose_jws_ver(cfg, t->jws, NULL, key, true)
				      ? NULL
				      : "the token's signature is wrong";
	}
	jose_cfg_decref(cfg);
	ERR_clear_error();
	return why;
}
