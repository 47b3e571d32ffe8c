/* sasl_server.h - whom do a client's tokens prove it to be?
 *
 * One struct is one login; its texts live in the arena that it was given.  A user who is not there
 * is asked for a proof like everybody else, so that names cannot be found out.  With
 * scram.is_delegated `user` is the id of a token that this secret has made: whether it still counts
 * is for the caller to look up. */
#pragma once
#include "common/crypto/sasl.h"
#include "common/meta/users.h"

enum sign_in_next {
	SIGN_IN_MORE, /* `out` is for the client, which answers */
	SIGN_IN_DONE, /* it is `user`; `out` is for the client */
	SIGN_IN_REFUSED,
	SIGN_IN_SLOW, /* it is `user` if sign_in_check says so */
	SIGN_IN_KEYS, /* as MORE, once scram_keys_of has made scram.keys of `password` */
};
struct sign_in {
	enum sasl_mechanism mechanism;
	struct str jaas; /* of PLAIN: users who are in no log */
	const struct sasl_peer *peer; /* another broker's user, which no log need have; or NULL */
	struct str delegation_secret; /* empty: there are no delegation tokens */
	struct arena *arena;
	struct scram scram;
	bool is_challenged;
	struct str user; /* whom it claims to be; null: it has not said it */
	bool is_stored;  /* the cluster has this user, and may remove it */
	struct str out;
	const char *why; /* refused: for the log */
	struct str password;
	struct scram_keys keys;
};
#define SIGN_IN_ARENA_BYTES SCRAM_ARENA_BYTES

/* The nonce is printable and never the same twice. */
enum sign_in_next sign_in_take(struct sign_in *, const struct users *, struct str token,
			       struct str nonce);
/* Takes milliseconds, and reads nothing but its arguments. */
bool sign_in_check(struct str password, const struct scram_keys *);
