/* node_authn.h - SASL on the controller listener.
 *
 * Nodes do not speak SASL to controllers.  They run the challenge and response of proof.h, and
 * here the username and password of the listener's JAAS module become its secret.  The password
 * never crosses the network.  Whoever passes may do anything at a controller, so only users that
 * could do so in Kafka are accepted: see node_authn_accept. */
#pragma once
#include "common/crypto/sasl.h"
#include "common/env/jaas_file.h"
#include "common/env/secret.h"

#define NODE_AUTHN_MECHANISM_DOC                                                                   \
	"with SASL on the controller listener: the mechanism whose JAAS username and password "    \
	"authenticate this node there, PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"

struct node_authn {
	struct str listener;
	struct str mechanism; /* sasl.mechanism.controller.protocol */
	struct str jaas;      /* sasl.jaas.config of that listener and mechanism, or empty */
	const struct jaas_file *file;
	struct str super_users, authorizer; /* of a controller */
};

/* Makes the secret of one user; it does not demand that the other side proves itself. */
void node_authn_derive(struct str user, struct str password, struct secret *out);

/* Makes a broker's secret.  It does not demand that the controller proves itself.
 * On failure `why` is a sentence without any secret. */
must_check enum err node_authn_dial(const struct node_authn *, struct secret *out, char *why,
				    size_t cap);
/* Makes a controller's secret, which is always required.  It accepts the controller's own user.
 * If a PLAIN module has user_NAME entries, it accepts those instead: all without an authorizer,
 * else the super users and its own user. */
must_check enum err node_authn_accept(const struct node_authn *, struct secret *out, char *why,
				      size_t cap);
