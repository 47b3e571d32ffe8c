/* sasl_server.h - the server side of the SCRAM and PLAIN mechanisms.  Pure.
 *
 * One struct is one authentication; its texts live in the arena that it was given.  An unknown user
 * is challenged like any other, so that user names cannot be discovered.  With scram.is_delegated,
 * `user` is the id of a delegation token made with this secret: the caller must check that the
 * token is still valid. */
#pragma once
#include "common/crypto/sasl.h"
#include "common/meta/security/users.h"

enum sasl_server_next {
	SASL_SERVER_MORE, /* `out` is for the client, which answers */
	SASL_SERVER_DONE, /* it is `user`; `out` is for the client */
	SASL_SERVER_REFUSED,
	SASL_SERVER_SLOW, /* it is `user` if sasl_server_check says so */
	SASL_SERVER_KEYS, /* as MORE, once scram_keys_of has made scram.keys of `password` */
};
struct sasl_server {
	enum sasl_mechanism mechanism;
	struct str jaas; /* of PLAIN: users who are in no log */
	const struct sasl_peer *peer; /* another broker's user, which no log need have; or NULL */
	struct str delegation_secret; /* empty: there are no delegation tokens */
	struct arena *arena;
	struct scram scram;
	bool is_challenged;
	struct str user; /* whom it claims to be; null: it has not said it */
	bool is_stored;  /* the cluster has this user, and may remove it */
	int64_t created_ms; /* of that user */
	struct str out;
	const char *why; /* refused: for the log */
	struct str password;
	struct scram_keys keys;
};
#define SASL_SERVER_ARENA_BYTES SCRAM_ARENA_BYTES

/* The nonce is printable and never the same twice. */
enum sasl_server_next sasl_server_step(struct sasl_server *, const struct meta_rows *users,
				       struct str token, struct str nonce);
/* Takes milliseconds, and reads nothing but its arguments. */
bool sasl_server_check(struct str password, const struct scram_keys *);
