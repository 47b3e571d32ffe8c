/* boot.h - starts and stops a broker, on envs that the caller provides.
 *
 * weir-broker and the simulator share this code: main.c provides libevent's loops and POSIX, the
 * simulator its virtual ones.  Order of calls:
 *
 *   boot_init -> boot_conf_finish -> boot_start -> the actors run -> boot_stop,
 *   which ends with `stopped` -> the loops end -> boot_free
 *
 * boot_free may be called after a failure at any step.  Everything here belongs to actor 0. */
#pragma once
#include "broker/config/broker_conf.h"
#include "broker/shard/base/shard.h"
#include "common/env/http_client.h"

struct checkpoints;
struct client_watch;
struct coords;
struct download_ops;
struct http_server;
struct ctllink;
struct store;

struct boot {
	struct broker broker;
	struct broker_conf conf;
	struct conf_store *store;
	struct conf_row rows[BROKER_ROWS_MAX];
	int n_rows;
	struct env *env[BROKER_SHARDS_MAX];
	struct secret secret;
	struct sasl_peer peer; /* as whom we log in at other brokers; its texts: */
	struct arena peer_mem;
	const struct download_ops *download; /* set by main; NULL: no URL can be fetched */
	struct listener *listeners[BROKER_LISTENERS_MAX];
	struct ctllink *link;
	struct env *watchdog_env; /* set by main: an actor that is no shard; NULL: no watchdog */
	struct watchdog *watchdog;
	struct checkpoints *checkpoints;
	struct http_server *site; /* NULL: no http.listener */
	http_client_create_fn *create_http_client; /* set by main */
	struct decoder *decoder;                   /* NULL: no schema.registry.url */
	/* Set by main.  The broker cancels and destroys the store. */
	enum err (*open_store)(const struct store_conf *, struct store **out, struct text *why);
	struct space *space;
	struct client_watch *client_watch;
	struct coords *coords[BROKER_SHARDS_MAX]; /* by shard */
	struct call stops[BROKER_SHARDS_MAX];
	bool is_stopping; /* the shards have been told to let go */
	int n_stopping;
	void (*stopped)(void *arg);
	void *arg;
};

void boot_init(struct boot *);
/* Checks the options in `store`; on failure `why` is one sentence. */
must_check enum err boot_conf_finish(struct boot *, char *why, size_t cap);
/* Can the files that the options name be used: secret, keys, certificates?  Nothing is changed. */
must_check enum err boot_check(struct boot *, struct env *const *, int n_envs, char *why,
			       size_t cap);
/* One shard for each env; listens, and dials the controller. */
must_check enum err boot_start(struct boot *, struct env *const *, int n_envs, char *why,
			       size_t cap);
/* Leaders move away, then every shard lets go of its clients; then stopped(arg). */
void boot_stop(struct boot *, void (*stopped)(void *arg), void *arg);
/* Before the loops are stopped without waiting for boot_stop: nobody waits for the controller any
 * longer, and requests let go of what they hold. */
void boot_stop_now(struct boot *);
/* When nothing else runs: logs close; with is_clean the directories are marked so. */
void boot_free(struct boot *, bool is_clean);
