/* sasl_backend.h - between sasl_provider.c, which has the threads, and the mechanisms. */
#pragma once
#include "common/base/arena.h"
#include "common/net/sasl_provider.h"

#include <pthread.h>
#include <stdatomic.h>

struct net_provider {
	struct sasl_provider base;
	const struct sasl_backend *backend;
	enum sasl_role role;
	atomic_int refs;
	atomic_bool is_stale; /* a server has refused what is cached */
	struct arena mem;     /* for `open` */
	pthread_mutex_t lock; /* of the cache in `state` */
	void *state;          /* the backend's */
};

struct net_exchange {
	struct sasl_exchange base;
	struct net_provider *provider;
	struct arena mem;
	const char *host;
	char why[SASL_WHY_BYTES];
	void *state; /* the backend's */
	/* A submitted step. */
	struct list node;
	enum { STEP_QUEUED, STEP_RUNNING, STEP_POSTED } stage;
	bool is_abandoned;
	struct str in;
	struct env *home; /* NULL: the caller waits */
	struct mail mail;
	void (*done)(void *arg);
	void *arg;
};

struct sasl_backend {
	bool (*open)(struct net_provider *, const struct sasl_provider_conf *, struct text *why);
	void (*step)(struct net_exchange *, struct str in);
	/* These two run on actors too, and must not block. */
	void (*end)(struct net_exchange *);   /* may be NULL */
	void (*close)(struct net_provider *); /* also after a failed open */
};
extern const struct sasl_backend sasl_kerberos_backend, sasl_oauth_backend;
