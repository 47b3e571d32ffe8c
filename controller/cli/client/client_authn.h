/* client_authn.h - SASL authentication to brokers, from the sasl.* client properties.
 *
 * The user and password come from sasl.jaas.config, as for Kafka's tools, or from sasl.username and
 * sasl.password, as for librdkafka. */
#pragma once
#include "common/client/setup.h"
#include "common/env/secret.h"
#include "controller/cli/base/cli.h"

/* Part of client_conf_load: cli->authn, if security.protocol wants it.  False: a sentence was
 * printed. */
must_check bool client_authn_load(struct cli *);
/* Without SASL its login has no user. */
struct setup_conf client_authn_get_setup(const struct cli *);
/* The options of GSSAPI or OAUTHBEARER; NULL with other mechanisms. */
const struct sasl_provider_conf *client_authn_get_provider_conf(const struct cli *);
/* Derives the secret for a controller listener with SASL; does nothing without a password. */
void client_authn_derive_secret(const struct cli *, struct secret *);
