/* sasl.h - the mechanisms of SASL that Kafka's clients know, as tokens without their frames.
 *
 * What reads gives NULL when all is well, else why not: for logs, never for the other side.
 * Sources: RFC 4616 (PLAIN), RFC 7628 (OAUTHBEARER), scram.h. */
#pragma once
#include "common/base/prng.h"
#include "common/crypto/scram.h"

enum sasl_mechanism {
	SASL_PLAIN,
	SASL_SCRAM_256,
	SASL_SCRAM_512,
	SASL_BEARER,
	SASL_GSSAPI,
	SASL_MECHANISMS
};
struct str sasl_name(enum sasl_mechanism); /* "SCRAM-SHA-256" */
must_check bool sasl_find(struct str name, enum sasl_mechanism *);
enum hash sasl_hash(enum sasl_mechanism); /* of the two SCRAMs */
bool sasl_uses_password(enum sasl_mechanism);

/* As whom brokers log in at each other: all have it in their options, and no log need have it. */
struct sasl_peer {
	enum sasl_mechanism mechanism;
	struct str user, password;
	struct scram_keys keys[2]; /* SHA-256, SHA-512 */
	struct sasl_provider *provider; /* with GSSAPI, instead of the password and the keys */
};

/* Printable, without a comma, and never the same twice.  Chance goes through a hash: what the
 * generator gives must not be seen by anybody. */
struct str sasl_nonce(struct arena *, struct prng *);

/* Views into the token. */
const char *sasl_read_plain(struct str token, struct str *user, struct str *password);
/* *authzid is the authorization id as it was sent; empty: there is none. */
const char *sasl_read_bearer(struct str token, struct str *authzid, struct str *jwt);
/* May a token of this user come with this authorization id?  Java sends it without escapes. */
bool sasl_authzid_fits(struct str authzid, struct str user);

/* The client's side of all but GSSAPI.  A token of OAUTHBEARER is its password. */
struct sasl_client {
	enum sasl_mechanism mechanism;
	struct str user, password;
	struct scram scram; /* its arena is set */
	int step;
};
/* What to say next, null at the end; `in` is what the server said, null at the beginning. */
const char *sasl_step(struct sasl_client *, struct str nonce, struct str in, struct str *out);
