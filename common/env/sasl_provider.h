/* sasl_provider.h - the SASL mechanisms that wait for files or for a third party: both sides of
 * GSSAPI (RFC 4752), and the client side of OAUTHBEARER (RFC 7628).
 *
 * A provider holds credentials and caches tickets or tokens; any thread may use it.  An exchange is
 * one authentication.  Every step of a server may block, and the first step of a client.
 * common/net/sasl_provider.h has the implementation. */
#pragma once
#include "common/base/text.h"
#include "common/env/env.h"

#define SASL_WHY_BYTES 512

/* Each role has its own threads, so a hung KDC or token endpoint holds up no other role. */
enum sasl_role { SASL_ROLE_CLIENT, SASL_ROLE_PEER, SASL_ROLE_SERVER, SASL_ROLES };

struct kerberos_login {
	struct str principal; /* empty: the ticket cache's; a server's "*": any in the keytab */
	struct str service;   /* a client requests tickets for SERVICE/HOST */
	/* The first of these three that is not empty is used; else the default ticket cache. */
	struct str keytab_bytes, keytab_path, ticket_cache;
};
/* The client credentials grant (RFC 6749, 4.4). */
struct oauth_login {
	struct str url, client_id, secret, scope;
	struct str extensions; /* NAME=VALUE and the byte 01, for each */
	struct str trusted;    /* PEM; empty: the system's CAs */
};
struct sasl_provider_conf {
	enum sasl_role role;
	bool is_oauth;
	struct kerberos_login kerberos;
	struct oauth_login oauth;
};

struct sasl_provider {
	const struct sasl_provider_ops *ops;
	struct str realm; /* of a server: the default realm, or empty */
};

struct sasl_exchange {
	const struct sasl_provider_ops *ops;
	bool is_busy;    /* from submit until its callback: the results may not be read */
	bool is_refused; /* set by a client before `end`, to drop the cached tickets or token */
	/* The results of the last step. */
	int n_steps;
	struct text why; /* not empty: it failed.  The cause and the way out, without secrets */
	struct str out;  /* the token to send; null for a client that is done */
	bool is_done;    /* a server has authenticated `principal` */
	struct str principal; /* the client's */
};

struct sasl_provider_ops {
	/* Copies the conf.  Blocks only for a server, whose keytab is checked.  NULL: see `why`. */
	struct sasl_provider *(*open)(const struct sasl_provider_conf *, struct text *why);
	void (*close)(struct sasl_provider *); /* its exchanges may go on */
	/* `host` is the name that a client has dialled; NULL for a server. */
	struct sasl_exchange *(*begin)(struct sasl_provider *, const char *host);
	/* Takes the other side's token, which is null for a client's first step. */
	void (*step)(struct sasl_exchange *, struct str in);
	/* The same on a thread; `done` then runs on the actor. */
	void (*submit)(struct sasl_exchange *, struct str in, struct env *, void (*done)(void *arg),
		       void *arg);
	/* A client's first step, for a caller that blocks.  False: it is still busy. */
	bool (*fetch)(struct sasl_exchange *, int64_t timeout_ms);
	void (*end)(struct sasl_exchange *); /* never waits, and no `done` follows */
};
