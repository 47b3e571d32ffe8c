/* scram.c - see scram.h.  Messages are attributes x=value between commas, in a fixed order. */
#include "common/crypto/scram.h"

#include "common/base/text.h"

/* A server may make its clients work for long: no more than a second. */
#define CLIENT_ITERATIONS_MAX 1000000
#define DELEGATED "tokenauth=true"

const char SCRAM_WRONG[] = "wrong password";

/* ---- keys ------------------------------------------------------------------------------------ */

static struct str bytes(const uint8_t *at, size_t n)
{
	return (struct str){ (const char *)at, n };
}

void scram_keys_of_salted(struct scram_keys *k, const uint8_t *salted)
{
	size_t n = hash_size(k->hash);
	uint8_t client[HASH_SIZE_MAX];

	hmac_of(k->hash, bytes(salted, n), STR("Client Key"), client);
	hash_of(k->hash, bytes(client, n), k->stored);
	hmac_of(k->hash, bytes(salted, n), STR("Server Key"), k->server);
}

void scram_keys_of(struct scram_keys *k, struct str password)
{
	uint8_t salted[HASH_SIZE_MAX];

	pbkdf2(k->hash, password, k->salt, k->iterations, salted);
	scram_keys_of_salted(k, salted);
}

static void hmac_of_login(const struct scram *s, const uint8_t *key, struct str final_bare,
			  uint8_t *out)
{
	struct str text = arena_printf(s->arena, "%.*s,%.*s,%.*s", (int)s->first_bare.n,
				       s->first_bare.at, (int)s->challenge.n, s->challenge.at,
				       (int)final_bare.n, final_bare.at);

	hmac_of(s->hash, bytes(key, hash_size(s->hash)), text, out);
}

static void xor_with(uint8_t *to, const uint8_t *with, size_t n)
{
	for (size_t i = 0; i < n; i++)
		to[i] ^= with[i];
}

/* ---- attributes ------------------------------------------------------------------------------ */

/* The next one, if it is called so. */
static bool take(struct str *rest, char name, struct str *value)
{
	struct str left = *rest, one;

	if (!str_cut(&left, ',', &one) || one.n < 2 || one.at[0] != name || one.at[1] != '=')
		return false;
	*value = (struct str){ one.at + 2, one.n - 2 };
	*rest = left;
	return true;
}

static bool cut_last(struct str all, struct str *before, struct str *last)
{
	const char *comma = memrchr(all.at, ',', all.n);

	if (!comma)
		return false;
	*before = (struct str){ all.at, (size_t)(comma - all.at) };
	*last = (struct str){ comma + 1, all.n - before->n - 1 };
	return true;
}

/* What is kept of a login has a limit, too. */
static bool is_text(struct str s)
{
	return s.n > 0 && s.n <= SCRAM_TEXT_MAX && !memchr(s.at, 0, s.n);
}

static struct str escaped(struct arena *a, struct str name)
{
	char *at = arena_must(a, 3 * name.n + 1), *to = at;

	for (size_t i = 0; i < name.n; i++) {
		const char *code = name.at[i] == ',' ? "=2C" : name.at[i] == '=' ? "=3D" : NULL;

		if (code)
			to = (char *)memcpy(to, code, 3) + 3;
		else
			*to++ = name.at[i];
	}
	return (struct str){ at, (size_t)(to - at) };
}

static bool unescape(struct arena *a, struct str name, struct str *out)
{
	char *at = arena_alloc(a, name.n + 1), *to = at;

	if (!at)
		return false;
	for (size_t i = 0; i < name.n; i++) {
		if (name.at[i] != '=') {
			*to++ = name.at[i];
			continue;
		}
		if (name.n - i < 3)
			return false;
		if (memcmp(name.at + i, "=2C", 3) == 0)
			*to++ = ',';
		else if (memcmp(name.at + i, "=3D", 3) == 0)
			*to++ = '=';
		else
			return false;
		i += 2;
	}
	*out = (struct str){ at, (size_t)(to - at) };
	return true;
}

