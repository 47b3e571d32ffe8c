/* subscriptions.h - which metrics a client must push, and how often (KIP-714).
 *
 * The result depends only on the metadata and the client, so all brokers agree on it. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/config/client_metrics.h"

struct telemetry_client {
	struct uuid instance_id;
	struct str principal;
	struct str selectors[CLIENT_SELECTORS]; /* null: the client has not sent it */
};
/* The union of the subscriptions that match one client. */
struct metrics_order {
	int32_t subscription_id, interval_ms;
	struct str *prefixes; /* sorted, and none begins with another; or only "*" */
	int32_t n_prefixes;
};
struct compiled_subscription;
struct subscriptions { /* zeroed: there are none */
	struct compiled_subscription *v;
	int32_t n;
};

/* Compiles the subscriptions of the image, if they have changed.  A NULL image has none. */
void subscriptions_refresh(struct subscriptions *, const struct image *);
/* The order's texts are copied into the arena. */
struct metrics_order subscriptions_resolve(const struct subscriptions *,
					   const struct telemetry_client *, struct arena *);
bool metrics_order_includes(const struct metrics_order *, struct str metric_name);
