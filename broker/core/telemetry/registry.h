/* registry.h - the rules of GetTelemetrySubscriptions and PushTelemetry (KIP-714).
 *
 *   push: registry_admit_push -> samples_decode, on any thread -> registry_finish_push
 *
 * While the metadata has no subscription, the registry stores nothing. */
#pragma once
#include "broker/core/telemetry/store.h"
#include "kafka/push_telemetry.h"

struct telemetry_registry {
	struct subscriptions subscriptions;
	struct metrics_store store;
	int32_t push_bytes_max;
	int64_t accepted_pushes, rejected_pushes;
};

void registry_init(struct telemetry_registry *, int32_t push_bytes_max, uint64_t seed);
void registry_fini(struct telemetry_registry *);
/* Adopts the subscriptions of the image, which may be NULL. */
void registry_refresh(struct telemetry_registry *, const struct image *);

/* Both set *order, in the arena, whatever error they return. */
enum kerr registry_subscribe(struct telemetry_registry *, const struct telemetry_client *,
			     int64_t now_ms, struct arena *, struct metrics_order *order);
enum kerr registry_admit_push(struct telemetry_registry *, const struct telemetry_client *,
			      const struct push_telemetry_request *, int64_t now_ms, struct arena *,
			      struct metrics_order *order);
/* Ends a push that was admitted.  NULL: its payload could not be decoded. */
void registry_finish_push(struct telemetry_registry *, const struct telemetry_client *,
			  const struct telemetry_samples *, int64_t now_ms);
