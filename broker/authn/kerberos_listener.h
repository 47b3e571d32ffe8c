/* kerberos_listener.h - what a listener needs for GSSAPI: its keytab, and the rules that turn
 * principals into users.  It does not change once the shards run. */
#pragma once
#include "broker/config/sasl_conf.h"
#include "common/env/kerberos_rules.h"
#include "common/env/sasl_provider.h"

struct kerberos_listener {
	struct arena mem;
	struct kerberos_login login;
	struct kerberos_rules *rules;
	struct sasl_provider *acceptor;
	/* If brokers use GSSAPI with each other on this listener: this broker as a client. */
	struct sasl_provider *initiator;
	struct kerberos_name own_name;
	char own_user[KERBEROS_NAME_BYTES];
};

/* Reads the keytab, and never contacts a KDC.  NULL: see `why`. */
struct kerberos_listener *kerberos_listener_open(const struct sasl_provider_ops *,
						 const struct sasl_options *, struct str listener,
						 bool is_for_peers, struct text *why);
void kerberos_listener_free(struct kerberos_listener *); /* NULL is fine */
/* Another broker has this one's principal but for the host, and is the same user or a super
 * user. */
bool kerberos_listener_is_peer(const struct kerberos_listener *, struct str principal,
			       struct str user, struct str super_users);
