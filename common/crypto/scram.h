/* scram.h - SCRAM-SHA-256 and SCRAM-SHA-512, both sides of it, without channel binding.
 *
 *   client                             server
 *   scram_hello          first ->      scram_meet
 *   scram_answer      <- challenge     scram_challenge
 *                        final ->      scram_prove
 *   scram_trust       <- signature
 *
 * Neither side sends the password, and the server need not have it.  A struct scram is one login;
 * its texts live in the arena that it was given.  Functions that read give NULL when all is well,
 * else why not: for logs, never for the other side.
 * Sources: RFC 5802, RFC 7677, KIP-84. */
#pragma once
#include "common/crypto/crypto.h"

#define SCRAM_ITERATIONS_MIN 4096
#define SCRAM_ITERATIONS_MAX 16384
#define SCRAM_TEXT_MAX 4096    /* of a message */
#define SCRAM_ARENA_BYTES (128 << 10) /* is always enough for a login */

/* What a server keeps of a password.  Enough to check it and to guess at it, not to log in. */
struct scram_keys {
	enum hash hash;
	int32_t iterations;
	struct str salt;
	uint8_t stored[HASH_SIZE_MAX], server[HASH_SIZE_MAX];
};
/* Fills stored and server; the other fields are set.  Slow, as pbkdf2. */
void scram_keys_of(struct scram_keys *, struct str password);
void scram_keys_of_salted(struct scram_keys *, const uint8_t *salted_password);

struct scram {
	struct arena *arena;
	enum hash hash;
	struct str user;
	bool is_delegated; /* tokenauth=true: `user` is the id of a delegation token (KIP-48) */
	struct str gs2, first_bare, challenge, nonce;
	uint8_t signature[HASH_SIZE_MAX]; /* the server's */
	struct scram_keys keys;           /* the server's; null salt: there is no such user */
};

/* The server.  Nonces are printable and have no comma. */
const char *scram_meet(struct scram *, struct str first); /* sets user */
struct str scram_challenge(struct scram *, const struct scram_keys *, struct str nonce);
/* Fails for a wrong password with SCRAM_WRONG. */
const char *scram_prove(struct scram *, struct str final, struct str *signature);
extern const char SCRAM_WRONG[];

/* The client. */
struct str scram_hello(struct scram *, struct str user, struct str nonce);
const char *scram_answer(struct scram *, struct str password, struct str challenge,
			 struct str *final);
const char *scram_trust(const struct scram *, struct str signature);
