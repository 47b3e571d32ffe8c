/* local_secure.h - a local cluster with TLS, SASL and ACLs: `weir local up --secure`.
 *
 *   DIR/secure/client.properties   the administrator's way in, for weir and Kafka's tools
 *   DIR/secure/kcat.conf           the same for librdkafka's: kcat -F
 *   DIR/secure/ca.pem              the authority that signed every certificate
 *   DIR/secure/ca-key.pem          signs more of them
 *   DIR/secure/broker-1.pem ...    a private key and its certificate for each node, and admin.pem
 *   DIR/secure/secret              by which the nodes know each other
 *
 * Clients authenticate with SCRAM over TLS; brokers and controllers use mutual TLS. */
#pragma once
#include "controller/cli/local/local.h"

#define LOCAL_ADMIN "admin" /* who may do everything, by login and by certificate */

struct text;

const char *local_secure_dir(const struct local *);
/* Keys, certificates, the secret and the clients' files, for nobody else to read. */
must_check enum err local_secure_make(struct local *);
/* Certificates for the nodes from `first` on, which have joined. */
must_check enum err local_secure_grow(struct local *, int first);
/* What a node's file says of listeners, and of who may connect. */
void local_secure_options(struct text *, const struct local *, const struct local_node *);
/* client.properties; NULL: it is not secure */
const char *local_secure_client(const struct local *);
const char *local_secure_kcat(const struct local *);
bool local_secure_owns(const char *path); /* the client.properties of any such cluster; or NULL */
/* A command that means the cluster in `dir`, because nothing else was named, talks to it as its
 * administrator from here on, unless the client has properties.  False: a sentence was printed. */
must_check bool local_secure_default(struct cli *, const char *dir);
