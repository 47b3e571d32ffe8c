/* tls_overrides.h - the dynamic ssl.* configs of this broker (common/meta/config/tls_options.h).
 *
 * The metadata says which are set.  Those in use are also saved in every log directory, with the
 * key that encrypts the secret ones: after a restart the broker may need them to reach a
 * controller at all.  Shard 0 owns this state; its tasks run one at a time, each as a job. */
#pragma once
#include "broker/shard/base/broker.h"
#include "broker/shard/base/call.h"
#include "cluster/rpc.pb-c.h"

#define TLS_TO_CONTROLLERS BROKER_LISTENERS_MAX /* in broker.tls, behind the listeners */

/* Reads the saved overrides and opens broker.tls with them.  On failure `why` is one sentence. */
must_check enum err tls_overrides_open(struct broker *, struct env *, char *why, size_t cap);
void tls_overrides_close(struct broker *);
void tls_overrides_apply(struct broker *); /* on shard 0, when its image has other configs */
/* The listener's name for an index of broker.tls. */
struct str tls_overrides_listener(const struct broker_conf *, int context);
/* On shard 0: why that context does not use what the metadata says; empty: it does. */
const char *tls_overrides_refusal(const struct broker *, int context);

/* A change that a client requests for this broker; in the memory of the request. */
struct tls_task {
	struct call call;
	struct list node;
	struct arena *mem;
	Weir__AlterConfigsResource *change;
	bool is_stored, validate_only;
	uint32_t contexts; /* a bit for each one that the change concerns */
	char why[TLS_WHY_MAX + 256]; /* empty: success */
};
/* Before the change is stored: tries the stores that it would select, and encrypts its secrets in
 * place.  With is_stored: switches to them.  call.done runs on `from`. */
void tls_overrides_run(struct shard *from, struct tls_task *);
