/* sasl_conf.h - the SASL options of a listener.
 *
 * As in Kafka, the options of one mechanism (listener.name.NAME.MECHANISM.*) override those of the
 * listener (listener.name.NAME.*), which override the general sasl.* options.  A mechanism without
 * any sasl.jaas.config takes its module from the JAAS file. */
#pragma once
#include "broker/authn/core/oauth_claims.h"
#include "common/base/conf/conf.h"
#include "common/crypto/sasl.h"
#include "common/env/jaas_file.h"

struct sasl_options {
	struct str mechanisms; /* the names of those that may be used */
	struct str jaas;       /* of PLAIN: user_NAME="password" */
	int64_t session_ms;    /* after which one must log in again; 0: never */
	int32_t refusal_ms;    /* what it costs to be wrong */
	int32_t frame_bytes;   /* before login */
	struct str to_brokers; /* the mechanism by which brokers log in at each other */
	struct str to_controllers;  /* the same at controllers */
	struct str jaas_path;       /* the option that names the JAAS file */
	struct jaas_file jaas_file; /* read by main; the broker's general options own it */
	struct oauth_conf bearer;
	struct str kerberos_service, kerberos_rules;
};
struct sasl_conf {
	bool is_on; /* the listener's protocol is SASL_PLAINTEXT or SASL_SSL */
	bool has[SASL_MECHANISMS];
	struct sasl_options by[SASL_MECHANISMS];
	struct kerberos_listener *kerberos; /* with GSSAPI; boot_authn.c opens it */
};
/* The state of a listener's OAUTHBEARER keys, for health; shard 0's. */
struct oauth_keys_status {
	bool has_keys;
	char failure[256]; /* of the last read; empty: none */
};

/* As whom brokers log in at each other, on that listener; texts live in the arena. */
must_check enum err sasl_conf_peer(struct arena *, const struct sasl_conf *, struct str listener,
				   struct sasl_peer *out, char *why, size_t cap);

/* With the options at `at` of a broker's; how many. */
int sasl_conf_rows(struct conf_row *out, size_t at);

/* All that listeners say: `general` is what lies at `at` of the options.  On failure `why` is one
 * clear sentence without any secret. */
must_check enum err sasl_conf_of(const struct conf_store *, const void *options, size_t size,
				 size_t at, struct str listener, struct sasl_conf *out, char *why,
				 size_t cap);
