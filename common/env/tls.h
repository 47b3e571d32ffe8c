/* tls.h - TLS as options say it: Kafka's ssl.* options, and what a connection does with them.
 *
 * One context serves both ends: a listener that takes callers, and who dials.  It reads its files
 * again when they change; connections go on with what they began with, and a new file that makes no
 * sense leaves the old one in force. */
#pragma once
#include "common/base/conf.h"

struct env;
struct conn;
struct listener;
struct tls_context;

enum tls_client_auth { TLS_AUTH_NONE, TLS_AUTH_REQUESTED, TLS_AUTH_REQUIRED };

struct tls_conf {
	struct str keystore_type, keystore, keystore_password, key, chain, key_password;
	struct str truststore_type, truststore, truststore_password, trusted;
	struct str protocols, ciphers, identification, principal_rules;
	int32_t client_auth; /* enum tls_client_auth */
	bool allow_dn_changes, allow_san_changes;
	bool in_kernel;
};

/* The rows of a struct tls_conf at `at` in the options; returns how many. */
#define TLS_CONF_ROWS 18
int tls_conf_rows(struct conf_row out[TLS_CONF_ROWS], size_t at);
/* What a listener with TLS lacks, as the end of a sentence about it; NULL: nothing. */
const char *tls_conf_lack(const struct tls_conf *);

struct tls_ops {
	/* On the actor that will look at the files from then on.  `name` is for sentences: whose
	 * options these are; text of the conf must outlive the context.  ERR_INVALID: `why` says
	 * which file, what is wrong and the way out. */
	enum err (*open)(struct env *, const char *name, const struct tls_conf *,
			 struct tls_context **out, char *why, size_t cap);
	void (*close)(struct tls_context *); /* NULL is fine; connections go on */
	/* When the certificate ends, by the clock of env_wall_ms; 0: there is none.  Any thread. */
	int64_t (*ends_ms)(struct tls_context *);
	/* Every caller from now on; right after peers->listen. */
	void (*listen)(struct listener *, struct tls_context *);
	/* Right after peers->dial: up comes when the other side has proved to be whom we dialled.
	 * One that did not is down with ERR_DENIED, and a line in the log says why. */
	void (*dial)(struct conn *, struct tls_context *);
	/* Who the certificate of the other side says it is, by ssl.principal.mapping.rules; null:
	 * it has shown none.  From up on, for as long as the conn is there. */
	struct str (*peer_name)(const struct conn *);
	/* In a listener's accept callback: lets the handshake succeed without a client certificate.
	 * True: the listener requires one, and the caller must now enforce that with peer_name. */
	bool (*make_certificate_optional)(struct conn *);
};
