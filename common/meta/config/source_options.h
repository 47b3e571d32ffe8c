/* source_options.h - how a mirror connects to its source: MirrorRecord.source_options.  Pure.
 *
 * The options have Kafka's names.  None of them names a file, so a mirror cannot make a broker read
 * one.  No message contains a value. */
#pragma once
#include "common/base/arena.h"
#include "common/crypto/sasl.h"

struct source_options {
	bool has_tls, has_sasl;
	/* SASL */
	enum sasl_mechanism mechanism;
	/* GSSAPI: the principal; OAUTHBEARER: the client id and secret */
	struct str user, password;
	bool is_delegated; /* they are the id and HMAC of a delegation token */
	struct str service, keytab; /* GSSAPI; the contents of the file */
	struct str token_url, scope, extensions, token_trusted; /* as in struct oauth_login */
	/* TLS.  PEM; without `trusted`, which may hold revocation lists, the system's CAs count. */
	struct str key, chain, trusted;
	struct str protocols, ciphers; /* empty: the defaults */
	bool skips_host_check;
};

/* No bytes mean PLAINTEXT.  Returns NULL, or a sentence about what is wrong.  All text is in the
 * arena. */
must_check const char *source_options_parse(struct str packed, struct arena *,
					    struct source_options *);
struct str source_options_pack(const struct source_options *, struct arena *);
/* For MirrorRecord.security: "SASL_SSL, SCRAM-SHA-512". */
const char *source_options_describe(const struct source_options *, struct arena *);
