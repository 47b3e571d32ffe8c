/* store.h - the client instances of one broker, and the latest values of their metrics.
 *
 * An instance is identified by its id together with its principal, so that no user can overwrite or
 * terminate the metrics of another. */
#pragma once
#include "broker/core/telemetry/samples.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "kafka/weir_client_metrics.h"

#define TELEMETRY_CLIENTS_MAX 10000
#define TELEMETRY_NAMES_MAX 2000
#define TELEMETRY_SERIES_MAX 50000
#define TELEMETRY_BYTES_MAX ((size_t)16 << 20) /* the texts of all series, as /metrics has them */

/* Where an instance is in the protocol; zeroed: it is new. */
struct push_state {
	int32_t subscription_id;
	int64_t next_get_ms, next_push_ms; /* an earlier request is throttled */
	bool is_terminated;
};
struct client_instance {
	struct push_state push;
	int64_t expires_ms;
	/* private to store.c */
	struct list node;
	struct strmap series;
	struct str key, principal, client_id, host, software_name, software_version, group_id;
	char group_id_text[TELEMETRY_TEXT_BYTES_MAX];
	char text[];
};
struct metrics_store {
	struct strmap instances, names;
	struct list active, empty; /* instances with series, and those without, oldest first */
	int32_t n_series;
	size_t bytes;
	int64_t dropped[TELEMETRY_DROPS];
};

void metrics_store_init(struct metrics_store *, uint64_t seed);
void metrics_store_fini(struct metrics_store *);
/* Finds or adds the client's instance, if need be in place of one without series.  NULL: the store
 * is full. */
struct client_instance *metrics_store_open(struct metrics_store *, const struct telemetry_client *);
/* Stores a push.  Its series expire with the instance, unless a later push renews them. */
void metrics_store_add(struct metrics_store *, const struct telemetry_client *,
		       const struct telemetry_samples *, int64_t now_ms);
/* Removes the series and instances that have expired; INT64_MAX removes all. */
void metrics_store_expire(struct metrics_store *, int64_t now_ms);
/* Copies the series that pass the filter into the arena, as out->clients, in no particular
 * order. */
void metrics_store_copy(const struct metrics_store *, const struct weir_client_metrics_request *,
			int64_t now_ms, struct arena *, struct weir_client_metrics_response *out);
