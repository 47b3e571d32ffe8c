#include "broker/authn/core/sasl_server.h"

#include "common/base/endian.h"
#include "common/crypto/jaas.h"
#include "common/meta/security/delegations.h"

#define FAKE_SALT_BYTES 16

/* ---- keys ------------------------------------------------------------------------------------ */

/* Keys that no password fits, with the salt and the iterations that such a user might have; always
 * the same for one name, as a user's are. */
static void pretend(struct sasl_server *s, const struct meta_rows *t, int32_t mechanism)
{
	uint8_t chance[HASH_SIZE_MAX];
	const struct user *like = NULL;

	hmac_of(HASH_SHA512, users_secret(t), s->user, chance);
	for (int32_t i = 0, at = t && t->n ? load_be16(chance) % t->n : 0; t && i < t->n; i++)
		if (user_at(t, (at + i) % t->n)->mechanism == mechanism) {
			like = user_at(t, (at + i) % t->n);
			break;
		}
	s->keys.iterations = like ? like->keys.iterations : SCRAM_ITERATIONS_MIN;
	s->keys.salt.n = like ? size_min(like->keys.salt.n, sizeof(chance)) : FAKE_SALT_BYTES;
	s->keys.salt = arena_str(s->arena, (struct str){ (char *)chance, s->keys.salt.n });
}

static void find_keys(struct sasl_server *s, const struct meta_rows *t, int32_t mechanism)
{
	const struct user *u = users_find(t, s->user, mechanism);

	if (s->peer && str_eq(s->user, s->peer->user)) {
		s->keys = s->peer->keys[mechanism == USER_SCRAM_512];
		return;
	}
	s->keys = (struct scram_keys){ .hash = mechanism == USER_SCRAM_512 ? HASH_SHA512
									   : HASH_SHA256 };
	s->why = NULL;
	s->is_stored = u != NULL;
	s->created_ms = users_get_created_ms(t, s->user);
	if (u) {
		s->keys = u->keys;
		s->keys.salt = arena_str(s->arena, u->keys.salt);
		return;
	}
	s->why = !users_has(t, s->user)        ? "there is no such user"
		 : mechanism == USER_SCRAM_512 ? "the user has a password for SCRAM-SHA-256 only"
					       : "the user has a password for SCRAM-SHA-512 only";
	pretend(s, t, mechanism);
}

/* ---- mechanisms ------------------------------------------------------------------------------ */

static enum sasl_server_next refuse(struct sasl_server *s, const char *why)
{
	s->why = why;
	return SASL_SERVER_REFUSED;
}

/* The password of a token is its HMAC, and nobody keeps keys of that. */
static enum sasl_server_next meet_delegate(struct sasl_server *s, struct str nonce)
{
	uint8_t hmac[DELEGATION_HMAC_BYTES];

	if (s->delegation_secret.n == 0)
		return refuse(s, "delegation tokens need delegation.token.secret.key");
	if (s->user.n != UUID_TEXT - 1)
		return refuse(s, "with tokenauth=true the username is the id of a token");
	delegation_hmac(s->delegation_secret, s->user, hmac);
	s->password = base64_of(s->arena, (struct str){ (char *)hmac, sizeof(hmac) });
	s->keys = (struct scram_keys){ .hash = s->scram.hash,
				       .iterations = SCRAM_ITERATIONS_MIN,
				       .salt = s->user };
	s->why = "the HMAC is wrong, or was created with another delegation.token.secret.key";
	s->out = scram_challenge(&s->scram, &s->keys, nonce);
	return SASL_SERVER_KEYS;
}

static enum sasl_server_next take_scram(struct sasl_server *s, const struct meta_rows *t,
					struct str token, struct str nonce)
{
	const char *why;

	if (!s->is_challenged) {
		s->is_challenged = true;
		s->scram = (struct scram){ .arena = s->arena, .hash = sasl_hash(s->mechanism) };
		if ((why = scram_meet(&s->scram, token)))
			return refuse(s, why);
		s->user = s->scram.user;
		if (s->scram.is_delegated)
			return meet_delegate(s, nonce);
		find_keys(s, t, s->mechanism == SASL_SCRAM_512 ? USER_SCRAM_512 : USER_SCRAM_256);
		s->out = scram_challenge(&s->scram, &s->keys, nonce);
		return SASL_SERVER_MORE;
	}
	if ((why = scram_prove(&s->scram, token, &s->out)))
		return refuse(s, s->why && why == SCRAM_WRONG ? s->why : why);
	return SASL_SERVER_DONE;
}

/* Passwords of any length, compared in a time that says nothing. */
static bool is_same(struct str a, struct str b)
{
	uint8_t x[HASH_SIZE_MAX], y[HASH_SIZE_MAX];

	hash_of(HASH_SHA256, a, x);
	hash_of(HASH_SHA256, b, y);
	return same_secret(x, y, hash_size(HASH_SHA256));
}

/* False: the options have nobody of this name. */
static bool ask_jaas(const struct sasl_server *s, bool *is_right)
{
	struct str name = arena_printf(s->arena, "user_%.*s", (int)s->user.n, s->user.at), known;
	struct arena a;
	struct jaas j;

	if (s->jaas.n == 0)
		return false;
	arena_init(&a, JAAS_ARENA_BYTES);
	known = jaas_read(&a, s->jaas, &j) ? (struct str){ 0 } : jaas_get(&j, name);
	*is_right = !str_null(known) && is_same(known, s->password);
	arena_fini(&a);
	return !str_null(known);
}

/* Users of the log have no password here, but keys that it can be checked with.  Whoever is wrong
 * waits for that, too: how long it takes must not tell who is in the options. */
static enum sasl_server_next take_plain(struct sasl_server *s, const struct meta_rows *t,
					struct str token)
{
	const char *why = token.n > SCRAM_TEXT_MAX ? "the token is too long"
						   : sasl_read_plain(arena_str(s->arena, token),
								     &s->user, &s->password);
	bool is_right;

	if (why)
		return refuse(s, why);
	s->out = STR("");
	if (ask_jaas(s, &is_right)) {
		s->keys = (struct scram_keys){ .hash = HASH_SHA256 };
		s->why = SCRAM_WRONG;
		pretend(s, t, USER_SCRAM_256);
		return is_right ? SASL_SERVER_DONE : SASL_SERVER_SLOW;
	}
	find_keys(s, t,
		  users_find(t, s->user, USER_SCRAM_512) && !users_find(t, s->user, USER_SCRAM_256)
			  ? USER_SCRAM_512
			  : USER_SCRAM_256);
	return SASL_SERVER_SLOW;
}

enum sasl_server_next sasl_server_step(struct sasl_server *s, const struct meta_rows *t,
				       struct str token, struct str nonce)
{
	s->out = (struct str){ 0 };
	switch (s->mechanism) {
	case SASL_PLAIN: return take_plain(s, t, token);
	case SASL_SCRAM_256:
	case SASL_SCRAM_512: return take_scram(s, t, token, nonce);
	case SASL_BEARER:
	case SASL_GSSAPI:
	case SASL_MECHANISMS: break;
	}
	return refuse(s, "there is no such mechanism");
}

bool sasl_server_check(struct str password, const struct scram_keys *k)
{
	struct scram_keys found = { .hash = k->hash, .iterations = k->iterations, .salt = k->salt };

	scram_keys_of(&found, password);
	return same_secret(found.stored, k->stored, hash_size(k->hash));
}
