/* tls_options.h - the ssl.* options that may change while a broker runs.
 *
 * As in Kafka they are set for one broker and one listener: listener.name.NAME.OPTION.  That broker
 * encrypts passwords and keys before it forwards them, so the metadata never has their text. */
#pragma once
#include "common/base/arena.h"

enum tls_option {
	TLS_KEYSTORE_TYPE,
	TLS_KEYSTORE_LOCATION,
	TLS_KEYSTORE_PASSWORD,
	TLS_KEYSTORE_KEY,
	TLS_KEYSTORE_CHAIN,
	TLS_KEY_PASSWORD,
	TLS_TRUSTSTORE_TYPE, /* from here on they decide which peers are admitted */
	TLS_TRUSTSTORE_LOCATION,
	TLS_TRUSTSTORE_PASSWORD,
	TLS_TRUSTSTORE_CERTIFICATES,
	TLS_CRL_LOCATION,
	TLS_OPTIONS,
};
#define TLS_LISTENER_PREFIX "listener.name."
#define TLS_ENCRYPTED_PREFIX "encrypted:"

/* Is a config's name one of them?  *listener is empty if it has no listener prefix. */
bool tls_option_parse(struct str name, struct str *listener, enum tls_option *);
bool tls_option_is_named(struct str name);
const char *tls_option_name(enum tls_option);
bool tls_option_is_secret(enum tls_option);
struct str tls_option_lower_case(struct arena *, struct str name); /* NUL terminated */
/* Why the controller must not store this value of such a config, as the end of a sentence that
 * begins with its name; NULL: it may. */
const char *tls_option_refuse(struct str name, struct str value, bool is_for_one_broker);