/* ---- the server ------------------------------------------------------------------------------ */

/* gs2 is "n," or "y,", perhaps the name to act as, and another comma. */
static const char *meet_gs2(struct scram *s, struct str *rest, struct str *as)
{
	struct str all = *rest, flag, name;

	*as = (struct str){ 0 };
	if (!str_cut(rest, ',', &flag) || !str_cut(rest, ',', &name) || str_null(*rest))
		return "the first message is truncated";
	if (!str_eq(flag, STR("n")) && !str_eq(flag, STR("y")))
		return "the client requires channel binding, which is not supported";
	s->gs2 = (struct str){ all.at, (size_t)(name.at + name.n + 1 - all.at) };
	if (name.n == 0)
		return NULL;
	if (name.n < 2 || memcmp(name.at, "a=", 2) != 0)
		return "the first message is malformed";
	return unescape(s->arena, (struct str){ name.at + 2, name.n - 2 }, as)
		       ? NULL
		       : "the authorization id is malformed";
}

const char *scram_meet(struct scram *s, struct str first)
{
	struct str copy, rest, as, user, nonce, extension;
	const char *why;

	if (!is_text(first))
		return "the first message is malformed";
	copy = rest = arena_str(s->arena, first);
	if ((why = meet_gs2(s, &rest, &as)))
		return why;
	s->first_bare = (struct str){ copy.at + s->gs2.n, copy.n - s->gs2.n };
	if (!take(&rest, 'n', &user) || !take(&rest, 'r', &nonce) || nonce.n == 0)
		return "the first message is malformed";
	if (!unescape(s->arena, user, &s->user) || s->user.n == 0)
		return "the user's name is malformed";
	if (as.n > 0 && !str_eq(as, s->user))
		return "the authorization id differs from the authenticated user";
	while (str_cut(&rest, ',', &extension))
		s->is_delegated |= str_same(extension, STR(DELEGATED));
	s->nonce = nonce;
	return NULL;
}

struct str scram_challenge(struct scram *s, const struct scram_keys *keys, struct str nonce)
{
	struct str salt = base64_of(s->arena, keys->salt);

	s->keys = *keys;
	s->nonce = arena_printf(s->arena, "%.*s%.*s", (int)s->nonce.n, s->nonce.at, (int)nonce.n,
				nonce.at);
	s->challenge = arena_printf(s->arena, "r=%.*s,s=%.*s,i=%d", (int)s->nonce.n, s->nonce.at,
				    (int)salt.n, salt.at, keys->iterations);
	return s->challenge;
}

/* The proof is the client's key, hidden by a signature that only who knows the stored key can
 * compute; what remains must be what the stored key is the hash of. */
static bool proves(const struct scram *s, struct str final_bare, struct str proof)
{
	size_t n = hash_size(s->hash);
	uint8_t key[HASH_SIZE_MAX], hash[HASH_SIZE_MAX];

	hmac_of_login(s, s->keys.stored, final_bare, key);
	xor_with(key, (const uint8_t *)proof.at, n);
	hash_of(s->hash, bytes(key, n), hash);
	return same_secret(hash, s->keys.stored, n);
}

/* librdkafka before 2.6.1 puts its own part in front once more.  What proves that this login is not
 * an old one is the server's part, and that is there. */
