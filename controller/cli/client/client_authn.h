/* client_authn.h - SASL authentication to brokers, from the sasl.* client properties.
 *
 * The user and password come from sasl.jaas.config, as for Kafka's tools, or from sasl.username and
 * sasl.password, as for librdkafka. */
#pragma once
#include "common/crypto/sasl.h"
#include "common/env/secret.h"
#include "controller/cli/client/kafka_client.h"

/* Part of client_conf_load: cli->authn, if security.protocol wants it.  False: a sentence was
 * printed. */
must_check bool client_authn_load(struct cli *);
struct client_login {
	struct str mechanism, user, password;
	bool is_delegated; /* they are id and HMAC of a delegation token */
};
struct client_login client_authn_get_login(const struct cli *); /* needs cli->authn */
/* Derives the secret for a controller listener with SASL; does nothing without a login. */
void client_authn_derive_secret(const struct cli *, struct secret *);
/* On a new connection, before anything else; ERR_DENIED: k->refusal says why. */
must_check enum err client_authn(struct kafka *, int64_t deadline_ms);
/* Starts an exchange for a caller that sends the tokens itself.  Needs cli->authn. */
struct sasl_client client_authn_begin(const struct cli *, struct arena *);