const char *scram_prove(struct scram *s, struct str final, struct str *signature)
{
	struct str bare, rest, last, gs2, nonce, proof;

	if (!is_text(final) || !cut_last(final, &bare, &last))
		return "the last message is malformed";
	rest = bare;
	if (!take(&rest, 'c', &gs2) || !take(&rest, 'r', &nonce) || !take(&last, 'p', &proof) ||
	    !base64_read(s->arena, proof, &proof) || proof.n != hash_size(s->hash))
		return "the last message is malformed";
	if (!str_eq(gs2, base64_of(s->arena, s->gs2)) || !str_has_suffix(nonce, s->nonce))
		return "the last message belongs to another authentication exchange";
	if (!proves(s, bare, proof))
		return SCRAM_WRONG;
	hmac_of_login(s, s->keys.server, bare, s->signature);
	proof = base64_of(s->arena, bytes(s->signature, hash_size(s->hash)));
	*signature = arena_printf(s->arena, "v=%.*s", (int)proof.n, proof.at);
	return NULL;
}

/* ---- the client ------------------------------------------------------------------------------ */

struct str scram_hello(struct scram *s, struct str user, struct str nonce)
{
	struct str name = escaped(s->arena, user);

	s->gs2 = STR("n,,");
	s->user = user;
	s->nonce = arena_str(s->arena, nonce);
	s->first_bare = arena_printf(s->arena, "n=%.*s,r=%.*s%s", (int)name.n, name.at,
				     (int)nonce.n, nonce.at, s->is_delegated ? "," DELEGATED : "");
	return arena_printf(s->arena, "n,,%.*s", (int)s->first_bare.n, s->first_bare.at);
}

static const char *read_challenge(struct scram *s, struct str text)
{
	struct str rest = text, nonce, salt, iterations;

	if (!take(&rest, 'r', &nonce) || !take(&rest, 's', &salt) ||
	    !take(&rest, 'i', &iterations) || !base64_read(s->arena, salt, &s->keys.salt) ||
	    s->keys.salt.n == 0 || parse_i32(iterations, &s->keys.iterations))
		return "the server's challenge is malformed";
	if (nonce.n <= s->nonce.n || memcmp(nonce.at, s->nonce.at, s->nonce.n) != 0)
		return "the server's challenge belongs to another authentication exchange";
	if (s->keys.iterations < SCRAM_ITERATIONS_MIN || s->keys.iterations > CLIENT_ITERATIONS_MAX)
		return "the server asks for too few or too many iterations";
	s->challenge = text;
	s->nonce = nonce;
	return NULL;
}

const char *scram_answer(struct scram *s, struct str password, struct str challenge,
			 struct str *final)
{
	size_t n = hash_size(s->hash);
	uint8_t salted[HASH_SIZE_MAX], key[HASH_SIZE_MAX], hidden[HASH_SIZE_MAX];
	struct str gs2, bare, proof;
	const char *why;

	if (!is_text(challenge))
		return "the server's challenge is malformed";
	if ((why = read_challenge(s, arena_str(s->arena, challenge))))
		return why;
	gs2 = base64_of(s->arena, s->gs2);
	bare = arena_printf(s->arena, "c=%.*s,r=%.*s", (int)gs2.n, gs2.at, (int)s->nonce.n,
			    s->nonce.at);
	s->keys.hash = s->hash;
	pbkdf2(s->hash, password, s->keys.salt, s->keys.iterations, salted);
	scram_keys_of_salted(&s->keys, salted);
	hmac_of(s->hash, bytes(salted, n), STR("Client Key"), key);
	hmac_of_login(s, s->keys.stored, bare, hidden);
	xor_with(key, hidden, n);
	hmac_of_login(s, s->keys.server, bare, s->signature);
	proof = base64_of(s->arena, bytes(key, n));
	*final =
		arena_printf(s->arena, "%.*s,p=%.*s", (int)bare.n, bare.at, (int)proof.n, proof.at);
	return NULL;
}

const char *scram_trust(const struct scram *s, struct str text)
{
	size_t n = hash_size(s->hash);
	struct str value;

	if (take(&text, 'e', &value))
		return "the server rejected the authentication";
	if (!take(&text, 'v', &value) || !base64_read(s->arena, value, &value) || value.n != n ||
	    !same_secret(value.at, s->signature, n))
		return "the server's signature is wrong: it does not have this user's credential";
	return NULL;
}
